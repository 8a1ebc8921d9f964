package table

import (
	"io"
	"strings"
	"unicode/utf8"
)

// ClearScreen moves the cursor home and clears the screen.
const ClearScreen = "\x1b[H\x1b[2J"

// ClearLine moves the cursor to the start of its line and clears the line.
const ClearLine = "\r\x1b[K"

// NewSanitizer returns a writer that sanitizes text for a terminal. Names and values are untrusted, and a
// control character in them could move the cursor, hide lines or inject input. Such a character is replaced
// with '?'. Newlines, tabs, the colors of this package, ClearScreen and ClearLine are preserved.
func NewSanitizer(w io.Writer) io.Writer {
	allowed := []string{ClearScreen, ClearLine, reset}
	for _, c := range []Color{DarkPink, Green, DarkBlue, Red, Lime, Yellow, Blue, Pink} {
		allowed = append(allowed, string(c))
	}
	return &sanitizer{w, allowed}
}

type sanitizer struct {
	w       io.Writer
	allowed []string
}

func (c *sanitizer) Write(p []byte) (int, error) {
	if _, err := io.WriteString(c.w, c.sanitize(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (c *sanitizer) sanitize(s string) string {
	if !strings.ContainsFunc(s, isUnsafe) && utf8.ValidString(s) {
		return s
	}
	var out strings.Builder
	for len(s) > 0 {
		if seq := c.allowedPrefix(s); seq != "" {
			out.WriteString(seq)
			s = s[len(seq):]
			continue
		}
		r, n := utf8.DecodeRuneInString(s)
		if isUnsafe(r) || (r == utf8.RuneError && n == 1) {
			r = '?'
		}
		out.WriteRune(r)
		s = s[n:]
	}
	return out.String()
}

// allowedPrefix returns the allowed escape sequence with which s starts, or "".
func (c *sanitizer) allowedPrefix(s string) string {
	for _, a := range c.allowed {
		if strings.HasPrefix(s, a) {
			return a
		}
	}
	return ""
}

// isUnsafe reports whether r is a control character other than newline and tab, or a bidirectional formatting
// character.
func isUnsafe(r rune) bool {
	isC0 := r < ' ' && r != '\n' && r != '\t'
	isDelOrC1 := r >= 0x7f && r < 0xa0
	isBidiOverride := r >= 0x202a && r <= 0x202e
	isBidiIsolate := r >= 0x2066 && r <= 0x2069
	isBidi := isBidiOverride || isBidiIsolate
	return isC0 || isDelOrC1 || isBidi
}
