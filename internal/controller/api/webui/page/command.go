package page

import (
	"net/url"
	"strings"
	"unicode"

	"github.com/holdfast-storage/holdfast/internal/platform/redact"
)

// commandLine formats a command line that can be pasted into a shell.
func commandLine(args ...string) string {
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

// safeToPaste reports whether the values of a form keep their meaning on a command line. A link from an
// attacker can prefill a form, and quoting does not prevent every attack: a command treats a word that starts
// with a dash as an option, a terminal interprets control characters, and some shells interpret a backslash
// inside quotes. A password in an address would end up in the page and in the history of the shell.
func safeToPaste(form url.Values) bool {
	for field, values := range form {
		for _, value := range values {
			if strings.ContainsFunc(value, func(c rune) bool { return !unicode.IsPrint(c) || c == '\\' }) {
				return false
			}
			if redact.HasCredentials(field, value) {
				return false
			}
			// A property value follows the end-of-options marker. Other fields may be lists.
			if field != "value" && hasLeadingDash(value) {
				return false
			}
		}
	}
	return true
}

// hasLeadingDash reports whether a value, or any element of a list, starts with a dash.
func hasLeadingDash(value string) bool {
	for part := range strings.FieldsFuncSeq(value, func(c rune) bool { return c == ',' || c == ':' }) {
		if strings.HasPrefix(strings.TrimPrefix(strings.TrimSpace(part), "Aux/"), "-") {
			return true
		}
	}
	return false
}
