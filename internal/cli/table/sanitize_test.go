package table_test

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

func TestSanitizerReplacesControlCharacters(t *testing.T) {
	for in, want := range map[string]string{
		"plain ┊ é\n\ttab":                        "plain ┊ é\n\ttab",
		"\x1b[1;31mred\x1b[0m":                    "\x1b[1;31mred\x1b[0m",
		"\x1b[2J\x1b]0;title\x07gone\r":           "?[2J?]0;title?gone?",
		"\u009b2J \u202etxt \x7f":                 "?2J ?txt ?",
		table.ClearScreen + "\x1b[1Hx":            table.ClearScreen + "?[1Hx",
		table.Paint("a\x1b[5mb", table.Red, true): "\x1b[1;31ma?[5mb\x1b[0m",
	} {
		var out strings.Builder
		if n, err := table.NewSanitizer(&out).Write([]byte(in)); n != len(in) || err != nil || out.String() != want {
			t.Errorf("%q became %q, want %q (%d, %v)", in, out.String(), want, n, err)
		}
	}
}
