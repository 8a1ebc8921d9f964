package snippet

import (
	"errors"
	"strings"
)

var errQuote = errors.New("a quotation mark is not closed")

// Split takes a line apart into words as a shell would, with its quotation marks and
// backslashes; nothing is expanded.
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
		case c == '\\':
			if i++; i == len(line) {
				return nil, errQuote
			}
			// Within double quotation marks a backslash is special before few characters.
			if quote == '"' && !strings.ContainsRune("\"\\$`", rune(line[i])) {
				w.WriteByte('\\')
			}
			w.WriteByte(line[i])
			inWord = true
		case c == '\'' || c == '"':
			quote, inWord = c, true
		case c == ' ' || c == '\t' || c == '\n':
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

// Join puts words into a line that Split takes apart again.
func Join(words ...string) string {
	out := make([]string, len(words))
	for i, w := range words {
		out[i] = w
		if w == "" || strings.ContainsAny(w, " \t\n'\"\\$`|&;<>()*?[]{}!#~") {
			out[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(out, " ")
}
