package arch_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/tools"
)

// TestTexts searches all files of the project for content that must not be published: paths of a developer's
// machine, private keys and unfinished work. HOLDFAST_BANNED_WORDS adds a comma-separated list of words.
func TestTexts(t *testing.T) {
	tools.SkipIfShort(t, "it searches all files, and checks no behavior")
	// The patterns are concatenated so that this file does not match itself.
	patterns := map[string]*regexp.Regexp{
		"a path on a developer's machine": regexp.MustCompile(`(^|[^A-Za-z0-9._/<-])/(wor` + `k|tmp/brie` + `f|Use` +
			`rs)/[A-Za-z.]|/hom` + `e/[a-z]+/`),
		"a private key":                regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE ` + `KEY-----`),
		"a marker for unfinished work": regexp.MustCompile(`\b(TOD` + `O|FIX` + `ME|XX` + `X)\b`),
		"a merge conflict marker":      regexp.MustCompile(`(?m)^(<<<<<<<|>>>>>>>) `),
	}
	for w := range strings.SplitSeq(os.Getenv("HOLDFAST_BANNED_WORDS"), ",") {
		if w = strings.TrimSpace(w); w != "" {
			patterns["the word "+w] = regexp.MustCompile(`(?i)\b` + regexp.QuoteMeta(w) + `\b`)
		}
	}
	names, err := projectFiles()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		data, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		if isScreenshot, _ := filepath.Match("docs/images/*.png", name); isScreenshot {
			continue
		}
		if bytes.IndexByte(data, 0) >= 0 {
			t.Errorf("%s is a binary file; the repository contains only sources", name)
			continue
		}
		for what, re := range patterns {
			if at := re.FindIndex(data); at != nil {
				line := 1 + bytes.Count(data[:at[0]], []byte("\n"))
				t.Errorf("%s:%d: %s: %q", name, line, what, data[at[0]:at[1]])
			}
		}
	}
}

// TestFileSize keeps build output and downloads out of the repository.
func TestFileSize(t *testing.T) {
	const maxKiB = 512
	names, err := projectFiles()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		info, err := os.Lstat(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		if info.Size() > maxKiB<<10 {
			t.Errorf("%s has %d KiB, more than %d; build or fetch it instead", name, info.Size()>>10, maxKiB)
		}
	}
}
