package all_test

import (
	"os"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/all"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// folder is the folder of a flow.
func folder(f workflow.Flow) string {
	name := runtime.FuncForPC(reflect.ValueOf(f.Waits).Pointer()).Name()
	return strings.Split(path.Base(name), ".")[0]
}

// TestOneFolderEach: each flow has a folder of its own, and each folder is in the list.
func TestOneFolderEach(t *testing.T) {
	entries, err := os.ReadDir("..")
	if err != nil {
		t.Fatal(err)
	}
	var want, got []string
	for _, e := range entries {
		if e.IsDir() && e.Name() != "all" {
			want = append(want, e.Name())
		}
	}
	for _, f := range all.Flows() {
		got = append(got, folder(f))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the list has %v, the folders are %v", got, want)
	}
}

// situation has the resource "r" with a disk on the nodes a and b, and what a flow has begun.
type situation struct {
	flow string
	// off are nodes whose satellites are away.
	off    []string
	change func(tx *model.Tx, d *model.Definition, a, b *model.Resource)
	// want are words of what is missing, and fix tells whether a user can do something about it.
	want string
	fix  bool
	soon bool
}

func situations() []situation {
	now := time.Unix(1, 0)
	snapshot := func(tx *model.Tx) {
		tx.PutSnapshot(&model.SnapshotDefinition{Definition: "r", Name: "s", UUID: "s", Nodes: []model.SnapshotNode{{Node: "a"}}})
	}
	grow := func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
		d.Volumes[0].Resize = &model.Resize{FromKiB: 1024, Step: link.GrowZeroing}
	}
	return []situation{
		{flow: "joining", want: "the replica waits for node 'b'", fix: true, soon: true, change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
			a.DRBD.Membership.Stage = model.StageOut
		}},
		{flow: "toggling", want: "the disk", fix: true, soon: true, change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
			a.Diskless, a.Toggle = model.DRBDDiskless, model.ToggleAddRequested
		}},
		{flow: "toggling", want: "the disk stays", fix: true, soon: true, change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
			a.Toggle, a.ToggleTo = model.ToggleRemoveRequested, model.DRBDDiskless
		}},
		{flow: "migrating", want: "data moves here", change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
			a.Props = map[string]string{"MigrateFrom": "b"}
		}},
		{flow: "beginning", want: "a new volume", soon: true, change: withNewVolume},
		{flow: "beginning", off: []string{"b"}, want: "a new volume", fix: true, change: withNewVolume},
		{flow: "growing", want: "the size", soon: true, change: grow},
		{flow: "growing", off: []string{"b"}, want: "the size", fix: true, change: grow},
		{flow: "formatting", want: "the file system", soon: true, change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) { a.Volumes[0].Format = true }},
		{flow: "formatting", off: []string{"b"}, want: "the file system", fix: true, change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) { a.Volumes[0].Format = true }},
		{flow: "snapshotting", off: []string{"a"}, want: "the snapshot", fix: true, change: func(tx *model.Tx, _ *model.Definition, _, _ *model.Resource) { snapshot(tx) }},
		{flow: "restoring", want: "the data of snapshot", change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
			a.Volumes[0].From = &model.Origin{Definition: "o", Snapshot: "s"}
		}},
		{flow: "cloning", want: "the data", change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
			d.Clone = &model.Clone{Source: "o", Snapshot: "s", Copying: true}
		}},
		{flow: "rollback", want: "the replicas on node 'c'", fix: true, change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
			d.Rollback = &model.Rollback{Snapshot: "s", Lacking: []model.Resource{{Definition: "r", Node: "c"}}}
		}},
		{flow: "rollback", want: "the end of the former replicas", change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
			d.Deleting, d.Rollback = &now, &model.Rollback{Snapshot: "s", Safety: "t"}
		}},
		{flow: "shipping", want: "its end", fix: true, change: func(tx *model.Tx, _ *model.Definition, _, _ *model.Resource) {
			tx.PutTransfer(&model.Transfer{ID: "1", Kind: model.TransferBackup, Definition: "r", Remote: "s3", Phase: model.TransferQueued})
		}},
		{flow: "handover", want: "the shared volumes", fix: true, soon: true, change: func(tx *model.Tx, _ *model.Definition, a, b *model.Resource) {
			tx.PutPool(&model.Pool{Node: "a", Name: "san", SharedSpace: "array"})
			a.Volumes[0].Pool, a.Inactive, b.Standby = "san", true, "array"
		}},
		{flow: "healing", want: "its data is given up", fix: true, change: func(tx *model.Tx, _ *model.Definition, a, _ *model.Resource) {
			snapshot(tx)
			a.DRBD.Yield = &model.Yield{To: []string{"b"}, Snapshot: "s"}
		}},
	}
}

// withNewVolume gives the resource a volume that the diskless replica on a is not told of yet.
func withNewVolume(_ *model.Tx, d *model.Definition, a, b *model.Resource) {
	d.Volumes = append(d.Volumes, model.VolumeDefinition{Number: 1, SizeKiB: 1024, Minor: 1001})
	a.Diskless = model.DRBDDiskless
	a.Volumes = append(a.Volumes, model.Volume{Number: 1})
	b.Volumes = append(b.Volumes, model.Volume{Number: 1})
}

func (s situation) world() *model.World {
	tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1, 0)})
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	d := &model.Definition{Name: "r", UUID: "r", Stack: stack, Volumes: []model.VolumeDefinition{{Number: 0, SizeKiB: 2048, Minor: 1000, Initialized: true}}}
	var rs []*model.Resource
	for i, n := range []string{"a", "b"} {
		tx.PutNode(&model.Node{Name: n, UUID: n, Type: model.NodeSatellite})
		state := model.ConnOnline
		if slices.Contains(s.off, n) {
			state = model.ConnOffline
		}
		tx.SetNodeStatus(&model.NodeStatus{Node: n, State: state})
		rs = append(rs, &model.Resource{Definition: "r", Node: n, UUID: n, Stack: stack, DRBD: &model.ReplicaDRBD{NodeID: i, Ports: []int{7000}},
			Volumes: []model.Volume{{Number: 0, UUID: n, Created: true}}})
	}
	tx.PutDefinition(d)
	s.change(tx, d, rs[0], rs[1])
	tx.PutDefinition(d)
	for _, r := range rs {
		tx.PutResource(r)
	}
	return tx.World
}

// TestWaysOn: what a flow waits for has a reason, or goes on soon; where a node is away or a user
// has to decide, the text says what to do. Each flow has a situation here.
func TestWaysOn(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range situations() {
		seen[s.flow] = true
		t.Run(s.flow+": "+s.want+" "+strings.Join(s.off, ","), func(t *testing.T) {
			w := s.world()
			d, _ := w.Definitions.Get("r")
			i := slices.IndexFunc(all.Flows(), func(f workflow.Flow) bool { return folder(f) == s.flow })
			if i < 0 {
				t.Fatalf("there is no flow %s", s.flow)
			}
			waits := all.Flows()[i].Waits(w, d)
			if len(waits) != 1 {
				t.Fatalf("it waits for %+v, want one thing", waits)
			}
			got := waits[0]
			if !strings.Contains(got.Missing, s.want) || got.Soon != s.soon || (got.Fix != "") != s.fix {
				t.Errorf("it waits for %+v, want %q, soon %v, a correction %v", got, s.want, s.soon, s.fix)
			}
			if got.Why == "" && !got.Soon {
				t.Errorf("%+v gives no reason", got)
			}
		})
	}
	for _, f := range all.Flows() {
		if !seen[folder(f)] {
			t.Errorf("flow %s has no situation here", folder(f))
		}
	}
}
