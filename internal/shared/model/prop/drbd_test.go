package prop

import (
	"strconv"
	"strings"
	"testing"
)

// drbdOptions returns the entries of the native DRBD options that can be set on a class.
func drbdOptions(class Class) []Property {
	var out []Property
	for _, p := range List(class) {
		section, _, _ := strings.Cut(strings.TrimPrefix(p.Key, "DrbdOptions/"), "/")
		switch section {
		case "Net", "Disk", "PeerDevice", "Resource", "Handlers":
			if strings.HasPrefix(p.Key, "DrbdOptions/") {
				out = append(out, p)
			}
		}
	}
	return out
}

// TestDRBDOptionsAreValidated checks that the type and range of every DRBD option are validated on every
// class, and that the error includes a correction.
func TestDRBDOptionsAreValidated(t *testing.T) {
	count := map[Class]int{}
	for _, class := range Classes() {
		for _, p := range drbdOptions(class) {
			count[class]++
			for _, invalid := range invalidValues(&p) {
				_, f := Check(class, p.Key, invalid)
				if f == nil {
					t.Errorf("%s on %s accepts %q", p.Key, class, invalid)
					continue
				}
				if !strings.Contains(f.Message, p.Key) || f.Correction == "" {
					t.Errorf("%s on %s: %q is rejected with %q, %q", p.Key, class, invalid, f.Message, f.Correction)
				}
			}
			for _, valid := range validValues(&p) {
				if _, f := Check(class, p.Key, valid); f != nil {
					t.Errorf("%s on %s rejects %q: %v", p.Key, class, valid, f)
				}
			}
		}
	}
	want := map[Class]int{
		Controller:         91,
		ResourceGroup:      91,
		ResourceDefinition: 91,
		NodeConnection:     47,
		ResourceConnection: 47,
		VolumeDefinition:   18,
		VolumeGroup:        18,
		Volume:             18,
	}
	for class, n := range want {
		if count[class] < n {
			t.Errorf("%s accepts %d DRBD options, want at least %d", class, count[class], n)
		}
	}
}

func invalidValues(p *Property) []string {
	switch r := p.Constraint; r.Kind {
	case KindYesNo:
		return []string{"maybe", "1", ""}
	case KindSymbol:
		return []string{"no-such-word", "0", ""}
	case KindNumberOrSymbols:
		return []string{"0", "33", "minority", "-1"}
	case KindRange:
		out := []string{strconv.FormatInt(r.Max+1, 10), "many", "1.5", "-1", ""}
		if r.Min > 0 {
			out = append(out, strconv.FormatInt(r.Min-1, 10))
		}
		return out
	}
	return []string{"two\nlines"}
}

func validValues(p *Property) []string {
	switch r := p.Constraint; r.Kind {
	case KindYesNo:
		return []string{"yes", "no", "YES"}
	case KindSymbol:
		return r.Symbols
	case KindNumberOrSymbols:
		return append([]string{"1", "32"}, r.Symbols...)
	case KindRange:
		return []string{strconv.FormatInt(r.Min, 10), strconv.FormatInt(r.Max, 10)}
	}
	switch {
	case strings.HasPrefix(p.Key, "DrbdOptions/Handlers/"):
		return []string{"/usr/lib/drbd/notify-split-brain.sh root"}
	case p.Key == "DrbdOptions/Disk/resync-after":
		return []string{"web/0"}
	}
	return []string{"abc"}
}
