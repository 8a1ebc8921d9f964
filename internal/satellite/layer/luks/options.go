package luks

import (
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// Properties that the layer goes by.
const (
	keyDiscards = "Luks/AllowDiscards"
	keyFormat   = "StorDriver/LuksFormatOptions"
	keyOpen     = "StorDriver/LuksOpenOptions"
)

// Sizes of the header of LUKS2, in bytes.
const (
	defaultHeader   = 16 << 20
	defaultMetadata = 16 << 10
	alignment       = 1 << 20
)

// format are the options of luksFormat with what follows from them.
type format struct {
	words     []string
	headerKiB int64
}

// formatOptions reads the user's options for luksFormat. Where they leave the size
// of the header open it is fixed here, so that it is the same on all nodes whatever
// their disks prefer.
func formatOptions(props map[string]string) (format, error) {
	opts, err := userOptions(props, keyFormat, toolopt.LuksFormat())
	if err != nil {
		return format{}, err
	}
	var fixed []string
	if !opts.Has("--pbkdf", "--pbkdf-memory") {
		// More would fail on nodes with little memory.
		fixed = append(fixed, "--pbkdf-memory", "262144")
	}
	bytes, given, err := headerBytes(opts)
	if err != nil {
		return format{}, err
	}
	if !given {
		fixed = append(fixed, "--offset", strconv.Itoa(defaultHeader/512))
	}
	return format{words: append(fixed, opts.Words()...), headerKiB: bytes / 1024}, nil
}

// headerBytes is where the data begins by the user's options; given tells whether
// they say anything about it.
func headerBytes(opts toolopt.Options) (bytes int64, given bool, err error) {
	read := func(unit int64, name string) int64 {
		value, found := opts.Value(name)
		if !found {
			return 0
		}
		given = true
		n, good := parseSize(value)
		if !good || n <= 0 {
			err = badOption(keyFormat, name+" needs a size, not '"+value+"'", "Give a number with K, M or G, or leave it out.")
		}
		return n * unit
	}
	offset := read(512, "--offset")
	metadata, slots := read(1, "--luks2-metadata-size"), read(1, "--luks2-keyslots-size")
	switch {
	case err != nil:
		return 0, false, err
	case offset > 0:
		return offset, true, nil
	case metadata+slots == 0:
		return defaultHeader, given, nil
	}
	if metadata == 0 {
		metadata = defaultMetadata
	}
	if slots == 0 {
		return max(defaultHeader, 2*metadata), given, nil
	}
	return (2*metadata + slots + alignment - 1) / alignment * alignment, given, nil
}

// openOptions are the words for opening a container, and whether discards pass.
func openOptions(props map[string]string) (words []string, discards bool, err error) {
	opts, err := userOptions(props, keyOpen, toolopt.LuksOpen())
	if err != nil {
		return nil, false, err
	}
	words, discards = opts.Words(), opts.Has("--allow-discards")
	if !discards && strings.EqualFold(props[keyDiscards], "true") {
		words, discards = append([]string{"--allow-discards"}, words...), true
	}
	return words, discards, nil
}

// userOptions reads a property with options.
func userOptions(props map[string]string, key string, tool *toolopt.Grammar) (toolopt.Options, error) {
	opts, err := tool.Parse(props[key])
	if err != nil {
		return nil, badOption(key, err.Error(), "Use only "+tool.Allowed()+".")
	}
	return opts, nil
}

func badOption(key, why, fix string) *apierror.Fault {
	return apierror.New(v1.FailInvalidProp, "The property '%s' cannot be used.", key).Because("%s", why).Fix("%s", fix)
}

// parseSize reads a number of bytes with an optional binary unit.
func parseSize(s string) (int64, bool) {
	s = strings.TrimSuffix(strings.ToLower(s), "ib")
	unit := int64(1)
	if n := len(s); n > 0 {
		if i := strings.IndexByte("kmg", s[n-1]); i >= 0 {
			s, unit = s[:n-1], 1024<<(10*i)
		}
	}
	n, err := strconv.ParseInt(s, 10, 42)
	return n * unit, err == nil
}
