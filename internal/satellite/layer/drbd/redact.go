package drbd

import (
	"regexp"
	"strings"
)

var secretPattern = regexp.MustCompile(`(shared-secret"?(?:=|:?\s+))("(?:[^"\\\n]|\\.)*"?|(?:\\.|[^\s;,\\])+)`)

// Redact hides shared secrets in the output of the DRBD tools, which echo entire command lines on failure.
// All tool output must pass through Redact before it reaches a log, a report or an error.
func Redact(text string) string { return secretPattern.ReplaceAllString(text, "${1}…") }

// abbreviate redacts and truncates tool output for use in a message.
func abbreviate(s string) string {
	const limit = 120
	s = Redact(s)
	if len(s) > limit {
		return strings.ToValidUTF8(s[:limit], "") + "…"
	}
	return s
}
