package luks

import (
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// Property keys.
const (
	keyDiscards = "Luks/AllowDiscards"
	keyFormat   = "StorDriver/LuksFormatOptions"
	keyOpen     = "StorDriver/LuksOpenOptions"
)

// LUKS2 header sizes, in bytes.
const (
	defaultHeaderBytes   = 16 << 20
	defaultMetadataBytes = 16 << 10
	alignmentBytes       = 1 << 20
)

// formatArgs holds the luksFormat arguments and the resulting header size.
type formatArgs struct {
	user      toolopt.Options
	offset    []string
	headerKiB int64
}

// args returns the arguments for a container with the given passphrase.
func (o formatArgs) args(passphrase string) []string {
	return slices.Concat(derivationArgs(o.user, passphrase), o.offset, o.user.Args())
}

// derivationArgs returns the defaults for deriving a key from a passphrase. Stretching costs seconds and much memory
// at every opening, and adds nothing to a passphrase that is as strong as the key.
func derivationArgs(user toolopt.Options, passphrase string) []string {
	if user.Has("--pbkdf", "--pbkdf-memory") {
		return nil
	}
	isTuned := user.Has("--iter-time", "--pbkdf-force-iterations", "--pbkdf-parallel")
	if !isTuned && strings.HasPrefix(passphrase, link.RandomPassphrasePrefix) {
		return []string{"--pbkdf", "pbkdf2", "--pbkdf-force-iterations", minIterations}
	}
	return []string{"--pbkdf-memory", pbkdfMemoryKiB}
}

// formatOptions parses the user's luksFormat options. If they do not determine the header size, it sets a
// fixed size, so that the size is the same on all nodes regardless of the alignment that their disks prefer.
func formatOptions(props map[string]string) (formatArgs, error) {
	opts, err := userOptions(props, keyFormat, toolopt.LuksFormat())
	if err != nil {
		return formatArgs{}, err
	}
	bytes, specified, err := headerBytes(opts)
	if err != nil {
		return formatArgs{}, err
	}
	out := formatArgs{user: opts, headerKiB: bytes / 1024}
	if !specified {
		out.offset = []string{"--offset", strconv.Itoa(defaultHeaderBytes / 512)}
	}
	return out, nil
}

// headerBytes returns the data offset that results from the user's options. specified reports whether the
// options affect it.
func headerBytes(opts toolopt.Options) (bytes int64, specified bool, err error) {
	read := func(unit int64, name string) int64 {
		value, found := opts.Value(name)
		if !found {
			return 0
		}
		specified = true
		n, valid := parseSize(value)
		if !valid || n <= 0 {
			err = invalidOptionError(keyFormat, name+" requires a size, not '"+value+"'",
				"Specify a number, optionally with the suffix K, M or G, or omit the option.")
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
		return defaultHeaderBytes, specified, nil
	}
	if metadata == 0 {
		metadata = defaultMetadataBytes
	}
	if slots == 0 {
		return max(defaultHeaderBytes, 2*metadata), specified, nil
	}
	return (2*metadata + slots + alignmentBytes - 1) / alignmentBytes * alignmentBytes, specified, nil
}

// openOptions returns the arguments for opening a container, and reports whether they allow discards.
func openOptions(props map[string]string) (args []string, discards bool, err error) {
	opts, err := userOptions(props, keyOpen, toolopt.LuksOpen())
	if err != nil {
		return nil, false, err
	}
	args, discards = opts.Args(), opts.Has("--allow-discards")
	if !discards && strings.EqualFold(props[keyDiscards], "true") {
		args, discards = append([]string{"--allow-discards"}, args...), true
	}
	return args, discards, nil
}

// userOptions parses a property that contains cryptsetup options.
func userOptions(props map[string]string, key string, tool *toolopt.Grammar) (toolopt.Options, error) {
	opts, err := tool.Parse(props[key])
	if err != nil {
		return nil, invalidOptionError(key, err.Error(), "Use only "+tool.AllowedOptions()+".")
	}
	return opts, nil
}

func invalidOptionError(key, cause, fix string) *apierror.Error {
	return apierror.New(v1.FailInvalidProp, "The property '%s' is invalid.", key).Because("%s", cause).Fix("%s", fix)
}

// parseSize parses a number of bytes with an optional binary unit.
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

// pbkdfMemoryKiB limits the memory for key derivation. A higher value would fail on nodes with little memory.
const pbkdfMemoryKiB = "262144"

// minIterations is the fewest iterations of PBKDF2 that cryptsetup accepts.
const minIterations = "1000"
