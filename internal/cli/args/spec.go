package args

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/spelling"
)

// Spec declares the arguments of one command.
type Spec struct {
	// Prog is the full name of the command, including the binary.
	Prog        string
	Description string
	// Epilog is printed at the end of the help.
	Epilog string
	// Global declares the options that every command accepts. Their values are stored in the globals argument
	// of Parse.
	Global *Spec
	// StopAtPositional ends parsing at the first positional. Parse returns the remaining words.
	StopAtPositional bool
	// NegativeSizes makes a word such as -100M a value, so that the command can explain why it refuses it.
	NegativeSizes bool

	args []*Arg
}

// Opt declares an option with one value. names is a comma-separated list, and the first long name determines
// the key.
func (s *Spec) Opt(names, help string) *Arg {
	a := &Arg{Names: strings.Split(names, ","), Help: help}
	a.Dest = dest(a.Names)
	a.Meta = strings.ToUpper(strings.ReplaceAll(a.Dest, "-", "_"))
	s.args = append(s.args, a)
	return a
}

// Flag declares an option without a value.
func (s *Spec) Flag(names, help string) *Arg {
	a := s.Opt(names, help)
	a.Arity = Flag
	return a
}

// Pos declares a positional.
func (s *Spec) Pos(name, help string) *Arg {
	a := &Arg{Dest: name, Meta: name, Help: help}
	s.args = append(s.args, a)
	return a
}

func dest(names []string) string {
	for _, n := range names {
		if long, ok := strings.CutPrefix(n, "--"); ok {
			return long
		}
	}
	return strings.TrimLeft(names[0], "-")
}

// Args returns all declared arguments.
func (s *Spec) Args() []*Arg { return s.args }

func (s *Spec) positionals() []*Arg {
	var out []*Arg
	for _, a := range s.args {
		if len(a.Names) == 0 {
			out = append(out, a)
		}
	}
	return out
}

func (s *Spec) options() []*Arg {
	var out []*Arg
	for _, a := range s.args {
		if len(a.Names) > 0 {
			out = append(out, a)
		}
	}
	return out
}

// findExact returns the option with exactly this name, or nil.
func (s *Spec) findExact(name string) *Arg {
	for _, a := range s.args {
		if slices.Contains(a.Names, name) {
			return a
		}
	}
	return nil
}

// suggest returns a question that names the long option of which word is probably a misspelling, or "".
func (s *Spec) suggest(word string) (question string) {
	name, _, _ := strings.Cut(word, "=")
	best := 3 // swapping two letters counts as two edits
	for _, a := range s.args {
		for _, n := range a.Names {
			if d := spelling.Distance(name, n, best); d < best && strings.HasPrefix(n, "--") && !a.Hidden {
				question, best = " (did you mean '"+n+"'?)", d
			}
		}
	}
	return question
}

// matchAbbreviation returns the options that an abbreviated long option matches.
func (s *Spec) matchAbbreviation(name string) (matches []*Arg, spellings []string) {
	for _, a := range s.args {
		for _, n := range a.Names {
			if strings.HasPrefix(n, "--") && strings.HasPrefix(n, name) {
				spellings = append(spellings, n)
				if len(matches) == 0 || matches[len(matches)-1] != a {
					matches = append(matches, a)
				}
			}
		}
	}
	return matches, spellings
}

// hasNumberOption reports whether any option name looks like a negative number, such as -1.
func (s *Spec) hasNumberOption() bool {
	for _, a := range s.args {
		if slices.ContainsFunc(a.Names, isNegativeNumber) {
			return true
		}
	}
	return false
}

func isNegativeNumber(s string) bool {
	if len(s) < 2 || s[0] != '-' {
		return false
	}
	for i, r := range s[1:] {
		isDigit := r >= '0' && r <= '9'
		isDecimalPoint := r == '.' && i > 0
		if !isDigit && !isDecimalPoint {
			return false
		}
	}
	return true
}

// InsertPos declares a positional and inserts it before the positional at index at.
func (s *Spec) InsertPos(at int, name, help string) *Arg {
	a := &Arg{Dest: name, Meta: name, Help: help}
	n := 0
	for i, existing := range s.args {
		if len(existing.Names) > 0 {
			continue
		}
		if n == at {
			s.args = append(s.args[:i:i], append([]*Arg{a}, s.args[i:]...)...)
			return a
		}
		n++
	}
	s.args = append(s.args, a)
	return a
}
