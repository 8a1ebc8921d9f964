package page

import (
	"net/url"
	"strings"
	"unicode"
)

// command makes a command line that can be copied into a shell.
func command(args ...string) string {
	out := make([]string, len(args))
	for i, a := range args {
		out[i] = a
		if a == "" || strings.ContainsFunc(a, func(c rune) bool {
			return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:=+,@%", c)
		}) {
			out[i] = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
	}
	return strings.Join(out, " ")
}

// safeToPaste tells whether the values of a form stay what they are on a command line. A link
// from a stranger can fill in a form, and quotes do not help against all: a program takes a word
// with a dash for an option, a terminal acts on control characters, and some shells read a
// backslash within quotes.
func safeToPaste(form url.Values) bool {
	for field, values := range form {
		for _, value := range values {
			if strings.ContainsFunc(value, func(c rune) bool { return !unicode.IsPrint(c) || c == '\\' }) {
				return false
			}
			// The value of a property comes after the end of the options; other fields may be lists.
			if field != "value" && dashed(value) {
				return false
			}
		}
	}
	return true
}

// dashed tells whether a value, or a part of a list, begins with a dash.
func dashed(value string) bool {
	for part := range strings.FieldsFuncSeq(value, func(c rune) bool { return c == ',' || c == ':' }) {
		if strings.HasPrefix(strings.TrimPrefix(strings.TrimSpace(part), "Aux/"), "-") {
			return true
		}
	}
	return false
}
