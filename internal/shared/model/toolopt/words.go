package toolopt

import (
	"fmt"
	"strings"
)

// SplitWords splits a line at spaces and tabs. Single quotes, double quotes and backslashes work as in a
// shell, but variables and patterns are not expanded.
func SplitWords(line string) ([]string, error) {
	if i := strings.IndexAny(line, "\x00\n\r"); i >= 0 {
		return nil, fmt.Errorf("character %d is a line break or NUL", i+1)
	}
	var words []string
	var cur strings.Builder
	inWord := false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; c {
		case ' ', '\t':
			if inWord {
				words = append(words, cur.String())
				cur.Reset()
				inWord = false
			}
		case '\'', '"':
			end := closingQuote(line, i)
			if end < 0 {
				return nil, fmt.Errorf("the quote at character %d is not closed", i+1)
			}
			unescape(&cur, line[i+1:end], c)
			inWord = true
			i = end
		case '\\':
			if i++; i == len(line) {
				return nil, fmt.Errorf("the line ends with a backslash")
			}
			cur.WriteByte(line[i])
			inWord = true
		default:
			cur.WriteByte(c)
			inWord = true
		}
	}
	if inWord {
		words = append(words, cur.String())
	}
	return words, nil
}

func closingQuote(line string, start int) int {
	quote := line[start]
	for i := start + 1; i < len(line); i++ {
		if quote == '"' && line[i] == '\\' {
			i++
			continue
		}
		if line[i] == quote {
			return i
		}
	}
	return -1
}

func unescape(b *strings.Builder, s string, quote byte) {
	for i := 0; i < len(s); i++ {
		mayEscape := quote == '"' && s[i] == '\\' && i+1 < len(s)
		if mayEscape && (s[i+1] == '"' || s[i+1] == '\\') {
			i++
		}
		b.WriteByte(s[i])
	}
}
