package args

import "slices"

// Expected describes what the next word of a command line can be.
type Expected struct {
	// Args lists the arguments for which the word can be a value.
	Args []*Arg
	// Options lists the options that the word can name. It is empty if a value is required first.
	Options []*Arg
}

// Expect returns what can follow words, for shell completion. It skips invalid words.
func (s *Spec) Expect(words []string) Expected {
	p := &parser{spec: s, values: NewValues(), globals: NewValues()}
	var pending *Arg
	positions := 0
	for _, w := range words {
		if !p.isOption(w) {
			switch {
			case pending == nil:
				positions++
			case maxValues(pending) == 1:
				pending = nil
			}
			continue
		}
		a, attached, _, err := p.find(w)
		pending = nil
		known := err == nil && a != nil
		if known && attached == nil && a.Arity != Flag {
			pending = a
		}
	}
	var out Expected
	if pending != nil {
		out.Args = []*Arg{pending}
		if pending.Arity == One {
			return out
		}
	}
	out.Args = append(out.Args, s.positionalsAt(positions)...)
	for _, a := range s.options() {
		if !a.Hidden {
			out.Options = append(out.Options, a)
		}
	}
	return out
}

// positionalsAt returns the declared positionals that could receive the positional word with this index.
func (s *Spec) positionalsAt(index int) (out []*Arg) {
	first, last := 0, 0
	for _, a := range s.positionals() {
		last += maxValues(a)
		if first <= index && index < last {
			out = append(out, a)
		}
		first += minValues(a)
	}
	return slices.Clip(out)
}
