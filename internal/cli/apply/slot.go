package apply

import (
	"fmt"
	"slices"
)

// The flags that are settings rather than state.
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

// checkSlots rejects ambiguous volume numbers and flags that are not allowed.
func checkSlots(owner string, slots []Slot, allowed ...string) error {
	for i, s := range slots {
		if (s.Number == nil) != (slots[0].Number == nil) {
			return fmt.Errorf("%s: only some entries have a 'volume_number'; set it on all entries", owner)
		}
		if s.Number != nil && indexOf(slots[:i], *s.Number) >= 0 {
			return fmt.Errorf("%s: 'volume_number' %d is used twice; remove one entry", owner, *s.Number)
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

// defaultSlots returns the numbers and flags that spawning assigns to n volumes: first the volume groups'
// numbers and flags, then the lowest free numbers.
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

// assignNumbers returns the desired entries with their volume numbers. It rejects entries without numbers
// unless the existing volumes have the default numbers, because a guess could change the wrong volume.
func assignNumbers(owner string, want, have, groups []Slot) ([]Slot, error) {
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
	return nil, fmt.Errorf("%s has the volume numbers %v, and the file does not specify which volumes it refers to; "+
		"add 'volume_number' to each entry. Nothing was changed", owner, numbers)
}

// settableFlags returns the subset of flags that can appear in a file.
func settableFlags(flags []string) []string {
	return slices.DeleteFunc(flags, func(f string) bool { return f != flagGross && f != flagEncrypted })
}

// addFlagDrift reports the desired flags that an existing object is missing.
func (d *difference) addFlagDrift(subject string, want, have Slot) {
	for _, flag := range want.Flags {
		if !slices.Contains(have.Flags, flag) {
			d.addDrift("%s does not have the flag %s", subject, flag)
		}
	}
}
