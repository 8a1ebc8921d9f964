package prop

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// Kind is the type of a constraint. The values are those of the API.
type Kind string

// Kinds of constraints.
const (
	KindText            Kind = "string"
	KindPattern         Kind = "regex"
	KindInteger         Kind = "long"
	KindTrueFalse       Kind = "boolean_true_false"
	KindRange           Kind = "range"
	KindFloat           Kind = "range-float"
	KindSymbol          Kind = "symbol"
	KindYesNo           Kind = "boolean"
	KindNumberOrSymbols Kind = "numeric-or-symbol"
)

// Constraint defines the valid values of a property. The zero Constraint accepts any text.
type Constraint struct {
	Kind     Kind
	Min, Max int64
	// MaxFloat is the upper bound for KindFloat. The lower bound is 0.
	MaxFloat float64
	Symbols  []string
	// Pattern must match the entire value.
	Pattern string
	// Scale is the unit of a DRBD number that has no suffix: '1', 'k' or 's' (512-byte sectors). It is 0 if
	// suffixes are not allowed.
	Scale       byte
	description string
	// multiline allows line breaks and tabs in text.
	multiline bool
	// isRangeList makes the constraint accept a list of number ranges. singleRange restricts the list to one
	// range.
	isRangeList, singleRange bool
	pattern                  *regexp.Regexp
	// validate checks text that is passed to an external tool. The satellite repeats this check.
	validate func(line string) error
}

func text() Constraint {
	return Constraint{Kind: KindText, description: "text without control characters"}
}

// word returns the default constraint. A single plain word is safe to pass to any tool.
func word() Constraint { return text().oneWord() }

// oneWord restricts a constraint to values that are a single plain word.
func (c Constraint) oneWord() Constraint {
	c.description = "one word of letters, digits and _ . : , + ^ % = @ - that does not start with '-'"
	c.validate = func(value string) error {
		if value != "" && !toolopt.IsWord(value) {
			return errors.New("it is not a single plain word")
		}
		return nil
	}
	return c
}

// optionsOf returns a constraint for the command-line options that users may pass to a tool.
func optionsOf(tool *toolopt.Grammar) Constraint {
	c := pattern(".*", "options of "+tool.Tool+": "+tool.AllowedOptions())
	c.validate = func(line string) error { _, err := tool.Parse(line); return err }
	return c
}

func networks() Constraint {
	c := pattern(".+", "networks separated by commas, such as 10.0.0.0/24,10.0.1.5/32")
	c.validate = func(line string) error {
		for network := range strings.SplitSeq(line, ",") {
			if p, err := netip.ParsePrefix(network); err != nil || p != p.Masked() {
				return fmt.Errorf("'%s' is not a network such as 10.0.0.0/24, or 10.0.0.5/32 for one host", network)
			}
		}
		return nil
	}
	return c
}

// asText makes the API report the constraint as plain text, as LINSTOR does.
func (c Constraint) asText() Constraint {
	c.Kind, c.Pattern = KindText, ""
	return c
}

func integer() Constraint {
	return Constraint{Kind: KindInteger, Min: math.MinInt64, Max: math.MaxInt64, description: "an integer"}
}

func trueFalse() Constraint { return Constraint{Kind: KindTrueFalse, description: "true or false"} }

func yesNo() Constraint { return Constraint{Kind: KindYesNo, description: "yes or no"} }

func oneOf(symbols ...string) Constraint {
	return Constraint{Kind: KindSymbol, Symbols: symbols, description: orList(symbols)}
}

func between(low, high int64) Constraint {
	return Constraint{
		Kind:        KindRange,
		Min:         low,
		Max:         high,
		description: fmt.Sprintf("an integer from %d to %d", low, high),
	}
}

// drbdNumber returns a constraint for a number in the syntax of the DRBD tools, with an optional suffix s, k,
// M or G.
func drbdNumber(low, high int64, scale byte) Constraint {
	c := between(low, high)
	c.Scale = scale
	switch scale {
	case 'k':
		c.description += " (in KiB, or the equivalent with a suffix s, k, M or G)"
	case 's':
		c.description += " (in 512-byte sectors, or the equivalent with a suffix s, k, M or G)"
	default:
		c.description += ", optionally with a suffix k, M or G"
	}
	return c
}

func numberOr(low, high int64, symbols ...string) Constraint {
	return Constraint{Kind: KindNumberOrSymbols, Min: low, Max: high, Symbols: symbols,
		description: fmt.Sprintf("an integer from %d to %d, or %s", low, high, orList(symbols))}
}

func floatUpTo(high float64) Constraint {
	return Constraint{Kind: KindFloat, MaxFloat: high, description: fmt.Sprintf("a number from 0 to %g", high)}
}

func pattern(p, description string) Constraint {
	return Constraint{Kind: KindPattern, Pattern: p, description: description}
}

// portRanges returns a constraint for a list of TCP ports and port ranges.
func portRanges() Constraint {
	c := pattern(`[0-9]+(\s*-\s*[0-9]+)?([,\s]+[0-9]+(\s*-\s*[0-9]+)?)*`,
		"TCP ports and port ranges, such as 7000-7999,8100")
	c.Min, c.Max = 1, name.MaxPort
	c.isRangeList = true
	return c
}

func minorRange() Constraint {
	c := pattern(`[0-9]+(\s*-\s*[0-9]+)?`, "one range of DRBD minor numbers, such as 1000-49999")
	c.Min, c.Max = 0, name.MaxMinor
	c.isRangeList, c.singleRange = true, true
	return c
}

const poolNamePattern = `[a-zA-Z0-9_][a-zA-Z0-9_-]{2,47}`

func poolName() Constraint {
	return pattern("^"+poolNamePattern+"$", "the name of a storage pool: 3 to 48 letters, digits, '_' or '-'")
}

func netInterface() Constraint {
	return pattern("^"+poolNamePattern+"$", "the name of a network interface, such as default")
}

func cacheSize() Constraint {
	return pattern(`^100%|[0-9]{1,2}([.][0-9]*)?%|[1-9][0-9]{2,}$`,
		"a size in KiB with at least three digits, or a percentage of the volume such as 5%")
}

func weight() Constraint { return pattern(`^[0-9]+([.][0-9]+)?`, "a number such as 0.5") }

// Description describes the valid values to users.
func (c *Constraint) Description() string { return c.description }

// APINotation returns the constraint in the notation of the API.
func (c *Constraint) APINotation() string {
	switch c.Kind {
	case KindPattern:
		return c.Pattern
	case KindRange:
		return fmt.Sprintf("(%d - %d)", c.Min, c.Max)
	case KindFloat:
		return fmt.Sprintf("(0.0 - %.1f)", c.MaxFloat)
	case KindSymbol:
		return alternatives(c.Symbols)
	case KindNumberOrSymbols:
		return fmt.Sprintf("(%d - %d) or %s", c.Min, c.Max, alternatives(c.Symbols))
	case KindTrueFalse:
		return "(?i)(?:true|false|yes|no)"
	case KindYesNo:
		return "(?i)(?:yes|no)"
	}
	return ""
}

func alternatives(symbols []string) string {
	return "(?:" + strings.Join(slices.Sorted(slices.Values(symbols)), "|") + ")"
}

// orList formats words as "a, b or c".
func orList(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	last := len(words) - 1
	return strings.Join(words[:last], ", ") + " or " + words[last]
}
