// Package toolopt knows which options of external tools (lvcreate, mkfs, cryptsetup …)
// users may give in properties and requests, and what their values look like. The
// controller refuses all else when it is set, and the satellite once more before it
// builds a command.
//
// Invariant: what a grammar lets through is a list of known options, each with a value
// of its type. None of them names a device, a file or a program, or overrides a check
// of the tool; no word is positional. Words never reach a shell.
package toolopt

import (
	"fmt"
	"slices"
	"strings"
)

// Grammar is what users may tell a tool.
type Grammar struct {
	// Tool is the command as users know it, such as mkfs.ext4.
	Tool    string
	options []option
}

// option is one option. Its first name is the one that reaches the tool; a name without
// dashes is a keyword.
type option struct {
	names []string
	// value is nil for an option that takes none.
	value *value
}

// Given is an option that a user gave, under its first name.
type Given struct {
	Name, Value string
	valued      bool
}

// Options are the options of a line, in its order.
type Options []Given

// Words are the options for a command line.
func (o Options) Words() []string {
	var out []string
	for _, g := range o {
		if out = append(out, g.Name); g.valued {
			out = append(out, g.Value)
		}
	}
	return out
}

// Has tells whether one of the options was given. They go by their first names.
func (o Options) Has(names ...string) bool {
	return slices.ContainsFunc(o, func(g Given) bool { return slices.Contains(names, g.Name) })
}

// Value is the last value of an option; ok tells whether it was given.
func (o Options) Value(name string) (v string, ok bool) {
	for _, g := range o {
		if g.Name == name {
			v, ok = g.Value, true
		}
	}
	return v, ok
}

// Without leaves options out.
func (o Options) Without(names ...string) Options {
	return slices.DeleteFunc(slices.Clone(o), func(g Given) bool { return slices.Contains(names, g.Name) })
}

// Parse reads a line with the tool's options.
func (g *Grammar) Parse(line string) (Options, error) {
	words, err := Words(line)
	if err != nil {
		return nil, err
	}
	return g.ParseWords(words)
}

// ParseWords reads options that are split into words already.
func (g *Grammar) ParseWords(words []string) (Options, error) {
	var out Options
	for len(words) > 0 {
		given, used, err := g.next(words)
		if err != nil {
			return nil, err
		}
		out, words = append(out, given...), words[used:]
	}
	return out, nil
}

// next reads the options in the first word, with a value that may be the second.
func (g *Grammar) next(words []string) (given Options, used int, err error) {
	w := words[0]
	if strings.HasPrefix(w, "--") || !strings.HasPrefix(w, "-") {
		name, value, joined := w, "", false
		if strings.HasPrefix(w, "--") {
			name, value, joined = strings.Cut(w, "=")
		}
		one, used, err := g.take(name, value, joined, words[1:])
		return Options{one}, used, err
	}
	// Short options may stand together, the last one with its value attached.
	if w == "-" {
		return nil, 0, g.refuse(w)
	}
	for i := 1; i < len(w); i++ {
		name, rest := "-"+w[i:i+1], w[i+1:]
		o := g.find(name)
		if o == nil {
			return nil, 0, g.refuse(name)
		}
		if o.value == nil {
			given = append(given, Given{Name: o.names[0]})
			continue
		}
		one, used, err := g.take(name, rest, rest != "", words[1:])
		return append(given, one), used, err
	}
	return given, 1, nil
}

// take checks one option whose value is joined to it or is the first of the words after.
func (g *Grammar) take(name, value string, joined bool, after []string) (Given, int, error) {
	o := g.find(name)
	switch {
	case o == nil:
		return Given{}, 0, g.refuse(name)
	case o.value == nil && joined:
		return Given{}, 0, fmt.Errorf("the option %s of %s takes no value", name, g.Tool)
	case o.value == nil:
		return Given{Name: o.names[0]}, 1, nil
	case !joined && len(after) == 0:
		return Given{}, 0, fmt.Errorf("the option %s of %s has no value; it takes %s", name, g.Tool, o.value.words)
	}
	used := 1
	if !joined {
		value, used = after[0], 2
	}
	if !o.value.ok(value) {
		return Given{}, 0, fmt.Errorf("%q is no value for the option %s of %s; it takes %s", value, name, g.Tool, o.value.words)
	}
	return Given{Name: o.names[0], Value: value, valued: true}, used, nil
}

func (g *Grammar) find(name string) *option {
	for i := range g.options {
		if slices.Contains(g.options[i].names, name) {
			return &g.options[i]
		}
	}
	return nil
}

func (g *Grammar) refuse(word string) error {
	if !strings.HasPrefix(word, "-") {
		return fmt.Errorf("%q is not an option that %s may be given here", word, g.Tool)
	}
	return fmt.Errorf("the option %s of %s may not be given here", word, g.Tool)
}

// Allowed lists the options that users may give.
func (g *Grammar) Allowed() string {
	names := make([]string, len(g.options))
	for i, o := range g.options {
		names[i] = o.names[0]
	}
	return strings.Join(names, ", ")
}

// with makes a grammar of a table: each row has the names of an option.
func with(tool string, groups ...[]option) *Grammar {
	return &Grammar{Tool: tool, options: slices.Concat(groups...)}
}

// taking are options whose values are of the same type; nil for none. Names of the same
// option are joined by '|'.
func taking(v *value, names ...string) []option {
	out := make([]option, len(names))
	for i, n := range names {
		out[i] = option{names: strings.Split(n, "|"), value: v}
	}
	return out
}
