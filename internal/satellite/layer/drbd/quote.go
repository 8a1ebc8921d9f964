package drbd

import (
	"strings"
	"unicode/utf8"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	// maxQuotedBytes is the maximum length of a quoted string that drbdadm accepts, including escapes.
	maxQuotedBytes = 255
	// maxUnquotedBytes is the maximum length of an unquoted value.
	maxUnquotedBytes = 128
)

// quote quotes s so that drbdadm reads it back unchanged. If s cannot be represented, reason explains why.
func quote(s string) (out, reason string) {
	if !utf8.ValidString(s) {
		return "", "it is not valid UTF-8"
	}
	if strings.ContainsFunc(s, func(c rune) bool { return c < ' ' || c == 0x7f }) {
		return "", "it contains a control character"
	}
	if strings.ContainsAny(s, `\"`) { // Rare, and building a Replacer is expensive.
		s = strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s)
	}
	if len(s) > maxQuotedBytes {
		return "", "it exceeds drbdadm's limit of 255 bytes"
	}
	return `"` + s + `"`, ""
}

// checkUnquoted validates a number, boolean or keyword that is written without quotes. Like quote, it returns
// the text to write, or the reason why s is invalid.
func checkUnquoted(s string) (out, reason string) {
	if s == "" {
		return "", "it is empty"
	}
	if len(s) > maxUnquotedBytes {
		return "", "it is too long"
	}
	for i := range len(s) {
		c := s[i]
		isPunct := c == '-' || c == '_' || c == '.'
		if !isDigit(c) && !isLetter(c) && !isPunct {
			return "", "it contains characters other than letters, digits, '-', '_' and '.'"
		}
	}
	return s, ""
}

// invalidValueError returns the error for a value that cannot be written to the resource file.
func invalidValueError(res, subject, reason string) error {
	return apierror.New(v1.FailInvalidProp, "Cannot generate the DRBD configuration of resource '%s'.", res).
		Because("the value of %s is invalid: %s", subject, reason).
		Fix("Set %s to another value, or delete the property.", subject).Ref("RscDfn", res)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isLetter(c byte) bool {
	lower := c >= 'a' && c <= 'z'
	upper := c >= 'A' && c <= 'Z'
	return lower || upper
}
