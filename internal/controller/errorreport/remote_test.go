package errorreport

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

func open(t *testing.T, dir string) *Store {
	t.Helper()
	b, err := Open(dir, "ctrl", "Controller", "1", func() time.Time { return time.Unix(1_800_000_000, 0) })
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestAddRemote checks that a satellite's report is stored once, under its node, and is read back correctly
// after a restart even if its message looks like report fields.
func TestAddRemote(t *testing.T) {
	dir := t.TempDir()
	b := open(t, dir)
	e := link.ErrorReport{
		ID:        "6ABCDEF0-12345-000001",
		TimeMS:    1_800_000_123_000,
		Version:   "2",
		Operation: "work",
		Resource:  "web",
		Message:   "It failed.\nNode: other\nModule: Controller",
		Cause:     "disk",
		Details:   "lvcreate …",
	}
	b.AddRemote("n1", e)
	b.AddRemote("n1", e)
	for name, reports := range map[string]*Store{"now": b, "after a restart": open(t, dir)} {
		got := reports.List()
		if len(got) != 1 {
			t.Fatalf("%s: %d reports", name, len(got))
		}
		r := got[0]
		fromSatellite := r.NodeName == "n1" && r.Module == "Satellite" && r.Version == "2"
		identified := r.OriginMethod == "work" && r.ErrorTime == e.TimeMS &&
			r.Filename == "ErrorReport-6ABCDEF0-12345-000001.log"
		hasText := strings.HasPrefix(r.ExceptionMessage, "It failed.") && strings.Contains(r.Text, "lvcreate")
		if !fromSatellite || !identified || !hasText {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

// TestAddRemoteIsBounded checks that a node cannot affect other reports through an ID that is a path, a flood
// of reports or a huge message.
func TestAddRemoteIsBounded(t *testing.T) {
	dir := t.TempDir()
	b := open(t, dir)
	b.Add("call", "", os.ErrInvalid, "")
	for _, id := range []string{"", "../../evil", "6ABCDEF0-12345-000001/../x", "6abcdef0-12345-000001"} {
		b.AddRemote("n1", link.ErrorReport{ID: id, Message: "x"})
	}
	if n := len(b.List()); n != 1 {
		t.Errorf("%d reports with invalid IDs were stored", n-1)
	}
	b.AddRemote("n2", link.ErrorReport{ID: "6ABCDEF0-22222-000000", Message: strings.Repeat("é", maxFieldBytes)})
	for i := range maxReports + 10 {
		b.AddRemote("n1", link.ErrorReport{ID: fmt.Sprintf("6ABCDEF0-11111-%06d", i), Message: "x"})
	}
	count := map[string]int{}
	for _, r := range b.List() {
		count[r.NodeName]++
		if len(r.Text) > 2*maxFieldBytes {
			t.Errorf("%s has %d bytes", r.Filename, len(r.Text))
		}
	}
	if count["n1"] != maxReportsPerNode || count["n2"] != 1 || count["ctrl"] != 1 {
		t.Errorf("reports by node: %v", count)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != maxReportsPerNode+2 {
		t.Errorf("%d files: %v", len(files), err)
	}
}
