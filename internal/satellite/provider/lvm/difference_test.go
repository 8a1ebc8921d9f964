package lvm

import (
	"context"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestDifferences parses recorded tool output: the blocks that two volumes do not share, and the blocks of a
// single volume.
func parseDifferences(text []byte) ([]hostio.Extent, error) {
	var p differenceParser
	for line := range strings.Lines(string(text)) {
		p.parseLine(line)
	}
	return p.result()
}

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

// thinPoolHost is a pool with room for one metadata snapshot.
type thinPoolHost struct {
	hostio.Host
	isReserved, hasRecord bool
}

func (h *thinPoolHost) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	wanted := slices.Contains(c.Argv, "reserve_metadata_snap")
	if h.isReserved == wanted {
		return hostio.Result{ExitCode: 1}, nil
	}
	h.isReserved = wanted
	return hostio.Result{}, nil
}

func (h *thinPoolHost) ReadFile(context.Context, string) ([]byte, error) {
	if !h.hasRecord {
		return nil, fs.ErrNotExist
	}
	return nil, nil
}

func (h *thinPoolHost) WriteFile(context.Context, hostio.File) error { h.hasRecord = true; return nil }
func (h *thinPoolHost) Remove(context.Context, string) error         { h.hasRecord = false; return nil }

func TestOnlyOwnMetadataSnapshotIsReleased(t *testing.T) {
	h, pool := &thinPoolHost{}, backing{vg: "vg", thinPool: "thin"}
	if _, err := reserveMetadataSnapshot(t.Context(), h, pool); err != nil {
		t.Fatal(err)
	}
	release, err := reserveMetadataSnapshot(t.Context(), h, pool) // after a crash
	if err != nil || release() != nil || h.isReserved || h.hasRecord {
		t.Fatalf("got %+v and the error %v", h, err)
	}
	h.isReserved = true // by an administrator
	for range 2 {
		if _, err := reserveMetadataSnapshot(t.Context(), h, pool); err == nil || !h.isReserved {
			t.Errorf("got %+v and the error %v", h, err)
		}
	}
}
