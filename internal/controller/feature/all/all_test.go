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
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// packageDir returns the name of the directory that implements a workflow.
func packageDir(f operation.Workflow) string {
	name := runtime.FuncForPC(reflect.ValueOf(f.Waits).Pointer()).Name()
	return strings.Split(path.Base(name), ".")[0]
}

// Each workflow has its own directory, and each directory is in the list.
func TestEachWorkflowHasOneDirectory(t *testing.T) {
	entries, err := os.ReadDir("..")
	if err != nil {
		t.Fatal(err)
	}
	workflows, err := os.ReadDir("../../workflow")
	if err != nil {
		t.Fatal(err)
	}
	var want, got []string
	for _, e := range append(entries, workflows...) {
		if e.IsDir() && e.Name() != "all" {
			want = append(want, e.Name())
		}
	}
	for _, f := range all.Workflows() {
		got = append(got, packageDir(f))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the list has %v, but the directories are %v", got, want)
	}
}

// scenario is a workflow in progress for the resource "r", which has disks on nodes a and b.
type scenario struct {
	dir string
	// offline lists the nodes whose satellites are offline.
	offline []string
	change  func(tx *model.Tx, d *model.Definition, a, b *model.Resource)
	// wantMissing is a substring of Wait.Missing. wantCorrection is set if the wait should have a correction.
	wantMissing    string
	wantCorrection bool
	wantEndsSoon   bool
}

func scenarios() []scenario {
	now := time.Unix(1, 0)
	putSnapshot := func(tx *model.Tx) {
		tx.PutSnapshot(&model.SnapshotDefinition{
			Definition: "r",
			Name:       "s",
			UUID:       "s",
			Nodes:      []model.SnapshotNode{{Node: "a"}},
		})
	}
	grow := func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
		d.Volumes[0].Resize = &model.Resize{FromKiB: 1024, Step: link.GrowZeroing}
	}
	return []scenario{
		{dir: "scrubbing", wantMissing: "the result of the scrub",
			change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
				d.Scrubs = &model.Scrubs{Running: &model.Scrub{Phase: model.ScrubCompare}}
			}},
		{dir: "nodemaintenance", wantMissing: "the end of the maintenance", wantCorrection: true,
			change: func(tx *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				tx.PutNode(&model.Node{Name: a.Node, Type: model.NodeSatellite, Maintenance: &model.Maintenance{}})
			}},
		{dir: "exporting", wantMissing: "its resource",
			change: func(tx *model.Tx, d *model.Definition, _, _ *model.Resource) {
				tx.PutTarget(&model.Target{Kind: model.TargetNFS, ID: "r", Definition: d.Name, Deleting: &tx.Now})
			}},
		{
			dir:            "joining",
			wantMissing:    "the replica is waiting for node 'b'",
			wantCorrection: true,
			wantEndsSoon:   true,
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.DRBD.Membership.Stage = model.StageExcluded
			},
		},
		{
			dir:            "toggling",
			wantMissing:    "the disk",
			wantCorrection: true,
			wantEndsSoon:   true,
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.Diskless, a.Toggle = model.DRBDDiskless, model.ToggleAddRequested
			},
		},
		{
			dir:            "toggling",
			wantMissing:    "the disk is retained",
			wantCorrection: true,
			wantEndsSoon:   true,
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.Toggle, a.ToggleTo = model.ToggleRemoveRequested, model.DRBDDiskless
			},
		},
		{
			dir:         "redundancy",
			wantMissing: "data is being migrated here",
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.Props = map[string]string{"MigrateFrom": "b"}
			},
		},
		{dir: "initialsync", wantMissing: "a new volume", wantEndsSoon: true, change: withNewVolume},
		{
			dir:            "initialsync",
			offline:        []string{"b"},
			wantMissing:    "a new volume",
			wantCorrection: true,
			change:         withNewVolume,
		},
		{dir: "resizing", wantMissing: "the size", wantEndsSoon: true, change: grow},
		{dir: "resizing", offline: []string{"b"}, wantMissing: "the size", wantCorrection: true, change: grow},
		{
			dir:          "formatting",
			wantMissing:  "the file system",
			wantEndsSoon: true,
			change:       func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) { a.Volumes[0].Format = true },
		},
		{
			dir:            "formatting",
			offline:        []string{"b"},
			wantMissing:    "the file system",
			wantCorrection: true,
			change:         func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) { a.Volumes[0].Format = true },
		},
		{
			dir:            "snapshotting",
			offline:        []string{"a"},
			wantMissing:    "the snapshot",
			wantCorrection: true,
			change:         func(tx *model.Tx, _ *model.Definition, _, _ *model.Resource) { putSnapshot(tx) },
		},
		{
			dir:         "restoring",
			wantMissing: "the data of snapshot",
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.Volumes[0].From = &model.Origin{Definition: "o", Snapshot: "s"}
			},
		},
		{dir: "cloning", wantMissing: "the data", change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
			d.Clone = &model.Clone{Source: "o", Snapshot: "s", Copying: true}
		}},
		{
			dir:            "rollback",
			wantMissing:    "the replicas on node 'c'",
			wantCorrection: true,
			change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
				d.Rollback = &model.Rollback{
					Snapshot:        "s",
					MissingReplicas: []model.Resource{{Definition: "r", Node: "c"}},
				}
			},
		},
		{
			dir:         "rollback",
			wantMissing: "the deletion of the old replicas",
			change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
				d.Deleting, d.Rollback = &now, &model.Rollback{Snapshot: "s", SafetySnapshot: "t"}
			},
		},
		{
			dir:            "backingup",
			wantMissing:    "its completion",
			wantCorrection: true,
			change: func(tx *model.Tx, _ *model.Definition, _, _ *model.Resource) {
				tx.PutTransfer(&model.Transfer{
					ID:         "1",
					Kind:       model.TransferBackup,
					Definition: "r",
					Remote:     "s3",
					Phase:      model.TransferQueued,
				})
			},
		},
		{
			dir:            "handover",
			wantMissing:    "the shared volumes",
			wantCorrection: true,
			wantEndsSoon:   true,
			change: func(tx *model.Tx, _ *model.Definition, a, b *model.Resource) {
				tx.PutPool(&model.Pool{Node: "a", Name: "san", SharedSpace: "array"})
				a.Volumes[0].Pool, a.Inactive, b.BorrowedSharedSpace = "san", true, "array"
			},
		},
		{
			dir:            "repair",
			wantMissing:    "its data will be discarded",
			wantCorrection: true,
			change: func(tx *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				putSnapshot(tx)
				a.DRBD.PendingDiscard = &model.PendingDiscard{Survivors: []string{"b"}, Snapshot: "s"}
			},
		},
	}
}

// withNewVolume adds a volume that is still withheld from the diskless replica on a.
func withNewVolume(_ *model.Tx, d *model.Definition, a, b *model.Resource) {
	d.Volumes = append(d.Volumes, model.VolumeDefinition{Number: 1, SizeKiB: 1024, Minor: 1001})
	a.Diskless = model.DRBDDiskless
	a.Volumes = append(a.Volumes, model.Volume{Number: 1, HotAdd: model.HotAddQueued})
	b.Volumes = append(b.Volumes, model.Volume{Number: 1})
}

func (s scenario) world() *model.World {
	tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1, 0)})
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	d := &model.Definition{
		Name:    "r",
		UUID:    "r",
		Stack:   stack,
		Volumes: []model.VolumeDefinition{{Number: 0, SizeKiB: 2048, Minor: 1000, Initialized: true}},
	}
	var rs []*model.Resource
	for i, n := range []string{"a", "b"} {
		tx.PutNode(&model.Node{Name: n, UUID: n, Type: model.NodeSatellite})
		state := model.ConnOnline
		if slices.Contains(s.offline, n) {
			state = model.ConnOffline
		}
		tx.SetNodeStatus(&model.NodeStatus{Node: n, State: state})
		rs = append(rs, &model.Resource{
			Definition: "r",
			Node:       n,
			UUID:       n,
			Stack:      stack,
			DRBD:       &model.ReplicaDRBD{NodeID: i, Ports: []int{7000}},
			Volumes:    []model.Volume{{Number: 0, UUID: n, Created: true}},
		})
	}
	tx.PutDefinition(d)
	s.change(tx, d, rs[0], rs[1])
	tx.PutDefinition(d)
	for _, r := range rs {
		tx.PutResource(r)
	}
	return tx.World
}

// Every wait either has a reason or ends soon. If a node is offline or a user has to decide, it has a
// correction. Each workflow has at least one scenario.
func TestWaitsAreExplained(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range scenarios() {
		seen[s.dir] = true
		t.Run(s.dir+": "+s.wantMissing+" "+strings.Join(s.offline, ","), func(t *testing.T) {
			w := s.world()
			d, _ := w.Definitions.Get("r")
			i := slices.IndexFunc(all.Workflows(), func(f operation.Workflow) bool { return packageDir(f) == s.dir })
			if i < 0 {
				t.Fatalf("there is no workflow %s", s.dir)
			}
			waits := all.Workflows()[i].Waits(w, d)
			if len(waits) != 1 {
				t.Fatalf("got waits %+v, want exactly one", waits)
			}
			got := waits[0]
			if !strings.Contains(got.Missing, s.wantMissing) || got.EndsSoon != s.wantEndsSoon ||
				(got.Correction != "") != s.wantCorrection {
				t.Errorf("got wait %+v, want %q, soon %v, correction %v",
					got, s.wantMissing, s.wantEndsSoon, s.wantCorrection)
			}
			if got.Reason == "" && !got.EndsSoon {
				t.Errorf("%+v has no reason", got)
			}
		})
	}
	for _, f := range all.Workflows() {
		if !seen[packageDir(f)] {
			t.Errorf("workflow %s has no scenario", packageDir(f))
		}
	}
}
