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

func (s VolumeSettings) settings() VolumeSettings { return s }

func volumeSettingsOf[T interface{ settings() VolumeSettings }](list []T) []VolumeSettings {
	out := make([]VolumeSettings, len(list))
	for i, entry := range list {
		out[i] = entry.settings()
	}
	return out
}

// checkVolumes rejects ambiguous volume numbers and flags that are not allowed.
func checkVolumes(owner string, volumes []VolumeSettings, allowed ...string) error {
	for i, s := range volumes {
		if (s.Number == nil) != (volumes[0].Number == nil) {
			return fmt.Errorf("%s: only some entries have a 'volume_number'; set it on all entries", owner)
		}
		if s.Number != nil && indexOfVolume(volumes[:i], *s.Number) >= 0 {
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

func indexOfVolume(volumes []VolumeSettings, number int32) int {
	return slices.IndexFunc(volumes, func(s VolumeSettings) bool { return *s.Number == number })
}

// defaultVolumes returns the numbers and flags that spawning assigns to n volumes: first the volume groups'
// numbers and flags, then the lowest free numbers.
func defaultVolumes(n int, groups []VolumeSettings) []VolumeSettings {
	var out []VolumeSettings
	for _, g := range groups[:min(n, len(groups))] {
		out = append(out, VolumeSettings{Number: g.Number, Flags: g.Flags})
	}
	for number := int32(0); len(out) < n; number++ {
		if indexOfVolume(out, number) < 0 {
			out = append(out, VolumeSettings{Number: new(number)})
		}
	}
	return out
}

// assignNumbers returns the desired entries with their volume numbers. It rejects entries without numbers
// unless the existing volumes have the default numbers, because a guess could change the wrong volume.
func assignNumbers(owner string, want, have, groups []VolumeSettings) ([]VolumeSettings, error) {
	if len(want) == 0 || want[0].Number != nil {
		return want, nil
	}
	sameNumber := func(a, b VolumeSettings) bool { return *a.Number == *b.Number }
	common := min(len(want), len(have))
	for _, defaults := range [][]VolumeSettings{defaultVolumes(len(want), groups), defaultVolumes(len(want), nil)} {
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
func (d *difference) addFlagDrift(subject string, want, have VolumeSettings) {
	for _, flag := range want.Flags {
		if !slices.Contains(have.Flags, flag) {
			d.addDrift("%s does not have the flag %s", subject, flag)
		}
	}
}
