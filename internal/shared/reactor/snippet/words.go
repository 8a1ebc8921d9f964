package snippet

import (
	"errors"
	"strings"
)

var (
	errQuote     = errors.New("a quotation mark is not closed")
	errBackslash = errors.New("the line ends with a backslash")
)

// Split splits a line into words as a shell would, honoring quotes, backslashes and comments. Nothing is expanded.
func Split(line string) (words []string, err error) {
	var w strings.Builder
	inWord, quote := false, byte(0)
	for i := 0; i < len(line); i++ {
		c := line[i]
		switch {
		case quote == '\'' && c != '\'', quote == '"' && c != '"' && c != '\\':
			w.WriteByte(c)
		case quote != 0 && c == quote:
			quote = 0
		case strings.HasPrefix(line[i:], "\\\n"):
			i++
		case c == '#' && !inWord:
			comment, _, _ := strings.Cut(line[i:], "\n")
			i += len(comment)
		case c == '\\':
			if i++; i == len(line) {
				return nil, errBackslash
			}
			// Inside double quotes, a backslash escapes only a few characters.
			if quote == '"' && !strings.ContainsRune("\"\\$`", rune(line[i])) {
				w.WriteByte('\\')
			}
			w.WriteByte(line[i])
			inWord = true
		case c == '\'' || c == '"':
			quote, inWord = c, true
		case c == ' ', c == '\t', c == '\n', c == '\r':
			if inWord {
				words = append(words, w.String())
				w.Reset()
			}
			inWord = false
		default:
			w.WriteByte(c)
			inWord = true
		}
	}
	if quote != 0 {
		return nil, errQuote
	}
	if inWord {
		words = append(words, w.String())
	}
	return words, nil
}

// Join is the inverse of Split.
func Join(words ...string) string {
	out := make([]string, len(words))
	for i, w := range words {
		out[i] = w
		if w == "" || strings.ContainsAny(w, " \t\r\n'\"\\$`|&;<>()*?[]{}!#~") {
			out[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(out, " ")
}
