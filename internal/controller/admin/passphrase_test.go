package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestPassphraseCommand(t *testing.T) {
	const script = "echo noise >&2; echo ' a,b '; sleep 5 &" // leaves the output open, as an agent does
	got, err := PassphraseCommand([]string{"/bin/sh", "-c", script})(t.Context())
	if err != nil || got != " a,b " {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestFailuresOfThePassphraseCommand(t *testing.T) {
	for script, want := range map[string]string{
		"echo hush; echo hush >&2; exit 3": "exit status 3",
		"echo ' '; : hush":                 "printed nothing",
		"printf hush; sleep 5 &":           "does not end with a newline",
		"yes hush":                         "more than 4096 bytes",
		"echo hush; sleep 600 | cat":       "did not finish",
	} {
		timeout := time.Minute
		if want == "did not finish" {
			timeout = 50 * time.Millisecond
		}
		got, err := fetchPassphrase(t.Context(), []string{"/bin/sh", "-c", script}, timeout)
		if text := fmt.Sprint(err); got != "" || !strings.Contains(text, want) || strings.Contains(text, "hush") {
			t.Errorf("%s: got %q, %s; want %q", script, got, text, want)
		}
	}
}
