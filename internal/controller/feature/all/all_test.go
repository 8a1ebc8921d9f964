package all_test

import (
	"os"
	"path/filepath"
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

func TestEachFeatureIsListed(t *testing.T) {
	list, err := os.ReadFile("all.go")
	directories, globErr := filepath.Glob("../*/*.go")
	if err != nil || globErr != nil || len(directories) == 0 {
		t.Fatal(err, globErr)
	}
	for i, file := range directories {
		directories[i] = filepath.Base(filepath.Dir(file))
	}
	for _, name := range slices.Compact(directories) {
		if name != "all" && !strings.Contains(string(list), name+".Feature(") {
			t.Errorf("add %s.Feature() to the list in all.go", name)
		}
	}
}

// scenario is a workflow in progress for the resource "r", which has disks on nodes a and b.
type scenario struct {
	workflow string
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
		{workflow: "scrub", wantMissing: "the result of the scrub",
			change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
				d.Scrubs = &model.Scrubs{Running: &model.Scrub{Phase: model.ScrubCompare}}
			}},
		{workflow: "switch TLS", wantMissing: "closed the connection",
			change: func(_ *model.Tx, d *model.Definition, a, b *model.Resource) {
				d.DRBD.TLSSwitch = &model.TLSSwitch{A: a.Node, B: b.Node}
			}},
		{workflow: "node maintenance", wantMissing: "the end of the maintenance", wantCorrection: true,
			change: func(tx *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				tx.PutNode(&model.Node{Name: a.Node, Type: model.NodeSatellite, Maintenance: &model.Maintenance{}})
			}},
		{workflow: "serve gateway targets", wantMissing: "its resource",
			change: func(tx *model.Tx, d *model.Definition, _, _ *model.Resource) {
				tx.PutTarget(&model.Target{Kind: model.TargetNFS, ID: "r", Definition: d.Name, Deleting: &tx.Now})
			}},
		{
			workflow:       "join replicas",
			wantMissing:    "the replica is waiting for node 'b'",
			wantCorrection: true,
			wantEndsSoon:   true,
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.DRBD.Membership.Stage = model.StageExcluded
			},
		},
		{
			workflow:       "add and remove disks",
			wantMissing:    "the disk",
			wantCorrection: true,
			wantEndsSoon:   true,
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.Diskless, a.Toggle = model.DRBDDiskless, model.ToggleAddRequested
			},
		},
		{
			workflow:       "add and remove disks",
			wantMissing:    "the disk is retained",
			wantCorrection: true,
			wantEndsSoon:   true,
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.Toggle, a.ToggleTo = model.ToggleRemoveRequested, model.DRBDDiskless
			},
		},
		{
			workflow:    "finish migrations",
			wantMissing: "data is being migrated here",
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.Props = map[string]string{"MigrateFrom": "b"}
			},
		},
		{workflow: "record initial data", wantMissing: "a new volume", wantEndsSoon: true, change: withNewVolume},
		{
			workflow:       "record initial data",
			offline:        []string{"b"},
			wantMissing:    "a new volume",
			wantCorrection: true,
			change:         withNewVolume,
		},
		{workflow: "grow volumes", wantMissing: "the size", wantEndsSoon: true, change: grow},
		{workflow: "grow volumes", offline: []string{"b"}, wantMissing: "the size", wantCorrection: true, change: grow},
		{
			workflow:     "record file systems",
			wantMissing:  "the file system",
			wantEndsSoon: true,
			change:       func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) { a.Volumes[0].Format = true },
		},
		{
			workflow:       "record file systems",
			offline:        []string{"b"},
			wantMissing:    "the file system",
			wantCorrection: true,
			change:         func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) { a.Volumes[0].Format = true },
		},
		{
			workflow:       "record snapshots",
			offline:        []string{"a"},
			wantMissing:    "the snapshot",
			wantCorrection: true,
			change:         func(tx *model.Tx, _ *model.Definition, _, _ *model.Resource) { putSnapshot(tx) },
		},
		{
			workflow:    "restore snapshots",
			wantMissing: "the data of snapshot",
			change: func(_ *model.Tx, _ *model.Definition, a, _ *model.Resource) {
				a.Volumes[0].From = &model.Origin{Definition: "o", Snapshot: "s"}
			},
		},
		{workflow: "finish clones", wantMissing: "the data",
			change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
				d.Clone = &model.Clone{Source: "o", Snapshot: "s", Copying: true}
			}},
		{
			workflow:       "finish rollbacks",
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
			workflow:    "finish rollbacks",
			wantMissing: "the deletion of the old replicas",
			change: func(_ *model.Tx, d *model.Definition, _, _ *model.Resource) {
				d.Deleting, d.Rollback = &now, &model.Rollback{Snapshot: "s", SafetySnapshot: "t"}
			},
		},
		{
			workflow:       "ship backups",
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
			workflow:       "hand over shared volumes",
			wantMissing:    "the shared volumes",
			wantCorrection: true,
			wantEndsSoon:   true,
			change: func(tx *model.Tx, _ *model.Definition, a, b *model.Resource) {
				tx.PutPool(&model.Pool{Node: "a", Name: "san", SharedSpace: "array"})
				a.Volumes[0].Pool, a.Inactive, b.BorrowedSharedSpace = "san", true, "array"
			},
		},
		{
			workflow:       "carry out repair requests",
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
		seen[s.workflow] = true
		t.Run(s.workflow+": "+s.wantMissing+" "+strings.Join(s.offline, ","), func(t *testing.T) {
			w := s.world()
			d, _ := w.Definitions.Get("r")
			i := slices.IndexFunc(all.Workflows(), func(f operation.Workflow) bool { return f.Name == s.workflow })
			if i < 0 {
				t.Fatalf("there is no workflow %s", s.workflow)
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
		if !seen[f.Name] {
			t.Errorf("workflow %s has no scenario", f.Name)
		}
	}
}
