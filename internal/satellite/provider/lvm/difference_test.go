package lvm

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestDifferences parses recorded tool output: the blocks that two volumes do not share, and the blocks of a
// single volume.
func TestDifferences(t *testing.T) {
	const block = 64 << 10
	for file, want := range map[string][]hostio.Extent{
		"thin_delta.xml": {{
			Offset: 4 * block,
			Length: 2 * block,
		}, {Offset: 40 * block, Length: 3 * block}, {Offset: 60 * block, Length: 2 * block}},
		"thin_dump.xml": {{
			Offset: 0,
			Length: 10 * block,
		}, {Offset: 20 * block, Length: block}, {Offset: 60 * block, Length: 2 * block}},
	} {
		text, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}
		got, err := parseDifferences(text)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v\n%s", file, err, diff)
		}
		// Truncated or unknown output must not be mistaken for a short list of differences.
		for _, bad := range []string{string(text[:len(text)/2]), strings.Replace(string(text), "length", "size", 3), "",
			"<superblock data_block_size=\"128\"></superblock>"} {
			if got, err := parseDifferences([]byte(bad)); err == nil {
				t.Errorf("damaged %s was parsed as %v:\n%s", file, got, bad)
			}
		}
	}
}
