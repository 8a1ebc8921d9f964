package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// sourceDefault is the source of a value that was not set.
const sourceDefault = "default"

// field describes one setting: its key in the file, the variable that holds its value, and the source of the
// value.
type field struct {
	key string
	// help describes the setting in the reference, in Markdown. A setting without an effect has none.
	help string
	// alias is an older spelling of the key.
	alias string
	// ptr is a *string, *bool, *int, *[]string or *time.Duration.
	ptr    any
	secret bool
	// ignoreReason explains why the setting has no effect in this version. It is empty if the setting has an
	// effect.
	ignoreReason string
	// check validates the value and returns the problem and its fix, or empty strings.
	check  func() (problem, fix string)
	source string
}

// set parses text and assigns it to the field.
func (f *field) set(text, source string) error {
	if problem := f.parse(text); problem != "" {
		return Problem{Source: source, Key: f.key, Message: problem, Fix: f.formatHint()}
	}
	f.source = source
	return nil
}

func (f *field) parse(text string) (problem string) {
	switch p := f.ptr.(type) {
	case *string:
		*p = text
	case *bool:
		v, err := strconv.ParseBool(strings.ToLower(text))
		if err != nil {
			return fmt.Sprintf("%q is neither true nor false", text)
		}
		*p = v
	case *int:
		v, err := strconv.Atoi(text)
		if err != nil {
			return fmt.Sprintf("%q is not an integer", text)
		}
		*p = v
	case *[]string:
		items, ok := parseList(text)
		if !ok {
			return "is not a list of strings"
		}
		*p = items
	case *time.Duration:
		v, err := time.ParseDuration(text)
		if err != nil || v < 0 {
			return fmt.Sprintf("%q is not a duration", text)
		}
		*p = v
	default:
		panic(fmt.Sprintf("field %s has unknown type %T", f.key, f.ptr))
	}
	return ""
}

// formatHint describes the syntax of the field's value in the file.
func (f *field) formatHint() string {
	switch f.ptr.(type) {
	case *bool:
		return "use true or false, without quotes"
	case *int:
		return "use an integer, without quotes"
	case *[]string:
		return `use a list of strings, such as ["a", "b"]`
	case *time.Duration:
		return `use a duration, such as "20s"`
	default:
		return `use a quoted string, such as "value"`
	}
}

// text returns the value in the format that set accepts.
func (f *field) text() string {
	switch p := f.ptr.(type) {
	case *string:
		return *p
	case *bool:
		return strconv.FormatBool(*p)
	case *int:
		return strconv.Itoa(*p)
	case *[]string:
		return formatList(*p)
	case *time.Duration:
		return p.String()
	}
	return ""
}

// oneOf returns a check that a string is one of the allowed values, ignoring case.
func oneOf(p *string, allowed ...string) func() (string, string) {
	return func() (string, string) {
		for _, a := range allowed {
			if strings.EqualFold(*p, a) {
				return "", ""
			}
		}
		return fmt.Sprintf("unknown value %q", *p), "use one of " + strings.Join(allowed, ", ")
	}
}

// orUnset wraps a check so that it also accepts an empty string.
func orUnset(p *string, check func() (string, string)) func() (string, string) {
	return func() (string, string) {
		if *p == "" {
			return "", ""
		}
		return check()
	}
}

// inRange returns a check that a number is between low and high, inclusive.
func inRange(p *int, low, high int) func() (string, string) {
	return func() (string, string) {
		if *p < low || *p > high {
			return fmt.Sprintf("%d is out of range", *p), fmt.Sprintf("use a number from %d to %d", low, high)
		}
		return "", ""
	}
}
