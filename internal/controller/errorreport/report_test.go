package errorreport

import (
	"errors"
	"testing"
	"time"
)

// TestRestartWithinASecond checks that two runs that start in the same second do not overwrite each other's
// reports.
func TestRestartWithinASecond(t *testing.T) {
	dir := t.TempDir()
	at := time.Unix(1_800_000_000, 0)
	seen := map[string]bool{}
	for range 3 {
		b, err := Open(dir, "host", "Controller", "1", func() time.Time { return at })
		if err != nil {
			t.Fatal(err)
		}
		if len(b.reports) != len(seen) {
			t.Fatalf("%d reports were read, want %d", len(b.reports), len(seen))
		}
		id := b.Add("test", "", errors.New("something"), "")
		if seen[id] {
			t.Fatalf("ID %s was used twice", id)
		}
		seen[id] = true
	}
}
