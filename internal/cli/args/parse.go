package args

import (
	"fmt"
	"slices"
	"strings"
)

// HelpDest is the key that is set if -h or --help was given. In that case the remaining arguments have not
// been validated.
const HelpDest = "help"

type parser struct {
	spec            *Spec
	values          *Values
	globals         *Values
	words           []string
	positionalWords []string
	rest            []string
	unknown         []string
	firstInGroup    map[string]*Arg // the first option given of each exclusive group
	trailing        trailingOption
}

// trailingOption is an option that consumed all words to the end of the line. If positionals are missing, the
// option's last values were meant for them.
type trailingOption struct {
	arg    *Arg
	into   *Values
	values []string
}

// Parse parses a command line. It stores global options in globals, which may be nil if the spec has none.
// With StopAtPositional, it also returns the words from the first positional onward.
func (s *Spec) Parse(words []string, globals *Values) (*Values, []string, error) {
	p := &parser{spec: s, values: NewValues(), globals: globals, words: words, firstInGroup: map[string]*Arg{}}
	if err := p.run(); err != nil {
		return nil, nil, &Error{Prog: s.Prog, Usage: s.Usage(0), Msg: err.Error()}
	}
	return p.values, p.rest, nil
}

func (p *parser) run() error {
	for len(p.words) > 0 {
		w := p.words[0]
		if w == "--" {
			p.positionalWords = append(p.positionalWords, p.words[1:]...)
			p.words = nil
			break
		}
		if !p.isOption(w) {
			if p.spec.StopAtPositional {
				p.rest = p.words
				break
			}
			p.positionalWords = append(p.positionalWords, w)
			p.words = p.words[1:]
			continue
		}
		p.words = p.words[1:]
		if w == "-h" || w == "--help" {
			p.values.Set(HelpDest)
			return nil
		}
		if err := p.parseOption(w); err != nil {
			return err
		}
	}
	if err := p.assignPositionals(); err != nil {
		return err
	}
	if len(p.unknown) > 0 {
		return fmt.Errorf("unrecognized arguments: %s%s", strings.Join(p.unknown, " "), p.spec.suggest(p.unknown[0]))
	}
	return p.finish()
}

// isOption reports whether a word is an option rather than a value. As in argparse, a lone dash, a negative
// number and a word that contains a space are values.
func (p *parser) isOption(w string) bool {
	if len(w) < 2 || w[0] != '-' {
		return false
	}
	if a, _, _, err := p.find(w); err != nil || a != nil {
		return true
	}
	isSize := p.spec.NegativeSizes && isNegativeNumber(w[:2])
	if (isSize || isNegativeNumber(w)) && !p.spec.hasNumberOption() {
		return false
	}
	return !strings.Contains(w, " ")
}

// find resolves an option word to its declaration and its attached value, if any.
func (p *parser) find(w string) (a *Arg, value *string, into *Values, err error) {
	name, attached, has := strings.Cut(w, "=")
	if has {
		value = &attached
	}
	if a := p.spec.findExact(w); a != nil {
		return a, nil, p.values, nil
	}
	if a := p.spec.findExact(name); a != nil {
		return a, value, p.values, nil
	}
	if g := p.spec.Global; g != nil {
		if a := g.findExact(name); a != nil {
			return a, value, p.globals, nil
		}
	}
	if strings.HasPrefix(w, "--") {
		return p.findAbbreviated(name, value)
	}
	// Handle -pX and -abc.
	if a := p.spec.findExact(w[:2]); a != nil {
		v := w[2:]
		return a, &v, p.values, nil
	}
	if g := p.spec.Global; g != nil {
		if a := g.findExact(w[:2]); a != nil {
			v := w[2:]
			return a, &v, p.globals, nil
		}
	}
	return nil, nil, nil, nil
}

func (p *parser) findAbbreviated(name string, value *string) (*Arg, *string, *Values, error) {
	if len(name) > 2 && strings.HasPrefix("--help", name) {
		if m, _ := p.spec.matchAbbreviation(name); len(m) == 0 {
			return &Arg{Names: []string{"--help"}, Dest: HelpDest, Arity: Flag}, nil, p.values, nil
		}
	}
	found, spellings := p.spec.matchAbbreviation(name)
	into := p.values
	if len(found) == 0 && p.spec.Global != nil {
		found, spellings = p.spec.Global.matchAbbreviation(name)
		into = p.globals
	}
	switch len(found) {
	case 0:
		return nil, nil, nil, nil
	case 1:
		return found[0], value, into, nil
	default:
		return nil, nil, nil, fmt.Errorf("ambiguous option: %s could match %s", name, strings.Join(spellings, ", "))
	}
}

// parseOption consumes one option and its values.
func (p *parser) parseOption(w string) error {
	a, attached, into, err := p.find(w)
	if err != nil {
		return err
	}
	if a == nil {
		p.unknown = append(p.unknown, w)
		// As in argparse, the words after an unknown option are treated as positionals. Those that no
		// positional takes are reported together with the option, which makes the error more useful.
		return nil
	}
	if a.group != "" {
		if first := p.firstInGroup[a.group]; first != nil && first != a {
			return fmt.Errorf("argument %s: not allowed with argument %s", a.Label(), first.Label())
		}
		p.firstInGroup[a.group] = a
	}
	if a.Arity == Flag {
		return p.parseFlag(a, w, attached, into)
	}
	values, err := p.optionValues(a, attached)
	if err != nil {
		return err
	}
	if a.isAdditive {
		values = slices.Concat(into.List(a.Dest), values)
	}
	if maxValues(a) > 1 && attached == nil && len(p.words) == 0 {
		p.trailing = trailingOption{a, into, values}
	}
	return store(a, values, into)
}

// reclaimTrailingValues moves the last values of the trailing option to the missing positionals, provided
// that the option keeps at least one value.
func (p *parser) reclaimTrailingValues(missing int) error {
	keep := len(p.trailing.values) - missing
	if missing <= 0 || keep < 1 {
		return nil
	}
	p.positionalWords = append(p.positionalWords, p.trailing.values[keep:]...)
	return store(p.trailing.arg, p.trailing.values[:keep], p.trailing.into)
}

func (p *parser) parseFlag(a *Arg, w string, attached *string, into *Values) error {
	into.Set(a.Dest)
	if attached == nil {
		return nil
	}
	if strings.HasPrefix(w, "--") || *attached == "" || strings.HasPrefix(*attached, "=") {
		return fmt.Errorf("argument %s: ignored explicit argument '%s'", a.Label(), *attached)
	}
	// In -ab, the remaining letters are more short options.
	return p.parseOption("-" + *attached)
}

func (p *parser) optionValues(a *Arg, attached *string) ([]string, error) {
	if attached != nil {
		return []string{strings.TrimPrefix(*attached, "=")}, nil
	}
	limit := 1
	if a.Arity == ZeroOrMore || a.Arity == OneOrMore {
		limit = len(p.words)
	}
	var values []string
	for len(values) < limit && p.nextIsValue() {
		values = append(values, p.words[0])
		p.words = p.words[1:]
	}
	if len(values) == 0 {
		switch a.Arity {
		case One:
			return nil, fmt.Errorf("argument %s: expected one argument", a.Label())
		case OneOrMore:
			return nil, fmt.Errorf("argument %s: expected at least one argument", a.Label())
		}
	}
	return values, nil
}

// nextIsValue reports whether there is a next word and it can be the value of an option.
func (p *parser) nextIsValue() bool {
	return len(p.words) > 0 && p.words[0] != "--" && !p.isOption(p.words[0])
}

func store(a *Arg, values []string, into *Values) error {
	checked := make([]string, 0, len(values))
	for _, v := range values {
		c, err := a.check(v)
		if err != nil {
			if a.isSecret {
				return fmt.Errorf("argument %s: invalid value", a.Label())
			}
			return err
		}
		checked = append(checked, c)
	}
	into.Set(a.Dest, checked...)
	return nil
}

// assignPositionals distributes the positional words. Each positional takes as many words as it can while
// leaving enough for the positionals after it.
func (p *parser) assignPositionals() error {
	declared := p.spec.positionals()
	need := 0
	for _, a := range declared {
		need += minValues(a)
	}
	if err := p.reclaimTrailingValues(need - len(p.positionalWords)); err != nil {
		return err
	}
	words := p.positionalWords
	if len(words) < need {
		missing := requiredMetavars(declared)[len(words):]
		return fmt.Errorf("too few arguments, missing: %s", strings.Join(missing, ", "))
	}
	for _, a := range declared {
		need -= minValues(a)
		n := min(maxValues(a), len(words)-need)
		if n == 0 {
			continue
		}
		if err := store(a, words[:n], p.values); err != nil {
			return err
		}
		words = words[n:]
	}
	p.unknown = append(p.unknown, words...)
	return nil
}

func requiredMetavars(list []*Arg) []string {
	var out []string
	for _, a := range list {
		if minValues(a) > 0 {
			out = append(out, a.Meta)
		}
	}
	return out
}

func minValues(a *Arg) int {
	if a.Arity == One || a.Arity == OneOrMore {
		return 1
	}
	return 0
}

func maxValues(a *Arg) int {
	if a.Arity == One || a.Arity == Optional {
		return 1
	}
	return 1 << 30
}

// finish checks required options and fills in defaults.
func (p *parser) finish() error {
	for _, a := range p.spec.args {
		if p.values.Given(a.Dest) {
			continue
		}
		if a.Required {
			return fmt.Errorf("argument %s is required", a.Label())
		}
		if a.Default != "" {
			p.values.lists[a.Dest] = []string{a.Default}
		}
	}
	return nil
}
