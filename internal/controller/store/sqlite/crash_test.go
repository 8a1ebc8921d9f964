package sqlite

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// childEnv holds the database path when the test binary is run as a writer subprocess.
const childEnv = "HOLDFAST_TEST_SQLITE_CHILD"

func TestMain(m *testing.M) {
	if path := os.Getenv(childEnv); path != "" {
		if err := commitForever(path, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	os.Exit(m.Run())
}

// commitForever writes batches whose rows all carry the revision, and prints each
// revision once it is acknowledged.
func commitForever(path string, out io.Writer) error {
	ctx := context.Background()
	d, err := Open(ctx, path, discardLogger())
	if err != nil {
		return err
	}
	snap, err := d.Load(ctx)
	if err != nil {
		return err
	}
	l, err := d.Lead(ctx, "child", time.Now(), 0)
	if err != nil {
		return err
	}
	for rev := snap.Rev; ; {
		if rev, err = d.Apply(ctx, l, rev, crashBatch(rev+1)); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(out, rev); err != nil {
			return err
		}
	}
}

// crashRows returns the number of rows that the writer's batch for rev contains.
func crashRows(rev uint64) int { return []int{8, 8, 8, 300}[rev%4] }

func crashBatch(rev uint64) []store.Change {
	var cs []store.Change
	for i := range 300 {
		ch := store.Change{Kind: "row", Key: fmt.Sprintf("%03d", i)}
		if i < crashRows(rev) {
			ch.Data = fmt.Appendf(nil, `{"rev":%d,"pad":%q}`, rev, strings.Repeat("x", i*7))
		}
		cs = append(cs, ch)
	}
	return cs
}

// TestKilled kills a writer at random points and checks that every acknowledged batch is stored and that no
// batch is partially applied.
func TestKilled(t *testing.T) {
	tools.SkipIfShort(t, "kills processes repeatedly, which takes several seconds")
	path := filepath.Join(t.TempDir(), "holdfast.db")
	rng := rand.New(rand.NewPCG(3, 5))
	for kill := range 40 {
		acked := killWriter(t, path, 1+rng.IntN(15), time.Duration(rng.IntN(3000))*time.Microsecond)
		d := mustOpen(t, path)
		if repairs := d.Repairs(); len(repairs) > 0 {
			t.Fatalf("kill %d: a crash was treated as damage: %q", kill, repairs)
		}
		snap, err := d.Load(t.Context())
		if err != nil || len(snap.Bad) > 0 {
			t.Fatalf("kill %d: load: %v, bad %v", kill, err, snap.Bad)
		}
		if snap.Rev < acked || snap.Rev > acked+1 {
			t.Fatalf("kill %d: at revision %d, but %d was acknowledged", kill, snap.Rev, acked)
		}
		if len(snap.Records) != crashRows(snap.Rev) {
			t.Fatalf("kill %d: %d records at revision %d, want %d",
				kill, len(snap.Records), snap.Rev, crashRows(snap.Rev))
		}
		for _, r := range snap.Records {
			if r.Rev != snap.Rev || !strings.HasPrefix(string(r.Data), fmt.Sprintf(`{"rev":%d,`, snap.Rev)) {
				t.Fatalf("kill %d: record %s of revision %d in revision %d: batch is torn",
					kill, r.Key, r.Rev, snap.Rev)
			}
		}
		mustClose(t, d)
	}
}

// killWriter runs a writer and kills it shortly after the given number of acknowledgments. It returns the
// last acknowledged revision.
func killWriter(t *testing.T, path string, after int, extra time.Duration) uint64 {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"="+path)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var last uint64
	lines := bufio.NewScanner(out)
	for n := 0; lines.Scan(); {
		if last, err = strconv.ParseUint(lines.Text(), 10, 64); err != nil {
			t.Fatalf("unexpected output from child: %q", lines.Text())
		}
		if n++; n == after {
			// Spin instead of sleeping, because the delay is too short for a timer to be accurate.
			for start := time.Now(); time.Since(start) < extra; {
			}
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
		}
	}
	_ = cmd.Wait() // it was killed
	if stderr.Len() > 0 || last == 0 {
		t.Fatalf("child failed: %s", stderr.String())
	}
	return last
}

// TestCrashDuringSalvage stops after each step of swapping in a salvaged database, and checks that the next
// start recovers the same content.
func TestCrashDuringSalvage(t *testing.T) {
	tools.SkipIfShort(t, "kills processes repeatedly, which takes several seconds")
	for stop := range len(swapSteps("", "")) {
		path := filepath.Join(t.TempDir(), "holdfast.db")
		w := populate(t, path)
		files := readFiles(t, path)
		clear(files[""][:16]) // destroy the magic string
		path += "2"
		writeFiles(t, path, files)
		restore := func() (store.Snapshot, error) { return w.final, nil }
		var c content
		c.setRecords(w.final.Records)
		c.resetMeta(watermark{}, true)
		d := &DB{path: path, log: discardLogger(), opt: options{now: time.Now, migrations: migrations()}}
		if err := d.build(t.Context(), &c); err != nil {
			t.Fatal(err)
		}
		for _, step := range swapSteps(path, path+".damaged-"+time.Unix(0, 0).UTC().Format(timestampLayout))[:stop] {
			if err := step(); err != nil {
				t.Fatal(err)
			}
		}
		if got := checkRecovery(t, path, fmt.Sprintf("stopped before step %d", stop), w,
			restore); got != len(w.latest) {
			t.Errorf("stopped before step %d: %d of %d records", stop, got, len(w.latest))
		}
	}
}
