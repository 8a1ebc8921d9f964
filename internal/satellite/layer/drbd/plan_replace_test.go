package drbd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// TestPlanReplacesOnce checks that copied metadata that already matches the grant is not replaced again.
func TestPlanReplacesOnce(t *testing.T) {
	w := desiredWebResource()
	c := w.Meta[0].Create
	c.Replace = &drbdlayer.Identity{Current: c.Day0}
	o := observedEmptyDisk()
	l := o.Lower[0]
	l.Meta = drbdlayer.Metadata{Found: true, NodeID: -1, MaxPeers: 7, Current: c.Day0}
	o.Lower[0] = l
	out, err := drbdlayer.Plan(w, o)
	if err != nil {
		t.Fatal(err)
	}
	if text := string(formatPlan(out)); strings.Contains(text, "create-md") {
		t.Errorf("correct metadata is recreated:\n%s", text)
	}
}

// TestPlanReplacesUnusedMetadata checks that metadata from an earlier grant is replaced only if it was never
// used.
func TestPlanReplacesUnusedMetadata(t *testing.T) {
	for name, c := range map[string]struct {
		meta        drbdlayer.Metadata
		noStaleData bool
		want        bool
	}{
		"never used": {drbdlayer.Metadata{
			Found:    true,
			NodeID:   -1,
			MaxPeers: 7,
			Current:  0x10,
		}, true, true},
		"used by this replica": {drbdlayer.Metadata{
			Found:      true,
			NodeID:     0,
			MaxPeers:   7,
			Current:    0x10,
			DeviceUUID: 1,
		}, true, false},
		"unknown origin": {drbdlayer.Metadata{
			Found:    true,
			NodeID:   -1,
			MaxPeers: 7,
			Current:  0x10,
		}, false, false},
		"used, node ID not recorded": {drbdlayer.Metadata{
			Found:      true,
			NodeID:     -1,
			MaxPeers:   7,
			Current:    0x10,
			DeviceUUID: 1,
		}, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			w, o := desiredWebResource(), observedEmptyDisk()
			l := o.Lower[0]
			l.NoStaleData, l.Meta = c.noStaleData, c.meta
			o.Lower[0] = l
			out, _ := drbdlayer.Plan(w, o)
			if got := strings.Contains(string(formatPlan(out)), "create-md"); got != c.want {
				t.Errorf("recreated: %v\n%s", got, formatPlan(out))
			}
		})
	}
}

// TestReplaceReal checks that metadata recreated by drbdmeta retains nothing of the old metadata.
func TestReplaceReal(t *testing.T) {
	realTools(t)
	needTool(t, "drbdmeta")
	disk := filepath.Join(t.TempDir(), "disk")
	createMetadata(t, disk, 8192, drbd.MetaLayout{})
	dump, _, _ := runTool(t, "drbdmeta", "--force", realMinor, "v09", disk, "internal", "dump-md")
	used := strings.NewReplacer("node-id -1;", "node-id 3;", "current-uuid 0x0000000000000004;",
		"current-uuid 0x1234567812345678;",
		"device-uuid 0x0000000000000000;", "device-uuid 0x1111111122222222;").Replace(dump)
	mustDo(t, os.WriteFile(disk+".dump", []byte(used), 0o600))
	if _, stderr, code := runTool(t, "drbdmeta", "--force", realMinor, "v09", disk, "internal", "restore-md",
		disk+".dump"); code != 0 {
		t.Fatalf("restore-md exited with %d: %s", code, stderr)
	}
	w := desiredWebResource()
	w.Resource.Volumes[0].BackingPath = disk
	w.Resource.Volumes[0].Minor, _ = strconv.Atoi(realMinor)
	o := observedEmptyDisk()
	l := o.Lower[0]
	l.Meta = dumpMetadata(t, disk)
	o.Lower[0] = l
	if l.Meta.NodeID != 3 || l.Meta.DeviceUUID == 0 {
		t.Fatalf("restored metadata %+v", l.Meta)
	}
	id := l.Meta.Identity()
	w.Meta[0].Create.Replace = &id
	out, err := drbdlayer.Plan(w, o)
	if err != nil {
		t.Fatal(err)
	}
	if !out.Steps[0].Destructive {
		t.Error("the step is not marked as destructive")
	}
	for _, s := range out.Steps {
		if s.Cmd != nil && s.Cmd.Argv[0] == "drbdmeta" {
			execute(t, s)
		}
	}
	if md := dumpMetadata(t, disk); md.NodeID != -1 || md.Current != w.Meta[0].Create.Day0 || md.Identity() == id {
		t.Errorf("new metadata %+v", md)
	}
}

// TestPlanReinitialize checks that the leftover metadata of a partially removed disk is recreated exactly
// once, and only under a grant. The metadata of a disk that is already in use is kept.
func TestPlanReinitialize(t *testing.T) {
	w := desiredWebResource()
	w.Meta[0] = drbdlayer.DesiredMetadata{Create: &drbdlayer.CreateGrant{Start: drbd.StartFull, Reinitialize: true}}
	leftover := drbdlayer.Metadata{Found: true, Current: 0xABCDEF0123456780, NodeID: 0, MaxPeers: 7}
	o := observedEmptyDisk()
	setNewDisk(&o, func(l *drbdlayer.BackingDevice) { l.Meta = leftover })
	countCreateMD := func(o drbdlayer.ObservedState) (n int) {
		out, err := drbdlayer.Plan(w, o)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range out.Steps {
			if s.Cmd != nil && slices.Contains(s.Cmd.Argv, "create-md") {
				if n++; !s.Destructive {
					t.Errorf("%s is not marked as destructive", s.Cmd)
				}
			}
		}
		return n
	}
	if n := countCreateMD(o); n != 1 {
		t.Errorf("the metadata of the removed disk is recreated %d times, want once", n)
	}
	setNewDisk(&o, func(l *drbdlayer.BackingDevice) {
		l.Meta = drbdlayer.Metadata{Found: true, Current: drbd.JustCreated, NodeID: -1, MaxPeers: 7}
	})
	if n := countCreateMD(o); n != 0 {
		t.Errorf("fresh metadata is recreated %d times, want 0", n)
	}
	setNewDisk(&o, func(l *drbdlayer.BackingDevice) { l.Meta = leftover })
	o.File = renderConfig(t, w.Resource, w.Tools).Text
	if n := countCreateMD(o); n != 0 {
		t.Errorf("the metadata of a disk in use is recreated %d times, want 0", n)
	}
	o.File = nil
	w.Meta[0].Create.Reinitialize = false
	// On a device that was empty when it was created, the metadata can only be this replica's.
	setNewDisk(&o, func(l *drbdlayer.BackingDevice) { l.Meta, l.NoStaleData = leftover, true })
	if n := countCreateMD(o); n != 0 {
		t.Errorf("the replica's own metadata is recreated %d times, want 0", n)
	}
	setNewDisk(&o, func(l *drbdlayer.BackingDevice) { l.Meta, l.NoStaleData = leftover, false })
	if _, err := drbdlayer.Plan(w, o); err == nil {
		t.Error("stale metadata is used without a grant")
	}
	// Metadata in the middle of the device is left over from a deleted volume with the same minor.
	setNewDisk(&o, func(l *drbdlayer.BackingDevice) { l.Meta, l.Meta.NeedsMove = leftover, true })
	plan, err := drbdlayer.Plan(w, o)
	if _, rest, _ := strings.Cut(fmt.Sprint(plan.Steps), "drbd-minor-1000.lkbd"); !strings.Contains(rest, "create-md") {
		t.Errorf("on reused extents, the size record is not removed before create-md: %v, %v", plan.Steps, err)
	}
	setNewDisk(&o, func(l *drbdlayer.BackingDevice) { l.Meta, l.Meta.NeedsMove, l.Signature = leftover, true, "ext4" })
	if _, err := drbdlayer.Plan(w, o); err == nil {
		t.Error("a device with a file system gets new metadata")
	}
}
