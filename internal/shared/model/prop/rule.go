package prop

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// Kind is the type of a rule. The values are those of the API.
type Kind string

// Kinds of rules.
const (
	KindText            Kind = "string"
	KindPattern         Kind = "regex"
	KindInteger         Kind = "long"
	KindTrueFalse       Kind = "boolean_true_false"
	KindRange           Kind = "range"
	KindFraction        Kind = "range-float"
	KindSymbol          Kind = "symbol"
	KindYesNo           Kind = "boolean"
	KindNumberOrSymbols Kind = "numeric-or-symbol"
)

// Rule defines the valid values of a property. The zero Rule accepts any text.
type Rule struct {
	Kind     Kind
	Min, Max int64
	// MaxFraction is the upper bound for KindFraction. The lower bound is 0.
	MaxFraction float64
	Symbols     []string
	// Pattern must match the entire value.
	Pattern string
	// Scale is the unit of a DRBD number that has no suffix: '1', 'k' or 's' (512-byte sectors). It is 0 if
	// suffixes are not allowed.
	Scale       byte
	description string
	// multiline allows line breaks and tabs in text.
	multiline bool
	// ranges accepts a list of number ranges. single restricts the list to one range.
	ranges, single bool
	pattern        *regexp.Regexp
	// validate checks text that is passed to an external tool. The satellite repeats this check.
	validate func(line string) error
}

func text() Rule { return Rule{Kind: KindText, description: "text without control characters"} }

// word returns the default rule. A single plain word is safe to pass to any tool.
func word() Rule { return text().oneWord() }

// oneWord restricts a rule to values that are a single plain word.
func (r Rule) oneWord() Rule {
	r.description = "one word of letters, digits and _ . : , + = @ - that does not start with '-'"
	r.validate = func(value string) error {
		if value != "" && !toolopt.IsWord(value) {
			return errors.New("it is not a single plain word")
		}
		return nil
	}
	return r
}

// optionsOf returns a rule for the command-line options that users may pass to a tool.
func optionsOf(tool *toolopt.Grammar) Rule {
	r := pattern(".*", "options of "+tool.Tool+": "+tool.Allowed())
	r.validate = func(line string) error { _, err := tool.Parse(line); return err }
	return r
}

// asText makes the API report the rule as plain text, as LINSTOR does.
func (r Rule) asText() Rule {
	r.Kind, r.Pattern = KindText, ""
	return r
}

func integer() Rule {
	return Rule{Kind: KindInteger, Min: math.MinInt64, Max: math.MaxInt64, description: "an integer"}
}

func trueFalse() Rule { return Rule{Kind: KindTrueFalse, description: "true or false"} }

func yesNo() Rule { return Rule{Kind: KindYesNo, description: "yes or no"} }

func oneOf(symbols ...string) Rule {
	return Rule{Kind: KindSymbol, Symbols: symbols, description: orList(symbols)}
}

func between(low, high int64) Rule {
	return Rule{Kind: KindRange, Min: low, Max: high, description: fmt.Sprintf("an integer from %d to %d", low, high)}
}

// drbdNumber returns a rule for a number in the syntax of the DRBD tools, with an optional suffix s, k, M or
// G.
func drbdNumber(low, high int64, scale byte) Rule {
	r := between(low, high)
	r.Scale = scale
	switch scale {
	case 'k':
		r.description += " (in KiB, or the equivalent with a suffix s, k, M or G)"
	case 's':
		r.description += " (in 512-byte sectors, or the equivalent with a suffix s, k, M or G)"
	default:
		r.description += ", optionally with a suffix k, M or G"
	}
	return r
}

func numberOr(low, high int64, symbols ...string) Rule {
	return Rule{Kind: KindNumberOrSymbols, Min: low, Max: high, Symbols: symbols,
		description: fmt.Sprintf("an integer from %d to %d, or %s", low, high, orList(symbols))}
}

func fraction(high float64) Rule {
	return Rule{Kind: KindFraction, MaxFraction: high, description: fmt.Sprintf("a number from 0 to %g", high)}
}

func pattern(p, description string) Rule {
	return Rule{Kind: KindPattern, Pattern: p, description: description}
}

// portRanges returns a rule for a list of TCP ports and port ranges.
func portRanges() Rule {
	r := pattern(`[0-9]+(\s*-\s*[0-9]+)?([,\s]+[0-9]+(\s*-\s*[0-9]+)?)*`,
		"TCP ports and port ranges, such as 7000-7999,8100")
	r.Min, r.Max, r.ranges = 1, name.MaxPort, true
	return r
}

func minorRange() Rule {
	r := pattern(`[0-9]+(\s*-\s*[0-9]+)?`, "one range of DRBD minor numbers, such as 1000-49999")
	r.Min, r.Max, r.ranges, r.single = 0, name.MaxMinor, true, true
	return r
}

const poolNamePattern = `[a-zA-Z0-9_][a-zA-Z0-9_-]{2,47}`

func poolName() Rule {
	return pattern("^"+poolNamePattern+"$", "the name of a storage pool: 3 to 48 letters, digits, '_' or '-'")
}

func netInterface() Rule {
	return pattern("^"+poolNamePattern+"$", "the name of a network interface, such as default")
}

func cacheSize() Rule {
	return pattern(`^100%|[0-9]{1,2}([.][0-9]*)?%|[1-9][0-9]{2,}$`,
		"a size in KiB with at least three digits, or a percentage of the volume such as 5%")
}

func weight() Rule { return pattern(`^[0-9]+([.][0-9]+)?`, "a number such as 0.5") }

// Description describes the valid values to users.
func (r *Rule) Description() string { return r.description }

// Value returns the rule in the notation of the API.
func (r *Rule) Value() string {
	switch r.Kind {
	case KindPattern:
		return r.Pattern
	case KindRange:
		return fmt.Sprintf("(%d - %d)", r.Min, r.Max)
	case KindFraction:
		return fmt.Sprintf("(0.0 - %.1f)", r.MaxFraction)
	case KindSymbol:
		return alternatives(r.Symbols)
	case KindNumberOrSymbols:
		return fmt.Sprintf("(%d - %d) or %s", r.Min, r.Max, alternatives(r.Symbols))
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
