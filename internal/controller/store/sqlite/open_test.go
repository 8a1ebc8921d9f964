package sqlite

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/test/tools"
)

func seed(t *testing.T, d *DB, n int) store.Lease {
	t.Helper()
	l, err := d.Lead(t.Context(), "seed", time.Unix(0, 0), 0)
	if err != nil {
		t.Fatal(err)
	}
	var cs []store.Change
	for i := range n {
		cs = append(cs, store.Change{Kind: "node", Key: fmt.Sprintf("n%05d", i), Data: fmt.Appendf(nil, `{"i":%d}`, i)})
	}
	snap, err := d.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Apply(t.Context(), l, snap.Rev, cs); err != nil {
		t.Fatal(err)
	}
	return l
}

func mustExec(t *testing.T, d *DB, text string, args ...any) {
	t.Helper()
	if _, err := d.conn.c.ExecContext(t.Context(), text, args...); err != nil {
		t.Fatal(err)
	}
}

func TestFilesArePrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b")
	path := filepath.Join(dir, "with ?&%20 #.db")
	d := mustOpen(t, path)
	seed(t, d, 1)
	mustClose(t, d)
	mustClose(t, mustOpen(t, path))
	for name, want := range map[string]os.FileMode{
		dir:                             0o700,
		path:                            0o600,
		path + ".lock":                  0o600,
		labeledFiles(path, "backup")[0]: 0o600,
	} {
		info, err := os.Stat(name)
		if err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v %v, want mode %v", name, info, err, want)
		}
	}
}

func TestSecondOpenReportsLockHolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	d := mustOpen(t, path)
	_, err := Open(t.Context(), path, discardLogger())
	f, ok := apierror.As(err)
	if !ok || !errors.Is(err, store.ErrLeaseHeld) || !strings.Contains(f.Cause, fmt.Sprintf("Process %d (",
		os.Getpid())) {
		t.Errorf("second open: %v", err)
	}
	mustClose(t, d)
	mustOpen(t, path)
}

func TestInaccessiblePath(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, path := range map[string]string{"a directory": dir, "parent is a file": filepath.Join(file, "x.db")} {
		_, err := Open(t.Context(), path, discardLogger())
		if f, ok := apierror.As(err); !ok || f.Cause == "" || f.Correction == "" {
			t.Errorf("%s: got %v, want an error with cause and correction", name, err)
		}
	}
}

func TestBadRowsAreQuarantined(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	d := mustOpen(t, path)
	seed(t, d, 100)
	var s checksummer
	mustExec(t, d, "UPDATE object SET data = x'7b7d' WHERE key = 'n00007'")
	mustExec(t, d, "UPDATE object SET data = ?, sum = ? WHERE key = 'n00008'", []byte("{"),
		s.object("node", "n00008", 1, []byte("{")))
	mustExec(t, d, "UPDATE object SET data = 'text' WHERE key = 'n00009'")
	mustClose(t, d)
	for range 2 {
		d = mustOpen(t, path)
		snap, err := d.Load(t.Context())
		if err != nil || !hasCounts(snap, 1, 97, 3) {
			t.Fatalf("%d records, bad %v, revision %d (%v)", len(snap.Records), snap.Bad, snap.Rev, err)
		}
		mustClose(t, d)
	}
	d = mustOpen(t, path)
	var kept []byte
	if err := d.conn.c.QueryRowContext(t.Context(), "SELECT data FROM quarantine WHERE key = 'n00008'").
		Scan(&kept); err != nil || string(kept) != "{" {
		t.Errorf("quarantine holds %q (%v), want the original bytes", kept, err)
	}
	l, err := d.Lead(t.Context(), "next", time.Unix(9, 0), 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Apply(t.Context(), l, 1, []store.Change{{
		Kind: "node",
		Key:  "n00008",
		Data: []byte(`{}`),
	}}); err != nil {
		t.Fatal(err)
	}
	if snap, err := d.Load(t.Context()); err != nil || len(snap.Bad) != 2 || len(snap.Records) != 98 {
		t.Errorf("after rewriting one record: bad %v (%v)", snap.Bad, err)
	}
}

func TestStaleFileIsDetected(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	d := mustOpen(t, path)
	seed(t, d, 5)
	old, err := d.CopyTo(t.Context(), "test")
	if err != nil {
		t.Fatal(err)
	}
	seed(t, d, 6)
	mustClose(t, d)
	if err := os.Rename(old, path); err != nil {
		t.Fatal(err)
	}
	d = mustOpen(t, path)
	snap, err := d.Load(t.Context())
	reported := len(snap.Bad) > 0 && strings.Contains(snap.Bad[0].Reason, "revisions 2 to 2")
	restored := len(snap.Records) == 5 && snap.Rev > 2
	if err != nil || !restored || !reported {
		t.Errorf("%d records at revision %d, bad %v (%v)", len(snap.Records), snap.Rev, snap.Bad, err)
	}
}

func TestNewerSchemaIsRejected(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	d := mustOpen(t, path)
	if err := d.conn.writeMeta(t.Context(), metaSchema, 99); err != nil {
		t.Fatal(err)
	}
	mustClose(t, d)
	_, err := Open(t.Context(), path, discardLogger())
	if f, ok := apierror.As(err); !ok || !strings.Contains(f.Cause, "99") || f.Correction == "" {
		t.Errorf("got %v, want an error that names the version", err)
	}
}

func TestUpgradeCreatesBackup(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	d := mustOpen(t, path)
	seed(t, d, 5)
	mustClose(t, d)
	next := options{
		now: time.Now,
		migrations: append(migrations(), migration{version: store.Format + 1,
			statements: []string{"CREATE TABLE more (a)"}}),
	}
	broken := options{
		now: time.Now,
		migrations: append(migrations(), migration{
			version:    store.Format + 1,
			statements: []string{"CREATE TABLE more (a)", "nonsense"},
		}),
	}
	if d, err := open(t.Context(), path, discardLogger(), broken); err == nil {
		mustClose(t, d)
		t.Fatal("a failing migration was reported as successful")
	}
	d, err := open(t.Context(), path, discardLogger(), next)
	if err != nil {
		t.Fatal(err)
	}
	mustExec(t, d, "SELECT a FROM more")
	if snap, err := d.Load(t.Context()); err != nil || len(snap.Records) != 5 || len(snap.Bad) > 0 {
		t.Errorf("%d records, bad %v (%v)", len(snap.Records), snap.Bad, err)
	}
	mustClose(t, d)
	backups := labeledFiles(path, fmt.Sprint("before-v", store.Format+1))
	if len(backups) == 0 {
		t.Fatal("no backup was created")
	}
	if snap, err := mustOpen(t, backups[0]).Load(t.Context()); err != nil || len(snap.Records) != 5 {
		t.Errorf("the backup has %d records (%v)", len(snap.Records), err)
	}
}

func TestDailyBackupRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	opt := options{now: func() time.Time { return now }, migrations: migrations()}
	d := mustOpen(t, path)
	seed(t, d, 5)
	mustClose(t, d)
	for range 20 {
		now = now.Add(13 * time.Hour)
		d, err := open(t.Context(), path, discardLogger(), opt)
		if err != nil {
			t.Fatal(err)
		}
		mustClose(t, d)
	}
	got := labeledFiles(path, "backup")
	if len(got) != backupsKept {
		t.Fatalf("backups are %q, want %d", got, backupsKept)
	}
	newest, err1 := timestampOf(got[0])
	oldest, err2 := timestampOf(got[4])
	if err1 != nil || err2 != nil || newest.Sub(oldest) != 4*26*time.Hour {
		t.Errorf("backups are %q, want the newest, 26 h apart", got)
	}
}

func TestTotalLossFallsBackToBackup(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	d := mustOpen(t, path)
	seed(t, d, 50)
	mustClose(t, d)
	d = mustOpen(t, path) // creates the backup
	seed(t, d, 60)
	mustClose(t, d)
	for name, b := range map[string][]byte{"empty": nil, "garbage": []byte(strings.Repeat("garbage", 5000))} {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		d = mustOpen(t, path)
		snap, err := d.Load(t.Context())
		reported := len(snap.Bad) > 0 && strings.Contains(snap.Bad[0].Reason, "at revision 1;")
		restored := len(snap.Records) == 50 && snap.Rev > 2
		if err != nil || !restored || !reported {
			t.Errorf("%s: %d records at %d, bad %v (%v)", name, len(snap.Records), snap.Rev, snap.Bad, err)
		}
		mustClose(t, d)
	}
}

func TestFullDatabase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	d := mustOpen(t, path)
	l := seed(t, d, 10)
	mustExec(t, d, "PRAGMA max_page_count = 30")
	big := []store.Change{{
		Kind: "k",
		Key:  "small",
		Data: []byte(`1`),
	}, {Kind: "k", Key: "big", Data: []byte(`"` + strings.Repeat("x", 1<<20) + `"`)}}
	checkFull(t, d, l, big, func() { mustExec(t, d, "PRAGMA max_page_count = 1000000") })
}

// checkFull checks that a write fails with ErrFull, and that the same write succeeds after free is called.
func checkFull(t *testing.T, d *DB, l store.Lease, cs []store.Change, free func()) {
	t.Helper()
	for range 3 {
		if _, err := d.Apply(t.Context(), l, 1, cs); !errors.Is(err, store.ErrFull) {
			t.Fatalf("apply without space: %v, want ErrFull", err)
		}
		if snap, err := d.Load(t.Context()); err != nil || !hasCounts(snap, 1, 10, 0) {
			t.Fatalf("content without space: %d records at %d, bad %v (%v)", len(snap.Records), snap.Rev, snap.Bad, err)
		}
	}
	free()
	if _, err := d.Apply(t.Context(), l, 1, cs); err != nil {
		t.Fatalf("apply after freeing space: %v", err)
	}
	mustClose(t, d)
	d = mustOpen(t, d.path)
	snap, err := d.Load(t.Context())
	stored := snap.Rev == 2 && len(snap.Records) == 12
	if err != nil || !stored || len(d.Repairs()) > 0 {
		t.Errorf("final content: %d records at %d (%v), %q", len(snap.Records), snap.Rev, err, d.Repairs())
	}
}

func TestFullFileSystem(t *testing.T) {
	tools.Need(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=2m"); err != nil {
		t.Skipf("cannot mount a size-limited file system: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	d := mustOpen(t, filepath.Join(dir, "holdfast.db"))
	l := seed(t, d, 10)
	ballast := filepath.Join(dir, "ballast")
	if err := os.WriteFile(ballast, make([]byte, 1600<<10), 0o600); err != nil {
		t.Fatal(err)
	}
	cs := []store.Change{{
		Kind: "k",
		Key:  "small",
		Data: []byte(`1`),
	}, {Kind: "k", Key: "big", Data: []byte(`"` + strings.Repeat("x", 500<<10) + `"`)}}
	checkFull(t, d, l, cs, func() {
		if err := os.Remove(ballast); err != nil {
			t.Fatal(err)
		}
	})
}

// TestLoadResolvesUnknownOutcome makes the write-ahead log hit a file size limit, which SQLite reports as an
// I/O error, and checks that the store recovers.
func TestLoadResolvesUnknownOutcome(t *testing.T) {
	if !inSubprocess(t) {
		return
	}
	d := mustOpen(t, filepath.Join(t.TempDir(), "holdfast.db"))
	l := seed(t, d, 2000)
	cs := []store.Change{{
		Kind: "k",
		Key:  "small",
		Data: []byte(`1`),
	}, {Kind: "k", Key: "big", Data: []byte(`"` + strings.Repeat("x", 1<<20) + `"`)}}
	err := withFileLimit(t, fileSize(d.path+"-wal")+100<<10, func() error {
		_, err := d.Apply(t.Context(), l, 1, cs)
		return err
	})
	if !errors.Is(err, store.ErrUnknownOutcome) {
		t.Fatalf("apply with an I/O error: %v, want ErrUnknownOutcome", err)
	}
	if snap, err := d.Load(t.Context()); err != nil || !hasCounts(snap, 1, 2000, 0) {
		t.Fatalf("content after the error: %d records at %d, bad %v (%v)", len(snap.Records), snap.Rev, snap.Bad, err)
	}
	if _, err := d.Apply(t.Context(), l, 1, cs); err != nil {
		t.Errorf("apply after the error: %v", err)
	}
}

// inSubprocess runs the calling test in a subprocess and reports whether this is that subprocess. A file size
// limit applies to the entire process, and "go test" makes the test process write a log file.
func inSubprocess(t *testing.T) bool {
	t.Helper()
	const env = "HOLDFAST_TEST_SQLITE_ALONE"
	if os.Getenv(env) != "" {
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), env+"=1")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

func withFileLimit(t *testing.T, limit int64, f func() error) error {
	t.Helper()
	signal.Ignore(syscall.SIGXFSZ)
	defer signal.Reset(syscall.SIGXFSZ)
	var old unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_FSIZE, &old); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: uint64(limit), Max: old.Max}); err != nil {
		t.Fatal(err)
	}
	err := f()
	if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &old); err != nil {
		t.Fatal(err)
	}
	return err
}

// hasCounts reports whether snap is at the given revision and has the given numbers of records and bad records.
func hasCounts(snap store.Snapshot, rev uint64, records, bad int) bool {
	return snap.Rev == rev && len(snap.Records) == records && len(snap.Bad) == bad
}
