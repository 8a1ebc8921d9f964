package zfs

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// defaultBlockBytes is the volblocksize that is assumed if the user specifies none. The ZFS default is 16 KiB
// since 2.2 and was 8 KiB before, so multiples of 16 KiB work with both.
const defaultBlockBytes = 16 << 10

// createOptions returns the user's options for zfs create from the volume's property, or else from the
// pool's.
func createOptions(pool, volume map[string]string) (toolopt.Options, error) {
	return parseOptions(KeyCreateOptions, toolopt.ZfsCreate(), pool, volume)
}

func parseOptions(key string, tool *toolopt.Grammar, pool, volume map[string]string) (toolopt.Options, error) {
	opts, err := tool.Parse(cmp.Or(volume[key], pool[key]))
	if err != nil {
		return nil, invalidPropertyError(key, err.Error(), "Use only "+tool.AllowedOptions()+".")
	}
	return opts, nil
}

// blockSize returns the volblocksize of new volumes, in bytes.
func blockSize(pool, volume map[string]string) (int64, error) {
	opts, err := createOptions(pool, volume)
	if err != nil {
		return defaultBlockBytes, err
	}
	size := int64(defaultBlockBytes)
	for _, o := range opts {
		value, isProperty := strings.CutPrefix(o.Value, "volblocksize=")
		if !isProperty && o.Name != "-b" {
			continue
		}
		n, valid := parseSize(value)
		inRange := n >= 512 && n <= 16<<20
		if !valid || !inRange || n&(n-1) != 0 {
			return defaultBlockBytes, invalidPropertyError(KeyCreateOptions,
				fmt.Sprintf("%q is not a valid volblocksize", value),
				"Use a power of two from 512 to 16M, such as 16K.")
		}
		size = n
	}
	return size, nil
}

// parseSize parses a number with an optional binary suffix.
func parseSize(s string) (int64, bool) {
	s = strings.TrimSuffix(strings.ToUpper(s), "B")
	shift := 0
	for i, suffix := range []string{"K", "M"} {
		if t, found := strings.CutSuffix(s, suffix); found {
			s, shift = t, 10*(i+1)
		}
	}
	n, err := strconv.ParseInt(s, 10, 32)
	return n << shift, err == nil && n > 0
}

func invalidPropertyError(key, cause, fix string) error {
	return apierror.New(v1.FailInvalidProp, "property %s is invalid", key).Because("%s", cause).Fix("%s", fix)
}
