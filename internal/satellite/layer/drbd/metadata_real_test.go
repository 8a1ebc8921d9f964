package drbd_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
)

// TestMetadataWithScatteredWritesReal covers a dump that is larger than the output that a host keeps.
func TestMetadataWithScatteredWritesReal(t *testing.T) {
	realTools(t)
	const slots, bitmapBytes = 7, 7 << 20
	dir := t.TempDir()
	image, dump := filepath.Join(dir, "image"), filepath.Join(dir, "dump")
	f, err := os.Create(image)
	if err != nil || f.Truncate(33<<30) != nil {
		t.Fatal("cannot create the image:", err)
	}
	defer f.Close()
	drbdmeta := []string{"drbdmeta", "--force", "-", "v09", image, "internal"}
	run := func(args ...string) string {
		out, stderr, code := runTool(t, slices.Concat(drbdmeta, args)...)
		if code != 0 {
			t.Fatalf("%v: %s", args, stderr)
		}
		return out
	}
	run("create-md", "7")
	text := strings.Replace(run("dump-md"), "la-size-sect 0", "la-size-sect 67108864", 1)
	for _, slot := range []string{"0", "1"} { // for the node IDs 0 and 1
		text = strings.Replace(text, "bitmap-index -1", "bitmap-index "+slot, 1)
	}
	if err := os.WriteFile(dump, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	run("restore-md", dump)
	empty, _ := drbdlayer.ParseDumpMD(text, "", 0)
	bitmap := make([]byte, bitmapBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(bitmap) // it never fails
	for words := range slices.Chunk(bitmap, 4*slots) {
		clear(words[:4]) // slot 0
	}
	if _, err := f.WriteAt(bitmap, empty.NetKiB()<<10); err != nil {
		t.Fatal(err)
	}

	r, err := drbdlayer.RunDumpMD(t.Context(), oshost.New(), append(drbdmeta, "dump-md")...)
	if err != nil {
		t.Fatal(err)
	}
	m, err := drbdlayer.ParseDumpMD(string(r.Stdout), string(r.Stderr), r.ExitCode)
	if err != nil || !slices.Equal(m.Marked, []int{1}) {
		t.Errorf("got marks toward %v and the error %v", m.Marked, err)
	}
}
