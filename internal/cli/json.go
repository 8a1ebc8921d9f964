package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf16"
)

// PrintJSON prints v as indented, ASCII-only JSON. It preserves the key order of json.RawMessage values.
// With --json, v becomes the result in the report.
func (c *Call) PrintJSON(v any) error {
	if r := c.App.report; r != nil {
		r.Result = v
		return nil
	}
	return printJSON(c.Env.Out, v)
}

func printJSON(w io.Writer, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("cannot encode the output: %w", err)
	}
	text, err = asciiJSON(text)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := json.Indent(&b, text, "", "  "); err != nil {
		return fmt.Errorf("cannot indent the output: %w", err)
	}
	fmt.Fprintf(w, "%s\n", b.String())
	return nil
}

// PrintJSONLine prints v as single-line JSON with a space after each colon and comma.
func (c *Call) PrintJSONLine(v any) error {
	if c.App.report != nil {
		return c.PrintJSON(v)
	}
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("cannot encode the output: %w", err)
	}
	if text, err = asciiJSON(text); err != nil {
		return err
	}
	var b bytes.Buffer
	inString := false
	for i, ch := range text {
		b.WriteByte(ch)
		if ch == '"' && endsInEvenBackslashes(text[:i]) {
			inString = !inString
		}
		if !inString && (ch == ':' || ch == ',') {
			b.WriteByte(' ')
		}
	}
	c.Printf("%s\n", b.String())
	return nil
}

// endsInEvenBackslashes reports whether b ends in an even number of backslashes, possibly none, so that the
// next character is not escaped.
func endsInEvenBackslashes(b []byte) bool {
	n := 0
	for n < len(b) && b[len(b)-1-n] == '\\' {
		n++
	}
	return n%2 == 0
}

// asciiJSON re-encodes the strings in a JSON text as the linstor client does: non-ASCII characters are
// escaped, and other characters only if necessary.
func asciiJSON(text []byte) ([]byte, error) {
	var out []byte
	for i := 0; i < len(text); {
		if text[i] != '"' {
			out = append(out, text[i])
			i++
			continue
		}
		end := i + 1
		for end < len(text) && text[end] != '"' {
			if text[end] == '\\' {
				end++
			}
			end++
		}
		var s string
		if err := json.Unmarshal(text[i:min(end+1, len(text))], &s); err != nil {
			return nil, fmt.Errorf("invalid JSON string in the output: %w", err)
		}
		out = appendString(out, s)
		i = end + 1
	}
	return out, nil
}

func appendString(out []byte, s string) []byte {
	out = append(out, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			out = append(out, '\\', byte(r))
		case r == '\n':
			out = append(out, `\n`...)
		case r == '\t':
			out = append(out, `\t`...)
		case r == '\r':
			out = append(out, `\r`...)
		case r == '\b':
			out = append(out, `\b`...)
		case r == '\f':
			out = append(out, `\f`...)
		case r >= ' ' && r <= '~':
			out = append(out, byte(r))
		case r > 0xFFFF:
			hi, lo := utf16.EncodeRune(r)
			out = fmt.Appendf(out, `\u%04x\u%04x`, hi, lo)
		default:
			out = fmt.Appendf(out, `\u%04x`, r)
		}
	}
	return append(out, '"')
}
