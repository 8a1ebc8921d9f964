package name

import (
	"strconv"
	"strings"
)

const (
	// maxCounter limits the search for an unused name.
	maxCounter = 1 << 20
)

// FromExternal derives a resource name from an external name. Invalid characters are replaced with '_', and a
// counter is appended if the name is taken. The result is empty only if about a million candidates are all
// taken.
func FromExternal(external string, taken func(string) bool) string {
	base := sanitize(external)
	if resourceSyntax.problem(base) == "" && !taken(base) {
		return base
	}
	for n := 1; n <= maxCounter; n++ {
		suffix := "_" + strconv.Itoa(n)
		candidate := base[:min(len(base), resourceSyntax.max-len(suffix))] + suffix
		if !taken(candidate) {
			return candidate
		}
	}
	return ""
}

// sanitize returns a base name that is valid once a suffix is appended.
func sanitize(external string) string {
	var b strings.Builder
	hasLetter := false
	for _, c := range external {
		if b.Len() >= resourceSyntax.max {
			break
		}
		switch {
		case isLetter(c):
			hasLetter = true
			b.WriteRune(c)
		case isDigit(c) || c == '-':
			if b.Len() == 0 {
				b.WriteByte('_')
			}
			b.WriteRune(c)
		default:
			b.WriteByte('_')
		}
	}
	out := b.String()
	if !hasLetter {
		out = "rsc" + out
	}
	// A counter suffix overwrites the end of a long name. Add a prefix if that could remove the only letters.
	maxSuffixLength := len("_") + len(strconv.Itoa(maxCounter))
	if kept := out[:min(len(out), resourceSyntax.max-maxSuffixLength)]; !strings.ContainsFunc(kept, isLetter) {
		out = "rsc" + out
	}
	return out[:min(len(out), resourceSyntax.max)]
}
