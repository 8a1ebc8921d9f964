package drbd_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// With external metadata, the entire backing device is available for data.
func TestLayerExternalMetadata(t *testing.T) {
	const meta = "/dev/vg/web.meta_00000"
	l := newSimCluster(t, 2, 2, true)
	var outs []layer.Output
	for range 2 {
		outs = nil
		for _, n := range l.nodes {
			n.spec.DRBD.Volumes[0].ExternalMeta = true
			if n.m.DeviceSize(meta) <= 0 {
				n.mustRun("lvcreate", "--yes", "--name", "web.meta_00000", "--virtualsize", "4096k", "--thinpool",
					"pool", "vg")
			}
			for range 3 {
				in := n.input(false)
				d := in.Lower[0]
				d.Parts = map[string]layer.Device{".meta": {Path: meta, SizeKiB: 4096, Present: true}}
				in.Lower[0] = d
				outs = append(outs, n.execute(in))
			}
		}
	}
	if got := diskStates(outs); got != strings.TrimSpace(strings.Repeat("UpToDate ", 6)) {
		t.Errorf("disks: %s", got)
	}
	last := outs[len(outs)-1]
	if len(last.Steps) > 0 || last.Devices[0].SizeKiB < testNetKiB ||
		last.Volumes[0].AllocatedKiB != last.Volumes[0].UsableKiB {
		t.Errorf("%+v", last)
	}
}

// A volume waits for its external metadata device, and nothing is written to its backing device.
func TestLayerWaitsForParts(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	n := l.nodes[0]
	n.spec.DRBD.Volumes[0].ExternalMeta = true
	if _, out, err := n.plan(n.input(false)); err != nil || len(out.Steps) > 0 || len(out.Waiting) == 0 {
		t.Errorf("%+v %v", out, err)
	}
}

// A preview contains all steps even though no device exists yet.
func TestLayerPreview(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	n := l.nodes[1]
	in := n.input(false)
	in.Preview, in.Lower = true, map[int]layer.Device{0: {Planned: true, SizeKiB: 65588}}
	n.m.ForgetCommands()
	_, out, err := n.plan(in)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, s := range out.Steps {
		fmt.Fprintf(&b, "%d %s # %s\n", s.Volume, s.Step, s.Why)
	}
	checkGolden(t, "layer-foresee.txt", []byte(b.String()))
	if d := out.Devices[0]; !d.Planned || d.Present || d.SizeKiB != testNetKiB {
		t.Errorf("%+v", d)
	}
	if got := n.commands(); len(got) > 4 {
		t.Errorf("commands: %q", got)
	}
}

// A host whose name is not among the resource's members does nothing.
func TestLayerRejectsUnknownHost(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	n := l.nodes[0]
	n.spec.DRBD.Nodes[0].Uname = "other"
	if _, _, err := n.plan(n.input(false)); err == nil || !strings.Contains(err.Error(), "not a member") {
		t.Errorf("error: %v", err)
	}
}

// Without stored DRBD settings nothing is started, and the error says how to fix it.
func TestLayerRejectsMissingSettings(t *testing.T) {
	for want, corrupt := range map[string]func(r *link.Resource){
		"no node ID":          func(r *link.Resource) { r.DRBD = nil },
		"stored for volume 0": func(r *link.Resource) { r.DRBD.Volumes = nil },
		"no minor number":     func(r *link.Resource) { r.DRBD.Volumes[0].Minor = -1 },
	} {
		n := newSimCluster(t, 2, 2, true).nodes[0]
		in := n.input(false)
		corrupt(in.Resource)
		_, out, err := n.plan(in)
		if want == "stored for volume 0" {
			_, err = n.layer.LowerKiB(in.Resource, &link.Volume{}, 1<<20)
		}
		f, ok := apierror.As(err)
		explained := ok && strings.Contains(f.Cause, want) && f.Correction != ""
		if !explained || len(out.Steps) > 0 {
			t.Errorf("%s: %v, %d steps", want, err, len(out.Steps))
		}
	}
}

// A replica whose DRBD settings are lost can be deleted. A single volume cannot, because that would take down
// the other volumes too. A foreign file is left untouched.
func TestLayerDeletesReplicaWithMissingSettings(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	node := l.nodes[0]
	downInput := func(entireResource bool) layer.Input {
		in := node.input(true)
		r := node.spec
		r.DRBD, r.Delete = nil, entireResource
		in.Resource, in.Volumes, in.EntireResource = &r, r.Volumes, entireResource
		return in
	}
	singleVolume := downInput(false)
	if _, out, err := node.plan(singleVolume); err == nil || len(out.Steps) > 0 {
		t.Errorf("deleting a single volume: %v, %d steps", err, len(out.Steps))
	}
	node.execute(downInput(true))
	if out := node.execute(downInput(true)); len(out.Steps) > 0 || !out.Released[0] {
		t.Errorf("after the deletion: %+v", out)
	}
	if _, err := node.m.ReadFile(context.Background(), testResourceFile); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the resource file still exists: %v", err)
	}
	if err := node.m.WriteFile(context.Background(), hostio.File{
		Path: testResourceFile,
		Data: []byte("resource web { }"),
	}); err != nil {
		t.Fatal(err)
	}
	if _, out, err := node.plan(downInput(true)); err == nil || len(out.Steps) > 0 {
		t.Errorf("foreign resource file: %v, %d steps", err, len(out.Steps))
	}
}

// After a reboot without its disk, a replica stays down, because its peers would count its vote as if it had
// the data. It comes up when the disk is back, or without the disk if the user sets SkipDisk.
func TestLayerStaysDownWithoutDisk(t *testing.T) {
	for _, skip := range []bool{false, true} {
		l := newSimCluster(t, 2, 2, true)
		l.settle()
		n := l.nodes[0]
		before, err := n.m.ReadFile(context.Background(), testResourceFile)
		if err != nil {
			t.Fatal(err)
		}
		n.m.PowerLoss(0)
		n.restart()
		n.spec.DRBD.SkipDisk = skip
		var out layer.Output
		for range 4 {
			in := n.input(false)
			in.Lower = nil
			out = n.execute(in)
		}
		up := len(n.drbd.ResourceNames()) == 1
		reportsDown := len(out.Waiting) > 0 && strings.Contains(out.Waiting[0], "DRBD stays down")
		unexplained := !skip && !reportsDown
		if up != skip || unexplained || len(out.Steps) > 0 {
			t.Errorf("skip %v: %+v", skip, out)
		}
		if skip && (out.Volumes[0].DiskState != "Diskless" || out.DRBD.Links[0].State != "Connected") {
			t.Errorf("the replica is not running diskless: %+v %+v", out, out.DRBD)
		}
		if after, err := n.m.ReadFile(context.Background(), testResourceFile); err != nil ||
			string(after) != string(before) {
			t.Errorf("the resource file changed: %v\n%s", err, after)
		}
		n.spec.DRBD.SkipDisk = false
		n.mustRun("lvchange", "--activate", "y", "vg/web_00000")
		if got := diskStates(l.settle()); got != "UpToDate UpToDate" {
			t.Errorf("disks: %s", got)
		}
	}
}

// Deleting the only volume of a resource takes the entire resource down.
func TestLayerDropsLastVolume(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	n := l.nodes[0]
	n.spec.Volumes[0].Delete = true
	in := n.input(true)
	if n.execute(in); in.EntireResource {
		t.Fatal("test setup: EntireResource must not be set")
	}
	if out := n.execute(n.input(true)); !out.Released[0] || len(out.Steps) > 0 {
		t.Errorf("%+v", out)
	}
	n.mustRun("lvremove", "--yes", "vg/web_00000")
}

func TestLayerRejectsInvalidInstructions(t *testing.T) {
	for name, change := range map[string]func(r *link.Resource){
		"no DRBD":    func(r *link.Resource) { r.DRBD = nil },
		"start":      func(r *link.Resource) { r.DRBD.Volumes[0].Start = "somehow" },
		"identifier": func(r *link.Resource) { r.DRBD.Volumes[0].Day0 = "no" },
		"address":    func(r *link.Resource) { r.DRBD.Nodes[1].Address = "nowhere" },
		"port":       func(r *link.Resource) { r.DRBD.Nodes[0].Port = 70000 },
		"secret":     func(r *link.Resource) { r.DRBD.Secret = "" },
		"no volumes": func(r *link.Resource) { r.DRBD.Volumes = nil },
	} {
		l := newSimCluster(t, 2, 2, true)
		n := l.nodes[0]
		in := n.input(false)
		change(&n.spec)
		if _, out, err := n.plan(in); err == nil || len(out.Steps) > 0 {
			t.Errorf("%s: %+v", name, out)
		}
	}
}
