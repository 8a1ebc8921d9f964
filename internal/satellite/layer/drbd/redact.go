package drbd

import (
	"regexp"
	"strings"
)

var secretWords = regexp.MustCompile(`(shared-secret"?(?:=|:?\s+))("(?:[^"\\\n]|\\.)*"?|(?:\\.|[^\s;,\\])+)`)

// Redact hides shared secrets in what DRBD's tools print: they repeat whole
// command lines when something fails. Whatever of it may reach a log, a report or
// an error has to go through here first.
func Redact(text string) string { return secretWords.ReplaceAllString(text, "${1}…") }

// brief keeps a message readable whatever a tool printed.
func brief(s string) string {
	const limit = 120
	s = Redact(s)
	if len(s) > limit {
		return strings.ToValidUTF8(s[:limit], "") + "…"
	}
	return s
}
