// Package toolopt defines which options users may pass to external tools (lvcreate, mkfs, cryptsetup and
// others) through properties and requests, and validates their values. The controller rejects everything else
// when it is set, and the satellite checks again before it builds a command.
//
// A grammar accepts only known options, each with a value of the expected type, and no positional arguments.
// No accepted option names a device, a file or an executable, or overrides a safety check of the tool.
// Arguments are never passed through a shell.
package toolopt

import (
	"fmt"
	"slices"
	"strings"
)

// Grammar is the set of options that users may pass to one tool.
type Grammar struct {
	// Tool is the name of the command, such as mkfs.ext4.
	Tool    string
	options []option
}

// option is one allowed option. Its first name is the canonical name, which is passed to the tool. A name without
// leading dashes is a bare word, such as "cleaner" in a device-mapper table.
type option struct {
	names []string
	// value is nil if the option takes no value.
	value *valueType
}

// Option is a parsed option, identified by its canonical name.
type Option struct {
	Name, Value string
	hasValue    bool
}

// Options is a list of parsed options in their original order.
type Options []Option

// Args returns the options as command-line arguments.
func (o Options) Args() []string {
	var out []string
	for _, g := range o {
		if out = append(out, g.Name); g.hasValue {
			out = append(out, g.Value)
		}
	}
	return out
}

// Has reports whether any of the options with the given canonical names is present.
func (o Options) Has(names ...string) bool {
	return slices.ContainsFunc(o, func(g Option) bool { return slices.Contains(names, g.Name) })
}

// Value returns the last value of an option and reports whether the option is present.
func (o Options) Value(name string) (v string, ok bool) {
	for _, g := range o {
		if g.Name == name {
			v, ok = g.Value, true
		}
	}
	return v, ok
}

// Without returns a copy of o without the named options.
func (o Options) Without(names ...string) Options {
	return slices.DeleteFunc(slices.Clone(o), func(g Option) bool { return slices.Contains(names, g.Name) })
}

// Parse parses and validates a line of options.
func (g *Grammar) Parse(line string) (Options, error) {
	words, err := SplitWords(line)
	if err != nil {
		return nil, err
	}
	return g.ParseWords(words)
}

// ParseWords is like Parse for options that are already split into words.
func (g *Grammar) ParseWords(words []string) (Options, error) {
	var out Options
	for len(words) > 0 {
		parsed, used, err := g.next(words)
		if err != nil {
			return nil, err
		}
		out, words = append(out, parsed...), words[used:]
	}
	return out, nil
}

// next parses the options in the first word, and consumes the second word if it is their value.
func (g *Grammar) next(words []string) (parsed Options, used int, err error) {
	w := words[0]
	if strings.HasPrefix(w, "--") || !strings.HasPrefix(w, "-") {
		name, value, attached := w, "", false
		if strings.HasPrefix(w, "--") {
			name, value, attached = strings.Cut(w, "=")
		}
		opt, used, err := g.parseOption(name, value, attached, words[1:])
		return Options{opt}, used, err
	}
	// Short options can be combined, and the value of the last option can be attached.
	if w == "-" {
		return nil, 0, g.notAllowedError(w)
	}
	for i := 1; i < len(w); i++ {
		name, rest := "-"+w[i:i+1], w[i+1:]
		o := g.find(name)
		if o == nil {
			return nil, 0, g.notAllowedError(name)
		}
		if o.value == nil {
			parsed = append(parsed, Option{Name: o.names[0]})
			continue
		}
		opt, used, err := g.parseOption(name, rest, rest != "", words[1:])
		return append(parsed, opt), used, err
	}
	return parsed, 1, nil
}

// parseOption validates one option. Its value is either attached to it or the first word of after.
func (g *Grammar) parseOption(name, value string, attached bool, after []string) (Option, int, error) {
	o := g.find(name)
	switch {
	case o == nil:
		return Option{}, 0, g.notAllowedError(name)
	case o.value == nil && attached:
		return Option{}, 0, fmt.Errorf("the option %s of %s takes no value", name, g.Tool)
	case o.value == nil:
		return Option{Name: o.names[0]}, 1, nil
	case !attached && len(after) == 0:
		return Option{}, 0, fmt.Errorf("the option %s of %s has no value; it takes %s",
			name, g.Tool, o.value.description)
	}
	used := 1
	if !attached {
		value, used = after[0], 2
	}
	if !o.value.valid(value) {
		return Option{}, 0, fmt.Errorf("%q is not a valid value for the option %s of %s; it takes %s",
			value, name, g.Tool, o.value.description)
	}
	return Option{Name: o.names[0], Value: value, hasValue: true}, used, nil
}

func (g *Grammar) find(name string) *option {
	for i := range g.options {
		if slices.Contains(g.options[i].names, name) {
			return &g.options[i]
		}
	}
	return nil
}

func (g *Grammar) notAllowedError(word string) error {
	if !strings.HasPrefix(word, "-") {
		return fmt.Errorf("%q is not an allowed option of %s", word, g.Tool)
	}
	return fmt.Errorf("the option %s of %s is not allowed", word, g.Tool)
}

// AllowedOptions returns the allowed options as a comma-separated list.
func (g *Grammar) AllowedOptions() string {
	names := make([]string, len(g.options))
	for i, o := range g.options {
		names[i] = o.names[0]
	}
	return strings.Join(names, ", ")
}

// newGrammar returns the grammar that consists of the given groups of options.
func newGrammar(tool string, groups ...[]option) *Grammar {
	return &Grammar{Tool: tool, options: slices.Concat(groups...)}
}

// optionsTaking returns options whose values have type v, or options without a value if v is nil. Aliases of
// the same option are separated by '|'.
func optionsTaking(v *valueType, names ...string) []option {
	out := make([]option, len(names))
	for i, n := range names {
		out[i] = option{names: strings.Split(n, "|"), value: v}
	}
	return out
}
