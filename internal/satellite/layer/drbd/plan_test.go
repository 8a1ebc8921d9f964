package drbd_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// desiredWebResource returns the desired state of the first replica of the resource "web", with the grant to
// create it.
func desiredWebResource() drbdlayer.DesiredState {
	return drbdlayer.DesiredState{
		Resource: threeNodes(),
		Tools:    debianTools,
		Header:   drbdlayer.Header{Program: "holdfast", Version: "1.0"},
		Dir:      "/var/lib/linstor.d",
		Meta: map[int]drbdlayer.DesiredMetadata{
			0: {Create: &drbdlayer.CreateGrant{
				Start:  drbd.StartSkip,
				Day0:   0xABCDEF0123456780,
				Random: 0x1122334455667788,
			}},
		},
	}
}

// observedEmptyDisk returns the observed state before any step has run.
func observedEmptyDisk() drbdlayer.ObservedState {
	return drbdlayer.ObservedState{
		Lower: map[int]drbdlayer.BackingDevice{0: {
			Present:        true,
			SizeKiB:        8192,
			MetaKnown:      true,
			SignatureKnown: true,
		}},
	}
}

// observedRunning returns the observed state of a resource that is in the desired state.
func observedRunning(t testing.TB, w drbdlayer.DesiredState) drbdlayer.ObservedState {
	t.Helper()
	text := renderConfig(t, w.Resource, w.Tools).Text
	state := drbdlayer.State{
		Name:    "web",
		NodeID:  0,
		Role:    "Secondary",
		Devices: map[int]drbdlayer.Device{0: {Minor: 1000, Disk: drbd.DiskUpToDate, SizeKiB: 8000}},
		Connections: map[int]drbdlayer.Link{
			1: {
				Name:       "n2",
				Connection: drbd.Connected,
				Volumes:    map[int]drbdlayer.PeerDevice{0: {Disk: drbd.DiskUpToDate}},
			},
			2: {
				Name:       "n3",
				Connection: drbd.Connected,
				Volumes:    map[int]drbdlayer.PeerDevice{0: {Disk: drbd.DiskDiskless}},
			},
		},
	}
	return drbdlayer.ObservedState{
		File:        text,
		LastApplied: text,
		State:       &state,
		Lower:       map[int]drbdlayer.BackingDevice{0: {Present: true, SizeKiB: 8192}},
	}
}

func formatPlan(out drbdlayer.Outcome) []byte {
	var b strings.Builder
	for _, s := range out.Steps {
		var action string
		switch {
		case s.Cmd != nil:
			action = s.Cmd.String()
		case s.Write != nil:
			action = fmt.Sprintf("write %s mode %o", s.Write.Path, s.Write.Mode)
		default:
			action = "remove " + s.Remove
		}
		mark := ""
		if s.Destructive {
			mark = " DESTRUCTIVE"
		}
		fmt.Fprintf(&b, "%s%s # %s: %s\n", action, mark, s.Effect, s.Why)
	}
	for _, w := range out.Waiting {
		fmt.Fprintf(&b, "waits: %s\n", w)
	}
	for _, w := range out.Warnings {
		fmt.Fprintf(&b, "warns: %s\n", w)
	}
	return []byte(b.String())
}

// setUpGrowth sets up a volume of 8000 KiB on a device that has grown to 16384 KiB.
func setUpGrowth(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState, step link.GrowStep, needsMove bool) {
	w.Meta[0] = drbdlayer.DesiredMetadata{Grow: &link.DRBDGrow{Step: step, IsLeader: true, FromKiB: 8000, ToKiB: 16000}}
	meta := drbdlayer.Metadata{Found: true, MaxPeers: 7, DeviceUUID: 0x77, NeedsMove: needsMove}
	o.Lower[0] = drbdlayer.BackingDevice{Present: true, SizeKiB: 16384, MetaKnown: true, Meta: meta.WithNetKiB(16200)}
}

// planCases modify the desired or the observed state of a healthy resource.
var planCases = map[string]func(*drbdlayer.DesiredState, *drbdlayer.ObservedState){
	"new": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) { *o = observedEmptyDisk() },
	"new-winner": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		*o = observedEmptyDisk()
		w.Meta[0].Create.Start = drbd.StartWinner
	},
	"new-external": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		*o = observedEmptyDisk()
		w.Resource.Volumes[0].MetaPath = "/dev/vg/web.meta_00000"
		w.Meta[0] = drbdlayer.DesiredMetadata{
			Create: &drbdlayer.CreateGrant{Start: drbd.StartFull},
			Layout: drbd.MetaLayout{Peers: 3, ALStripes: 2, ALStripeSizeKiB: 64},
		}
	},
	"restored": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		*o = observedEmptyDisk()
		o.Lower[0] = drbdlayer.BackingDevice{
			Present:   true,
			MetaKnown: true,
			Meta:      drbdlayer.Metadata{Found: true, NodeID: 3, MaxPeers: 7, Current: 0x99, DeviceUUID: 0x77},
		}
		w.Meta[0].Create.Replace = &drbdlayer.Identity{Current: 0x98, DeviceUUID: 0x77}
	},
	"waits-for-storage": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) { *o = drbdlayer.ObservedState{} },
	"restart": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		o.State, o.Lower = nil, withOwnMetadata(o.Lower)
	},
	"option": func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) { w.Resource.Options = nil },
	"lost-storage": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		delete(o.Lower, 0)
		d := o.State.Devices[0]
		d.Disk = drbd.DiskDiskless
		o.State.Devices[0] = d
	},
	"skip-disk":   func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) { w.SkipDisk = true },
	"to-diskless": func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) { w.Resource.Nodes[1].Diskless = true },
	"to-diskless-waits": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		w.Resource.Nodes[1].Diskless = true
		o.State.Connections[1] = drbdlayer.Link{Name: "n2", Connection: "Connecting"}
	},
	"grow": func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) {
		w.Meta[0] = drbdlayer.DesiredMetadata{Grow: &link.DRBDGrow{
			Step:     link.GrowUse,
			IsLeader: true,
			FromKiB:  8000,
			ToKiB:    16000,
		}}
	},
	"grow-metadata": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setUpGrowth(w, o, link.GrowMetadata, true)
	},
	"grow-zeroing": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setUpGrowth(w, o, link.GrowZeroing, false)
	},
	"grow-zeroed": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setUpGrowth(w, o, link.GrowZeroed, false)
		o.ZeroingRecords = map[int][]byte{0: []byte("note")}
	},
	"grow-waits": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		w.Meta[0] = drbdlayer.DesiredMetadata{Grow: &link.DRBDGrow{
			Step:     link.GrowUse,
			IsLeader: true,
			FromKiB:  8000,
			ToKiB:    16000,
		}}
		o.State.Connections[1].Volumes[0] = drbdlayer.PeerDevice{Disk: "Inconsistent"}
	},
	"peer-gone": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		w.Resource.Nodes, w.Forget = w.Resource.Nodes[1:], []int{5, 2}
	},
	"split-brain": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		o.State.Connections[1] = drbdlayer.Link{Name: "n2", Connection: drbd.StandAlone}
		o.State.Suspended.Quorum = true
	},
	"grown-while-down": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		o.State, o.Lower = nil, withOwnMetadata(o.Lower)
		l := o.Lower[0]
		l.Meta.NeedsMove = true
		o.Lower[0] = l
	},
	"down": func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) { w.Down = true },
	"down-already": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		w.Down, *o = true, drbdlayer.ObservedState{}
	},
	"resync-after": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		w.Resource.Disk = []drbdlayer.Option{{Name: "resync-after", Value: "other/0"}}
		o.Others = map[string]drbdlayer.State{"other": {Devices: map[int]drbdlayer.Device{0: {}}}}
	},
	"resync-after-gone": func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) {
		w.Resource.Disk = []drbdlayer.Option{{Name: "resync-after", Value: "other/0"}}
	},
	"settled": func(*drbdlayer.DesiredState, *drbdlayer.ObservedState) {},
}

func TestPlanGolden(t *testing.T) {
	for name, change := range planCases {
		t.Run(name, func(t *testing.T) {
			w := desiredWebResource()
			o := observedRunning(t, w)
			change(&w, &o)
			out, err := drbdlayer.Plan(w, o)
			if err != nil {
				t.Fatal(err)
			}
			text := formatPlan(out)
			if strings.Contains(string(text), w.Resource.Secret) {
				t.Error("the plan contains the secret")
			}
			checkGolden(t, "plan-"+name+".txt", text)
		})
	}
}

// TestPlanReportsConfigApplied checks that ConfigApplied does not depend on what else the node is waiting
// for. Other nodes wait until this node's configuration includes them.
func TestPlanReportsConfigApplied(t *testing.T) {
	cases := map[string]struct {
		change func(*drbdlayer.DesiredState, *drbdlayer.ObservedState)
		want   bool
	}{
		"settled": {func(*drbdlayer.DesiredState, *drbdlayer.ObservedState) {}, true},
		"missing disk": {func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
			o.Lower = map[int]drbdlayer.BackingDevice{}
			d := o.State.Devices[0]
			d.Disk = drbd.DiskDiskless
			o.State.Devices[0] = d
		}, true},
		"peer missing in the kernel": {func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
			delete(o.State.Connections, 1)
		}, false},
		"new option": {func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) {
			w.Resource.Disk = []drbdlayer.Option{{Name: "al-extents", Value: "1237"}}
		}, false},
		"not running": {func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
			o.State, o.Lower = nil, withOwnMetadata(o.Lower)
		}, false},
	}
	for name, tc := range cases {
		w := desiredWebResource()
		o := observedRunning(t, w)
		tc.change(&w, &o)
		out, err := drbdlayer.Plan(w, o)
		if err != nil {
			t.Fatal(err)
		}
		if out.ConfigApplied != tc.want {
			t.Errorf("%s: ConfigApplied = %v; %+v", name, out.ConfigApplied, out)
		}
	}
}

// withOwnMetadata adds metadata that belongs to the replica.
func withOwnMetadata(in map[int]drbdlayer.BackingDevice) map[int]drbdlayer.BackingDevice {
	out := maps.Clone(in)
	for n, l := range out {
		l.MetaKnown, l.Meta = true, drbdlayer.Metadata{
			Found:      true,
			NodeID:     0,
			MaxPeers:   7,
			Current:    0x55,
			DeviceUUID: 0x66,
		}
		out[n] = l
	}
	return out
}

// otherResource returns another resource in the kernel.
func otherResource(change func(*drbdlayer.State)) map[string]drbdlayer.State {
	s := drbdlayer.State{
		Name:        "old",
		Devices:     map[int]drbdlayer.Device{0: {Minor: 7}},
		Connections: map[int]drbdlayer.Link{},
	}
	change(&s)
	return map[string]drbdlayer.State{"old": s}
}

// setNewDisk resets o to a replica that is being created and modifies its backing device.
func setNewDisk(o *drbdlayer.ObservedState, change func(*drbdlayer.BackingDevice)) {
	*o = observedEmptyDisk()
	l := o.Lower[0]
	change(&l)
	o.Lower[0] = l
}

// rejectedPlans lists states that must never produce a step, keyed by a substring of the expected error.
var rejectedPlans = map[string]func(*drbdlayer.DesiredState, *drbdlayer.ObservedState){
	"it is open on the node": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setNewDisk(o, func(l *drbdlayer.BackingDevice) { l.InUse = true })
	},
	"DRBD resource 'old' uses": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		o.Others = otherResource(func(s *drbdlayer.State) {
			s.Devices[0] = drbdlayer.Device{Minor: 7, BackingPath: "/dev/vg/web_00000"}
		})
	},
	"neither starts with": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		o.File = []byte("resource \"web\" {}\n")
	},
	"shared secret does not match": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		o.File, o.LastApplied = nil, nil
	},
	"in the kernel, but": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		w.Down, o.File, o.LastApplied = true, nil, nil
	},
	"runs with node ID 4": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) { o.State.NodeID = 4 },
	"runs with minor": func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) {
		w.Resource.Volumes[0].Minor = 1001
	},
	"resource 'old' uses that minor number": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		o.Others = otherResource(func(s *drbdlayer.State) { s.Devices[3] = drbdlayer.Device{Minor: 1000} })
	},
	"resource 'old' uses it": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		o.Others = otherResource(useSamePort)
	},
	"one of its devices is": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		w.Down, o.State.Role = true, drbd.RolePrimary
	},
	"could not be checked for DRBD metadata": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setNewDisk(o, func(l *drbdlayer.BackingDevice) { l.MetaKnown = false })
	},
	"holds other data: ext4": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setNewDisk(o, func(l *drbdlayer.BackingDevice) { l.Signature = "ext4" })
	},
	"could not be checked for existing data": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setNewDisk(o, func(l *drbdlayer.BackingDevice) { l.SignatureKnown = false })
	},
	"replica is not new": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		*o = observedEmptyDisk()
		w.Meta = nil
	},
	"metadata has disappeared": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		file := o.File
		*o = observedEmptyDisk()
		o.File = file
	},
	"has foreign metadata": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setNewDisk(o, func(l *drbdlayer.BackingDevice) {
			l.Meta = drbdlayer.Metadata{Found: true, NodeID: -1, MaxPeers: 7, Current: 0x10}
		})
	},
	"written with node ID 9": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setNewDisk(o, func(l *drbdlayer.BackingDevice) {
			l.Meta = drbdlayer.Metadata{Found: true, NodeID: 9, MaxPeers: 7}
		})
	},
	"has 0 peer slots": func(_ *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		setNewDisk(o, func(l *drbdlayer.BackingDevice) { l.Meta = drbdlayer.Metadata{Found: true, NodeID: 0} })
	},
	"was requested with the UUIDs": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		*o = observedEmptyDisk()
		w.Meta[0].Create.Day0 = 0
	},
	"requires drbd-utils": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		*o = observedEmptyDisk()
		w.Meta[0] = drbdlayer.DesiredMetadata{Create: w.Meta[0].Create, Layout: drbd.MetaLayout{BitmapBlockKiB: 64}}
	},
	"peer slots were requested": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		*o = observedEmptyDisk()
		w.Meta[0] = drbdlayer.DesiredMetadata{Create: w.Meta[0].Create, Layout: drbd.MetaLayout{Peers: 99}}
	},
	"no volumes": func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) { w.Resource.Volumes = nil },
	"still a member and": func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
		w.Forget = []int{2}
		delete(o.State.Connections, 2)
	},
	"characters other than": func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) {
		w.Resource.Options[0].Value = "a b"
	},
}

func TestPlanRejectsUnsafeStates(t *testing.T) {
	for substr, change := range rejectedPlans {
		t.Run(substr, func(t *testing.T) {
			w := desiredWebResource()
			o := observedRunning(t, w)
			change(&w, &o)
			out, err := drbdlayer.Plan(w, o)
			f, ok := apierror.As(err)
			if !ok || len(out.Steps) != 0 {
				t.Fatalf("got %v and steps\n%s", err, formatPlan(out))
			}
			if !strings.Contains(f.Error(), substr) || strings.Contains(f.Error(), w.Resource.Secret) {
				t.Errorf("unexpected error %q", f.Error())
			}
		})
	}
}

// TestPlanPlaceholderPath checks that a placeholder path for storage that had not been observed yet is not
// taken as evidence of lost metadata.
func TestPlanPlaceholderPath(t *testing.T) {
	w := desiredWebResource()
	o := observedRunning(t, w)
	file := strings.Replace(string(o.File), "/dev/vg/web_00000", "/dev/storage-of/web/0", 1)
	o = observedEmptyDisk()
	o.File = []byte(file)
	if out, err := drbdlayer.Plan(w, o); err != nil || len(out.Steps) == 0 ||
		!strings.Contains(out.Steps[0].String(), "create-md") {
		t.Errorf("%v, steps\n%s", err, formatPlan(out))
	}
	w.Meta = nil
	if out, err := drbdlayer.Plan(w, o); err == nil {
		t.Errorf("got steps without a grant:\n%s", formatPlan(out))
	}
}

func useSamePort(s *drbdlayer.State) {
	s.Connections[1] = drbdlayer.Link{
		Paths: map[drbdlayer.PathKey]bool{{Local: "ipv4:10.0.0.1:7000", Peer: "ipv4:10.0.0.9:7000"}: true},
	}
}

func TestPlanRecognizesResourceBySecret(t *testing.T) {
	w := desiredWebResource()
	o := observedRunning(t, w)
	o.File, o.LastApplied, o.RunningSecret = nil, nil, w.Resource.Secret
	if out, err := drbdlayer.Plan(w, o); err != nil || len(out.Steps) == 0 {
		t.Errorf("%d steps, %v", len(out.Steps), err)
	}
}

// TestPlanTakesOver checks that a file that other software wrote for the same resource is replaced.
func TestPlanTakesOver(t *testing.T) {
	w := desiredWebResource()
	w.Meta = nil
	o := observedRunning(t, w)
	o.LastApplied, o.File = nil, []byte("# by something else\n\nresource \"web\"\n{\n  net {\n shared-secret   \""+
		w.Resource.Secret+"\";\n}\n}\n")
	out, err := drbdlayer.Plan(w, o)
	if err != nil || len(out.Steps) == 0 || out.Steps[0].Write == nil {
		t.Errorf("%s, %v", formatPlan(out), err)
	}
}

func TestFallback(t *testing.T) {
	w := desiredWebResource()
	o := observedRunning(t, w)
	if steps := drbdlayer.PlanFallback(w, o); len(steps) != 0 {
		t.Errorf("got %d steps for a healthy resource, want none", len(steps))
	}
	o.File = slices.Concat(o.File, []byte("# broken"))
	if steps := drbdlayer.PlanFallback(w, o); len(steps) != 1 || string(steps[0].Write.Data) != string(o.LastApplied) {
		t.Errorf("%+v", steps)
	}
}

func TestExplain(t *testing.T) {
	c := hostio.Command("drbdadm", "adjust", "web")
	err := drbdlayer.Explain(c, hostio.Result{
		ExitCode: 1,
		Stderr: []byte("r1: Failure: (161) Minor or volume exists already (delete it first)\n" +
			"Command 'drbdsetup new-peer r1 1 --shared-secret=s3cr3t --protocol=C' terminated with exit code 10\n"),
	})
	f, ok := apierror.As(err)
	explained := ok && strings.Contains(f.Message, "minor number") && f.Correction != ""
	if !explained || strings.Contains(f.Error()+f.Details, "s3cr3t") {
		t.Errorf("%+v", f)
	}
	f, ok = apierror.As(drbdlayer.Explain(c, hostio.Result{ExitCode: 3, Stderr: []byte("odd --shared-secret=s3cr3t")}))
	if !ok || !strings.Contains(f.Cause, "exit code 3") || strings.Contains(f.Error()+f.Details, "s3cr3t") {
		t.Errorf("%+v", f)
	}
}

// TestPlanReal executes the steps that create metadata on a file, and runs the drbdadm steps with --dry-run.
func TestPlanReal(t *testing.T) {
	tools := realTools(t)
	needTool(t, "drbdmeta")
	for _, start := range []drbd.Start{drbd.StartWinner, drbd.StartSkip, drbd.StartFull} {
		dir := t.TempDir()
		w := desiredWebResource()
		w.Dir, w.Tools, w.Meta[0].Create.Start = dir, tools, start
		disk := filepath.Join(dir, "disk")
		w.Resource.Volumes[0].BackingPath = disk
		w.Resource.Volumes[0].Minor, _ = strconv.Atoi(realMinor)
		mustDo(t, os.WriteFile(disk, nil, 0o600), os.Truncate(disk, 8<<20),
			os.Mkdir(filepath.Join(dir, ".backup"), 0o700))
		out, err := drbdlayer.Plan(w, observedEmptyDisk())
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range out.Steps {
			execute(t, s)
		}
		o := observedEmptyDisk()
		l := o.Lower[0]
		l.Meta = dumpMetadata(t, disk)
		o.Lower[0] = l
		o.File, o.LastApplied = read(t, w.Path()), read(t, w.LastAppliedPath())
		out, err = drbdlayer.Plan(w, o)
		if err != nil {
			t.Fatal(err)
		}
		if text := string(formatPlan(out)); strings.Contains(text, "drbdmeta") || !strings.Contains(text, "adjust") {
			t.Errorf("%s: the second plan is\n%s", start, text)
		}
	}
}

func mustDo(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// execute runs a step. drbdadm is run with --dry-run.
func execute(t *testing.T, s provider.Step) {
	t.Helper()
	if s.Write != nil {
		mustDo(t, os.WriteFile(s.Write.Path, s.Write.Data, 0o600))
		return
	}
	argv := s.Cmd.Argv
	if argv[0] == "drbdadm" {
		argv = slices.Insert(slices.Clone(argv), 1, "--dry-run")
	}
	if _, stderr, code := runTool(t, argv...); code != 0 {
		t.Fatalf("%s exited with %d: %s", s.Cmd, code, stderr)
	}
}

// TestPlanRealCommands checks that drbdadm accepts the remaining command lines.
func TestPlanRealCommands(t *testing.T) {
	tools := realTools(t)
	dir := t.TempDir()
	w := desiredWebResource()
	w.Dir, w.Tools = dir, tools
	o := observedRunning(t, w)
	mustDo(t, os.Mkdir(filepath.Join(dir, ".backup"), 0o700), os.WriteFile(w.Path(), o.File, 0o600))
	for _, change := range []func(){
		func() {
			w.Meta[0] = drbdlayer.DesiredMetadata{Grow: &link.DRBDGrow{
				Step:     link.GrowUse,
				IsLeader: true,
				FromKiB:  8000,
				ToKiB:    16000,
			}}
		},
		func() { w.SkipDisk, w.Resource.Options = true, nil },
	} {
		change()
		out, err := drbdlayer.Plan(w, o)
		if err != nil || len(out.Steps) == 0 {
			t.Fatalf("%d steps, %v", len(out.Steps), err)
		}
		for _, s := range out.Steps {
			execute(t, s)
		}
	}
}
