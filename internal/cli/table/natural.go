package table

import (
	"cmp"
	"strings"
)

// CompareNatural compares strings in natural order, in which embedded numbers compare by value: node2 sorts before
// node10.
func CompareNatural(a, b string) int {
	for a != "" && b != "" {
		x, restA := cutLeadingRun(a)
		y, restB := cutLeadingRun(b)
		var d int
		switch dx, dy := isDigit(x[0]), isDigit(y[0]); {
		case dx && dy:
			d = compareNumbers(x, y)
		case dx != dy:
			// At the same position, a number sorts before text.
			if dx {
				return -1
			}
			return 1
		default:
			d = strings.Compare(x, y)
		}
		if d != 0 {
			return d
		}
		a, b = restA, restB
	}
	return cmp.Compare(len(a), len(b))
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// cutLeadingRun splits off the leading run of digits or of other bytes.
func cutLeadingRun(s string) (head, rest string) {
	n := 1
	for n < len(s) && isDigit(s[n]) == isDigit(s[0]) {
		n++
	}
	return s[:n], s[n:]
}

func compareNumbers(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	if d := cmp.Compare(len(a), len(b)); d != 0 {
		return d
	}
	return strings.Compare(a, b)
}
