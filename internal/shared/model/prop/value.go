package prop

import (
	"math/bits"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// accept returns the normalized form of a value, or the reason why it is invalid.
func (c *Constraint) accept(value string) (normalized, problem string) {
	if normalized, problem = c.acceptKind(value); problem != "" || c.validate == nil {
		return normalized, problem
	}
	if err := c.validate(normalized); err != nil {
		return "", err.Error()
	}
	return normalized, ""
}

func (c *Constraint) acceptKind(value string) (normalized, problem string) {
	trimmed := strings.TrimSpace(value)
	switch c.Kind {
	case KindPattern:
		return c.acceptPattern(value)
	case KindInteger, KindRange:
		return c.acceptNumber(trimmed)
	case KindFloat:
		return c.acceptFloat(trimmed)
	case KindSymbol:
		return c.acceptSymbol(trimmed)
	case KindNumberOrSymbols:
		if normalized, problem = c.acceptSymbol(trimmed); problem == "" {
			return normalized, ""
		}
		return c.acceptNumber(trimmed)
	case KindTrueFalse:
		return acceptBool(trimmed, "true", "false")
	case KindYesNo:
		return acceptBool(trimmed, "yes", "no")
	}
	if c.multiline {
		return acceptLines(value)
	}
	return acceptText(value)
}

func acceptBool(value, yes, no string) (normalized, problem string) {
	if b, ok := ParseBool(value); ok {
		if b {
			return yes, ""
		}
		return no, ""
	}
	return "", "it is neither " + yes + " nor " + no
}

// ParseBool parses "true", "yes", "false" and "no", ignoring case.
func ParseBool(value string) (b, ok bool) {
	switch {
	case strings.EqualFold(value, "true"), strings.EqualFold(value, "yes"):
		return true, true
	case strings.EqualFold(value, "false"), strings.EqualFold(value, "no"):
		return false, true
	}
	return false, false
}

func acceptText(value string) (normalized, problem string) {
	if strings.ContainsFunc(value, toolopt.IsControl) {
		return "", "it contains a control character, such as a line break"
	}
	return value, ""
}

// acceptLines accepts multi-line text.
func acceptLines(value string) (normalized, problem string) {
	if strings.ContainsFunc(value, func(c rune) bool {
		return toolopt.IsControl(c) && !strings.ContainsRune("\n\r\t", c)
	}) {
		return "", "it contains a control character that is neither a line break nor a tab"
	}
	return value, ""
}

func (c *Constraint) acceptPattern(value string) (normalized, problem string) {
	if c.isRangeList {
		list, err := name.ParseRanges(value, int(c.Min), int(c.Max))
		if err != nil {
			return "", err.Error()
		}
		if c.singleRange && len(list) != 1 {
			return "", "it lists several ranges, but only one is allowed"
		}
		return list.String(), ""
	}
	if normalized, problem = acceptText(value); problem != "" {
		return "", problem
	}
	if c.pattern != nil && !c.pattern.MatchString(value) {
		return "", "it does not have the expected format"
	}
	return normalized, ""
}

func (c *Constraint) acceptSymbol(value string) (normalized, problem string) {
	for _, s := range c.Symbols {
		if s == value {
			return s, ""
		}
	}
	for _, s := range c.Symbols {
		if strings.EqualFold(s, value) {
			return s, ""
		}
	}
	return "", "it is not one of the allowed values"
}

func (c *Constraint) acceptFloat(value string) (normalized, problem string) {
	f, err := strconv.ParseFloat(value, 64)
	switch {
	case err != nil:
		return "", "it is not a number"
	case !(f >= 0 && f <= c.MaxFloat):
		return "", "it is out of range"
	}
	return value, ""
}

func (c *Constraint) acceptNumber(value string) (normalized, problem string) {
	if c.Scale != 0 {
		return c.acceptScaled(value)
	}
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil && strings.Contains(err.Error(), "range"):
		return "", "it is out of range"
	case err != nil:
		return "", "it is not an integer"
	case n < c.Min || n > c.Max:
		return "", "it is out of range"
	}
	return strconv.FormatInt(n, 10), ""
}

// acceptScaled accepts a number with an optional unit, as the DRBD tools do. The normalized value keeps its
// unit.
func (c *Constraint) acceptScaled(value string) (normalized, problem string) {
	digits := strings.TrimRight(value, "sSkKmMgG")
	if len(value)-len(digits) > 1 {
		return "", "it has more than one unit"
	}
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return "", "it is not an integer with an optional unit s, k, M or G"
	}
	base := scaleBytes(c.Scale)
	unit := base
	if suffix := value[len(digits):]; suffix != "" {
		unit = scaleBytes(suffix[0] | 0x20) // 0x20 converts the letter to lower case
	}
	high, low := bits.Mul64(n, unit)
	minHigh, minLow := bits.Mul64(uint64(c.Min), base)
	maxHigh, maxLow := bits.Mul64(uint64(c.Max), base)
	tooSmall := high < minHigh || (high == minHigh && low < minLow)
	tooLarge := high > maxHigh || (high == maxHigh && low > maxLow)
	if tooSmall || tooLarge {
		return "", "it is out of range"
	}
	return strconv.FormatUint(n, 10) + value[len(digits):], ""
}

// Bytes converts the valid value of a DRBD option that is in KiB unless it has a unit. It returns 0 for other text.
func Bytes(value string) uint64 {
	digits := strings.TrimRight(value, "sSkKmMgG")
	n, _ := strconv.ParseUint(digits, 10, 63)
	if digits == value {
		return n * scaleBytes('k')
	}
	return n * scaleBytes(value[len(digits)]|0x20)
}

func scaleBytes(unit byte) uint64 {
	switch unit {
	case 's':
		return 512
	case 'k':
		return 1 << 10
	case 'm':
		return 1 << 20
	case 'g':
		return 1 << 30
	}
	return 1
}
