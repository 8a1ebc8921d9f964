package cli

import (
	"slices"
	"testing"
)

func TestSplitWords(t *testing.T) {
	for line, want := range map[string][]string{
		"  rd  l ":                  {"rd", "l"},
		`s c db "x y" 'it is' a\ b`: {"s", "c", "db", "x y", "it is", "a b"},
		`k "" it\'s 'a\b'`:          {"k", "", "it's", `a\b`},
		"":                          nil,
	} {
		if got, err := splitWords(line); err != nil || !slices.Equal(got, want) {
			t.Errorf("splitWords(%q) = %q, %v", line, got, err)
		}
	}
	for _, line := range []string{`rd c "x`, `rd c 'x`, `rd c x\`} {
		if got, err := splitWords(line); err == nil {
			t.Errorf("splitWords(%q) = %q, want an error", line, got)
		}
	}
}
