package sqlite

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/test/tools"
)

type recordID struct{ kind, key string }

// writeHistory records every version of every record that was written, and the latest versions.
type writeHistory struct {
	versions map[string]bool
	latest   map[recordID]string
	rev      uint64
	// final is the state that the automatic backups and the change log would restore.
	final store.Snapshot
}

func versionOf(r store.Record) string {
	return fmt.Sprintf("%s|%s|%d|%s", r.Kind, r.Key, r.Rev, r.Data)
}

// populate fills a database with small and large rows, and overwrites or deletes some of them. It leaves part
// of the data in the write-ahead log, as a killed process would.
func populate(t *testing.T, path string) writeHistory {
	t.Helper()
	d := mustOpen(t, path)
	l, err := d.Lead(t.Context(), "writer", time.Unix(1, 0), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 1))
	w := writeHistory{versions: map[string]bool{}, latest: map[recordID]string{}}
	for batch := range 40 {
		var cs []store.Change
		for range 25 {
			recID := recordID{[]string{"node", "resource", "volume"}[rng.IntN(3)], fmt.Sprintf("name-%03d",
				rng.IntN(400))}
			ch := store.Change{Kind: recID.kind, Key: recID.key}
			if rng.IntN(5) > 0 {
				ch.Data = fmt.Appendf(nil, `{"batch":%d,"pad":%q}`,
					batch, strings.Repeat("p", rng.IntN(1+rng.IntN(6000))))
			}
			cs = append(cs, ch)
		}
		if w.rev, err = d.Apply(t.Context(), l, w.rev, cs); err != nil {
			t.Fatal(err)
		}
		for _, ch := range cs {
			v := versionOf(store.Record{Kind: ch.Kind, Key: ch.Key, Rev: w.rev, Data: ch.Data})
			w.versions[v] = true
			w.latest[recordID{ch.Kind, ch.Key}] = v
			if ch.Data == nil {
				delete(w.latest, recordID{ch.Kind, ch.Key})
			}
		}
		if batch == 25 {
			if _, err := d.conn.c.ExecContext(t.Context(), "PRAGMA wal_checkpoint(RESTART)"); err != nil {
				t.Fatal(err)
			}
		}
	}
	if w.final, err = d.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	return w
}

// readFiles returns the files that a killed process leaves behind: the database, its write-ahead log and the
// lock file.
func readFiles(t *testing.T, path string) map[string][]byte {
	t.Helper()
	out := map[string][]byte{}
	for _, suffix := range []string{"", "-wal", ".lock"} {
		b, err := os.ReadFile(path + suffix)
		if err != nil {
			t.Fatal(err)
		}
		out[suffix] = b
	}
	return out
}

// corrupt damages one of the files and returns a description of the damage.
func corrupt(rng *rand.Rand, files map[string][]byte) string {
	suffix := []string{"", "", "-wal"}[rng.IntN(3)]
	b := files[suffix]
	offset := rng.IntN(len(b))
	if rng.IntN(4) == 0 {
		offset = rng.IntN(200) // headers
	}
	n := min(len(b)-offset, 1+rng.IntN(1<<rng.IntN(16)))
	switch mode := rng.IntN(6); mode {
	case 0, 1:
		for range 1 + rng.IntN(20) {
			b[min(len(b)-1, offset+rng.IntN(n))] ^= 1 << rng.IntN(8)
		}
		return fmt.Sprintf("bits of %q flipped from %d", suffix, offset)
	case 2:
		clear(b[offset : offset+n])
		return fmt.Sprintf("%d bytes of %q zeroed from %d", n, suffix, offset)
	case 3:
		for i := range b[offset : offset+n] {
			b[offset+i] = byte(rng.Uint32())
		}
		return fmt.Sprintf("garbage of %d bytes in %q from %d", n, suffix, offset)
	case 4:
		p, q := rng.IntN(len(b)/pageSize), rng.IntN(len(b)/pageSize)
		copy(b[p*pageSize:(p+1)*pageSize], bytes.Clone(b[q*pageSize:(q+1)*pageSize]))
		return fmt.Sprintf("page %d of %q written over page %d", q, suffix, p)
	default:
		files[suffix] = b[:offset]
		return fmt.Sprintf("%q truncated at %d", suffix, offset)
	}
}

func writeFiles(t *testing.T, path string, files map[string][]byte) {
	t.Helper()
	for suffix, b := range files {
		if err := os.WriteFile(path+suffix, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDamagedFileAlwaysOpens checks the guarantees after disk corruption: the database opens, returns only
// records that were really written, and reports any loss.
func TestDamagedFileAlwaysOpens(t *testing.T) {
	tools.SkipIfShort(t, "rebuilds many databases, which takes several seconds")
	origin := filepath.Join(t.TempDir(), "holdfast.db")
	w := populate(t, origin)
	intact := readFiles(t, origin)
	for seed := range uint64(120) {
		rng := rand.New(rand.NewPCG(7, seed))
		files := map[string][]byte{}
		for suffix, b := range intact {
			files[suffix] = bytes.Clone(b)
		}
		var damage []string
		for range 1 + rng.IntN(3) {
			if damage = append(damage, corrupt(rng, files)); len(files[""]) < 2*pageSize ||
				len(files["-wal"]) < 2*pageSize {
				break
			}
		}
		path := filepath.Join(t.TempDir(), "holdfast.db")
		writeFiles(t, path, files)
		label := fmt.Sprintf("seed %d: %q", seed, damage)
		if seed%2 == 0 {
			checkRecovery(t, path, label, w, nil)
			continue
		}
		restore := func() (store.Snapshot, error) {
			return store.Snapshot{Rev: w.final.Rev, Records: slices.Clone(w.final.Records)}, nil
		}
		checkRecovery(t, path, label, w, restore)
	}
}

// checkRecovery opens a damaged database twice and returns the number of records that are at their latest
// version.
func checkRecovery(t *testing.T, path, label string, w writeHistory, restore RestoreFunc) int {
	t.Helper()
	var first store.Snapshot
	for try := range 2 {
		d, err := OpenWithRestore(t.Context(), path, discardLogger(), restore)
		if err != nil {
			t.Fatalf("%s: open: %v", label, err)
		}
		snap, err := d.Load(t.Context())
		if err != nil {
			t.Fatalf("%s: load: %v", label, err)
		}
		if try == 1 {
			unchanged := len(snap.Records) == len(first.Records) && snap.Rev == first.Rev &&
				len(snap.Bad) == len(first.Bad)
			if len(d.Repairs()) > 0 || !unchanged {
				t.Errorf("%s: the second open differs: %q", label, d.Repairs())
			}
		}
		first = snap
		if try == 1 {
			checkWritable(t, d, snap.Rev, label)
		}
		mustClose(t, d)
	}
	correct := 0
	for _, r := range first.Records {
		v := versionOf(r)
		if !w.versions[v] {
			t.Errorf("%s: record %s/%s has content that was never written", label, r.Kind, r.Key)
		}
		if w.latest[recordID{r.Kind, r.Key}] == v {
			correct++
		}
	}
	complete := correct == len(w.latest) && len(first.Records) == correct
	if !complete && len(first.Bad) == 0 {
		t.Errorf("%s: only %d of %d records are correct, but no loss is reported", label, correct, len(w.latest))
	}
	// Rows with a bad checksum in an otherwise intact file are quarantined and reported by name instead.
	if rebuilt := len(labeledFiles(path, "damaged")) > 0; restore != nil && rebuilt && !complete {
		t.Errorf("%s: only %d of %d records after the restore", label, correct, len(w.latest))
	}
	if first.Rev < w.rev {
		t.Errorf("%s: revision went back to %d from %d", label, first.Rev, w.rev)
	}
	return correct
}

func checkWritable(t *testing.T, d *DB, rev uint64, label string) {
	t.Helper()
	l, err := d.Lead(t.Context(), "next", time.Unix(1e6, 0), time.Hour)
	if err != nil {
		t.Fatalf("%s: lead: %v", label, err)
	}
	if _, err := d.Apply(t.Context(), l, rev, []store.Change{{Kind: "k", Key: "new", Data: []byte(`1`)}}); err != nil {
		t.Fatalf("%s: apply: %v", label, err)
	}
}

func FuzzCheckWAL(f *testing.F) {
	f.Add(make([]byte, walHeaderBytes+frameHeaderBytes+pageSize))
	f.Fuzz(func(_ *testing.T, b []byte) { checkWAL(b) })
}
