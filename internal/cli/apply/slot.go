package apply

import (
	"fmt"
	"slices"
)

// Flags that are settings, and not a state.
const (
	flagGross     = "GROSS_SIZE"
	flagEncrypted = "ENCRYPTED"
)

func (s Slot) slot() Slot { return s }

func slotsOf[T interface{ slot() Slot }](list []T) []Slot {
	out := make([]Slot, len(list))
	for i, entry := range list {
		out[i] = entry.slot()
	}
	return out
}

// checkSlots refuses lists whose numbers are ambiguous, and flags that are not among the allowed ones.
func checkSlots(owner string, slots []Slot, allowed ...string) error {
	for i, s := range slots {
		if (s.Number == nil) != (slots[0].Number == nil) {
			return fmt.Errorf("%s: only some entries have a 'volume_number'; give it to all of them", owner)
		}
		if s.Number != nil && indexOf(slots[:i], *s.Number) >= 0 {
			return fmt.Errorf("%s: 'volume_number' %d is used twice; keep one of them", owner, *s.Number)
		}
		for _, flag := range s.Flags {
			if !slices.Contains(allowed, flag) {
				return fmt.Errorf("%s: '%s' is not allowed in 'flags'; use %v", owner, flag, allowed)
			}
		}
	}
	return nil
}

func indexOf(slots []Slot, number int32) int {
	return slices.IndexFunc(slots, func(s Slot) bool { return *s.Number == number })
}

// defaultSlots returns the numbers and flags that spawning gives n volumes: those of the volume groups, and
// then the lowest free numbers.
func defaultSlots(n int, groups []Slot) []Slot {
	var out []Slot
	for _, g := range groups[:min(n, len(groups))] {
		out = append(out, Slot{Number: g.Number, Flags: g.Flags})
	}
	for number := int32(0); len(out) < n; number++ {
		if indexOf(out, number) < 0 {
			out = append(out, Slot{Number: new(number)})
		}
	}
	return out
}

// numbered returns the wanted entries with their numbers. Entries without numbers are refused unless the
// existing ones have the default numbers, because a guess could change the wrong volume.
func numbered(owner string, want, have, groups []Slot) ([]Slot, error) {
	if len(want) == 0 || want[0].Number != nil {
		return want, nil
	}
	sameNumber := func(a, b Slot) bool { return *a.Number == *b.Number }
	common := min(len(want), len(have))
	for _, defaults := range [][]Slot{defaultSlots(len(want), groups), defaultSlots(len(want), nil)} {
		if !slices.EqualFunc(defaults[:common], have[:common], sameNumber) {
			continue
		}
		out := slices.Clone(want)
		for i := range out {
			out[i].Number = defaults[i].Number
			if out[i].Flags == nil && i >= common {
				out[i].Flags = defaults[i].Flags
			}
		}
		return out, nil
	}
	var numbers []int32
	for _, s := range have {
		numbers = append(numbers, *s.Number)
	}
	return nil, fmt.Errorf("%s has the volume numbers %v, and the file does not say which ones it means; "+
		"add 'volume_number' to each entry. Nothing was changed", owner, numbers)
}

// settings returns the flags that a file can have.
func settings(flags []string) []string {
	return slices.DeleteFunc(flags, func(f string) bool { return f != flagGross && f != flagEncrypted })
}

// flagsStay names wanted flags that an existing object lacks.
func (d *difference) flagsStay(what string, want, have Slot) {
	for _, flag := range want.Flags {
		if !slices.Contains(have.Flags, flag) {
			d.stays("%s does not have the flag %s", what, flag)
		}
	}
}
