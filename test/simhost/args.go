package simhost

import (
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// options holds the parsed arguments of a tool: the options by long name, and the positional arguments.
type options struct {
	values map[string]string
	args   []string
}

func (o options) has(name string) bool { _, found := o.values[name]; return found }

// parseArgs parses a command line according to a getopt-like specification. Each entry has the form "long" or
// "l|long", followed by ":" if the option takes a value. An unknown option results in a usage error.
func parseArgs(c hostio.Cmd, spec ...string) (options, *hostio.Result) {
	o := options{values: map[string]string{}}
	args := c.Argv[1:]
	for i := 0; i < len(args); i++ {
		a := args[i]
		if a == "--" {
			o.args = append(o.args, args[i+1:]...)
			break
		}
		if len(a) < 2 || a[0] != '-' {
			o.args = append(o.args, a)
			continue
		}
		word, value, inline := strings.Cut(strings.TrimLeft(a, "-"), "=")
		name, takesValue, known := lookupOption(spec, word)
		if !known {
			u := notModeled(c, "option "+a)
			return o, &u
		}
		if takesValue && !inline {
			if i++; i >= len(args) {
				u := notModeled(c, "option "+a+" without a value")
				return o, &u
			}
			value = args[i]
		}
		if name == "addtag" && o.has(name) {
			value = o.values[name] + "," + value
		}
		o.values[name] = value
	}
	return o, nil
}

// lookupOption returns the long name of an option and whether it takes a value.
func lookupOption(spec []string, word string) (full string, takesValue, known bool) {
	for _, s := range spec {
		name, hasValue := strings.CutSuffix(s, ":")
		short, full, hasShort := strings.Cut(name, "|")
		if !hasShort {
			full = short
		}
		if word == short || word == full {
			return full, hasValue, true
		}
	}
	return "", false, false
}

// parseBytes parses a size with an optional binary suffix.
func parseBytes(s string) (int64, bool) {
	shift := 0
	s = strings.TrimSuffix(strings.TrimSuffix(s, "iB"), "B")
	if s != "" {
		if i := strings.IndexByte("KMGT", s[len(s)-1]&^0x20); i >= 0 {
			shift, s = 10*(i+1), s[:len(s)-1]
		}
	}
	n, err := strconv.ParseInt(s, 10, 64)
	return n << shift, err == nil && n >= 0
}
