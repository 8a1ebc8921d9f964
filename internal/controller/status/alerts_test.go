package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// newWorld returns three nodes with one pool each, and the resource web with UpToDate replicas on n1 and n2.
// Its group has a place count of two.
func newWorld(change func(c *tx)) *model.World {
	c := &tx{model.NewWorld().Begin(model.Env{Now: noon})}
	count := v1.FlexInt(2)
	c.PutGroup(&model.Group{Name: "g", Filter: v1.AutoSelectFilter{PlaceCount: &count}})
	for _, n := range []string{"n1", "n2", "n3"} {
		c.PutNode(&model.Node{Name: n, Type: model.NodeSatellite, ActiveInterface: "default"})
		c.PutPool(&model.Pool{Node: n, Name: "pool", Kind: v1.ProviderKindLvmThin})
		c.setNodeState(n, model.ConnOnline)
		c.setPoolUsage(n, 40, 10)
	}
	c.PutDefinition(&model.Definition{
		Name:    "web",
		Group:   "g",
		Stack:   []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		Volumes: []model.VolumeDefinition{{SizeKiB: 1024, Initialized: true}},
	})
	c.putReplica("n1", "UpToDate", nil)
	c.putReplica("n2", "UpToDate", nil)
	change(c)
	return c.Commit(1)
}

type tx struct{ *model.Tx }

func (c *tx) evacuate(node string) {
	n, _ := c.Nodes.Get(node)
	next := *n
	next.Evacuating = true
	c.PutNode(&next)
}

func (c *tx) setNodeState(node string, s model.ConnState) {
	c.SetNodeStatus(&model.NodeStatus{Node: node, State: s, Since: noon, Reason: "no route to host"})
}

func (c *tx) setPoolUsage(node string, data, meta int64) {
	c.SetPoolStatus(&model.PoolStatus{
		Node:        node,
		Pool:        "pool",
		Known:       true,
		TotalKiB:    100,
		FreeKiB:     100 - data,
		MetaPercent: float64(meta),
	})
}

func (c *tx) putReplica(node, disk string, modify func(r *model.Resource, st *model.ResourceStatus)) {
	created := noon
	r := &model.Resource{
		Definition: "web",
		Node:       node,
		Created:    &created,
		Stack:      []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		DRBD:       &model.ReplicaDRBD{},
		Volumes:    []model.Volume{{Pool: "pool"}},
	}
	st := &model.ResourceStatus{
		Definition: "web",
		Node:       node,
		Progress:   model.ProgressReady,
		Since:      noon,
		DRBD:       &link.DRBDReport{},
		Volumes:    []model.VolumeStatus{{DiskState: disk}},
	}
	if modify != nil {
		modify(r, st)
	}
	c.PutResource(r)
	c.SetResourceStatus(st)
}

// seesPeer makes a node report a connection to a peer with the given disk state.
func seesPeer(peer, disk string) func(*model.Resource, *model.ResourceStatus) {
	return func(_ *model.Resource, st *model.ResourceStatus) {
		st.DRBD.Links = []link.DRBDLink{{Peer: peer, State: "Connected", Volumes: []link.DRBDPeerVolume{{Disk: disk}}}}
	}
}

func (c *tx) modifyDefinition(edit func(*model.Definition)) {
	d, _ := c.Definitions.Get("web")
	next := *d
	edit(&next)
	c.PutDefinition(&next)
}

func reportFailure(r *model.Resource, st *model.ResourceStatus) {
	st.Progress, st.Problem = model.ProgressFailed, &v1.ApiCallRc{Message: "It failed on " + r.Node, Cause: "no space"}
}

func TestStatus(t *testing.T) {
	tests := map[string]struct {
		change func(c *tx)
		// counts holds the expected state counts for the resource web.
		counts v1.ResourceCounts
		want   []string
	}{
		"healthy": {func(*tx) {}, v1.ResourceCounts{Healthy: 1}, nil},
		"the replicas are still connecting": {func(c *tx) {
			c.putReplica("n1", "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
				st.DRBD.Links = []link.DRBDLink{{Peer: "n2", State: "Connecting"}}
			})
		}, v1.ResourceCounts{Pending: 1}, nil},
		"a disk has failed": {func(c *tx) { c.putReplica("n2", "Diskless", nil) }, v1.ResourceCounts{Degraded: 1},
			[]string{"warning redundancy: The replica on n2 has no disk. (the disk has failed, or was detached)"}},
		"a node is offline": {func(c *tx) { c.setNodeState("n2", model.ConnOffline) }, v1.ResourceCounts{Degraded: 1},
			[]string{
				"warning node: Node n2 is offline; 1 volume is missing a usable replica. (OFFLINE: no route to host)",
			}},
		"only a satellite is offline": {func(c *tx) {
			c.setNodeState("n2", model.ConnOffline)
			c.putReplica("n1", "UpToDate", seesPeer("n2", "UpToDate"))
		}, v1.ResourceCounts{Healthy: 1}, []string{"warning node: Node n2 is offline. (OFFLINE: no route to host)"}},
		"the controller was just started": {func(c *tx) {
			c.setNodeState("n1", model.ConnConnected)
			c.setNodeState("n2", model.ConnConnected)
		},
			v1.ResourceCounts{Pending: 1}, nil},
		"both satellites are offline": {func(c *tx) {
			c.setNodeState("n1", model.ConnOffline)
			c.setNodeState("n2",
				model.ConnOffline)
		}, v1.ResourceCounts{Unknown: 1},
			[]string{"critical unknown: It is unknown whether the data is usable. " +
				"(the satellite is offline on n1 and n2; I/O continues if only the satellite has stopped)",
				"warning node: Node n1 is offline. (OFFLINE: no route to host)",
				"warning node: Node n2 is offline. (OFFLINE: no route to host)"}},
		"a diskless node reaches no disk": {func(c *tx) {
			c.setNodeState("n1", model.ConnOffline)
			c.setNodeState("n2", model.ConnOffline)
			c.putReplica("n3", "Diskless", func(r *model.Resource, st *model.ResourceStatus) {
				r.Diskless = model.Tiebreaker
				st.DRBD.Links = []link.DRBDLink{{Peer: "n1", State: "Connecting"}, {Peer: "n2", State: "Connecting"}}
			})
		}, v1.ResourceCounts{Unavailable: 1},
			[]string{"critical unreachable: No replica of the data is usable. " +
				"(replicas are on offline nodes: n1 and n2)",
				"warning node: Node n1 is offline; 1 volume is missing a usable replica. (OFFLINE: no route to host)",
				"warning node: Node n2 is offline; 1 volume is missing a usable replica. (OFFLINE: no route to host)"}},
		"a new volume has no data or quorum yet": {func(c *tx) {
			c.modifyDefinition(func(d *model.Definition) { d.Volumes = []model.VolumeDefinition{{SizeKiB: 1024}} })
			for _, n := range []string{"n1", "n2"} {
				c.putReplica(n, "Inconsistent", func(_ *model.Resource,
					st *model.ResourceStatus) {
					st.DRBD.Suspended = []string{"quorum"}
				})
			}
		}, v1.ResourceCounts{Syncing: 1}, nil},
		"no node has quorum": {func(c *tx) {
			for _, n := range []string{"n1", "n2"} {
				c.putReplica(n, "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
					st.Volumes[0].DRBD = &link.DRBDVolumeReport{Quorum: new(bool)}
					st.LinkDownOverdue = true
				})
			}
		}, v1.ResourceCounts{Degraded: 1},
			[]string{"critical suspended: I/O is suspended on n1 and n2. (reason reported by DRBD: quorum)"}},
		"a change fails on all nodes": {func(c *tx) {
			c.putReplica("n1", "UpToDate", reportFailure)
			c.putReplica("n2",
				"UpToDate", reportFailure)
		}, v1.ResourceCounts{Degraded: 1},
			[]string{"warning failed: It failed on n1. (no space)", "warning failed: It failed on n2. (no space)"}},
		"a deletion fails": {func(c *tx) {
			c.modifyDefinition(func(d *model.Definition) { d.Deleting = &noon })
			c.putReplica("n1", "UpToDate", reportFailure)
		}, v1.ResourceCounts{}, []string{"warning failed: It failed on n1. (no space)"}},
		"a snapshot fails": {func(c *tx) {
			c.PutSnapshot(&model.SnapshotDefinition{Definition: "web", Name: "s",
				Nodes: []model.SnapshotNode{{Node: "n1"}}})
			c.SetSnapshotStatus(&model.SnapshotStatus{Definition: "web", Node: "n1", Progress: model.ProgressFailed,
				Problem: &v1.ApiCallRc{Message: "It was not deleted", Cause: "busy"}})
		}, v1.ResourceCounts{Healthy: 1}, []string{"warning failed: It was not deleted. (busy)"}},
		"a pool is degraded": {func(c *tx) {
			c.SetPoolStatus(&model.PoolStatus{Node: "n1", Pool: "pool", DegradedReason: "Replace the disk."})
		},
			v1.ResourceCounts{Healthy: 1},
			[]string{
				"warning pool: Storage pool pool on n1 is degraded. (it still works, but one of its disks has failed)",
			}},
		"a file cannot be written": {func(c *tx) {
			c.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline,
				NodeFiles: model.NodeFiles{FileProblems: map[string]string{"/etc/x": "not allowed"}}})
		}, v1.ResourceCounts{Healthy: 1}, []string{"warning config: Node n1 cannot apply /etc/x. (not allowed)"}},
		"settings refer to deleted objects": {func(c *tx) {
			c.PutGroup(&model.Group{Name: "old", Filter: v1.AutoSelectFilter{StoragePoolList: []string{"POOL", "ssd"}}})
			c.modifyDefinition(func(d *model.Definition) {
				d.Props = map[string]string{"Schedule/s3/daily/PrefNode": "n9", model.KeyPool: "pool"}
			})
		}, v1.ResourceCounts{Healthy: 1},
			[]string{"warning config: Resource definition web refers to node n9, which does not exist. " +
				"(it was deleted or has not been created yet)",
				"warning config: Resource group old refers to storage pool ssd, which does not exist. " +
					"(it was deleted or has not been created yet)"}},
		"a replica is resyncing": {func(c *tx) {
			c.putReplica("n2", "Inconsistent", func(_ *model.Resource, st *model.ResourceStatus) {
				st.DRBD.Links = []link.DRBDLink{{
					Peer:    "n1",
					State:   "Connected",
					Volumes: []link.DRBDPeerVolume{{Replication: "SyncTarget"}},
				}}
			})
		}, v1.ResourceCounts{Syncing: 1}, nil},
		"a replica remains Outdated": {func(c *tx) {
			c.putReplica("n2", "Outdated", nil)
		}, v1.ResourceCounts{Degraded: 1},
			[]string{"warning redundancy: The replica on n2 is not UpToDate. (no resync is running)"}},
		"a connection is StandAlone": {func(c *tx) {
			c.putReplica("n1", "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
				st.StandAloneSince = map[string]time.Time{"n2": noon}
			})
		}, v1.ResourceCounts{Degraded: 1},
			[]string{"critical split: n1 and n2 no longer replicate to each other. " +
				"(DRBD is disconnected (StandAlone); this may be a split brain)"}},
		"I/O is suspended": {func(c *tx) {
			inUse := true
			c.putReplica("n1", "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
				st.DRBD.Suspended, st.InUse = []string{"quorum"}, &inUse
			})
		}, v1.ResourceCounts{Degraded: 1},
			[]string{"critical suspended: I/O is suspended on n1. (reason reported by DRBD: quorum)"}},
		"a satellite fails": {func(c *tx) {
			c.putReplica("n2", "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
				st.Progress, st.Problem = model.ProgressFailed, &v1.ApiCallRc{
					Message: "The volume could not be created",
					Cause:   "no space",
				}
			})
		}, v1.ResourceCounts{Degraded: 1}, []string{"warning failed: The volume could not be created. (no space)"}},
		"fewer replicas than the place count": {func(c *tx) {
			c.DeleteResource("web", "n2")
		}, v1.ResourceCounts{Degraded: 1},
			[]string{
				"warning redundancy: There are fewer replicas than resource group g requires. (its place count is 2)",
			}},
		"pools fill up": {func(c *tx) {
			c.setPoolUsage("n1", 86, 0)
			c.setPoolUsage("n2", 50, 96)
		}, v1.ResourceCounts{Healthy: 1},
			[]string{"critical space: The metadata of storage pool pool on n2 is 96 % full. " +
				"(a full thin pool blocks all writes to it)",
				"warning space: Storage pool pool on n1 is 86 % full. (a full thin pool blocks all writes to it)"}},
		"an evacuation is blocked": {func(c *tx) {
			c.evacuate("n2")
			d, _ := c.Definitions.Get("web")
			next := *d
			next.UnmetNeed = &model.UnmetNeed{Reason: "evacuation", Node: "n2", Cause: "no pool has room"}
			c.PutDefinition(&next)
		}, v1.ResourceCounts{Healthy: 1},
			[]string{"warning node: The evacuation of node n2 is blocked. (resource web: no pool has room)"}},
		"an evacuation makes progress": {func(c *tx) {
			c.evacuate("n2")
			c.putReplica("n3", "UpToDate", func(r *model.Resource, _ *model.ResourceStatus) {
				r.Props = map[string]string{replica.KeyMigrateFrom: "n2"}
			})
		}, v1.ResourceCounts{Healthy: 1}, nil},
		"a volume is being deleted": {func(c *tx) {
			d, _ := c.Definitions.Get("web")
			next, now := *d, noon
			next.Deleting = &now
			c.PutDefinition(&next)
		}, v1.ResourceCounts{}, nil},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got := status.Cluster(newWorld(tt.change))
			tt.counts.Total = tt.counts.Healthy + tt.counts.Pending + tt.counts.Syncing + tt.counts.Degraded +
				tt.counts.Unavailable + tt.counts.Unknown
			if d := cmp.Diff(tt.counts, got.Resources); d != "" {
				t.Errorf("counts (-want +got):\n%s", d)
			}
			var lines []string
			for _, n := range got.Alerts {
				lines = append(lines, n.Severity+" "+n.Kind+": "+n.Message+" ("+n.Cause+")")
			}
			if d := cmp.Diff(tt.want, lines); d != "" {
				t.Errorf("alerts (-want +got):\n%s", d)
			}
		})
	}
}

// A cause that affects many resources raises a single alert, which counts them.
func TestSameCauseIsOneAlert(t *testing.T) {
	w := newWorld(func(c *tx) {
		d, _ := c.Definitions.Get("web")
		for name := range strings.FieldsSeq("a b c") {
			next := *d
			next.Name = name
			c.PutDefinition(&next)
			r, _ := c.Resources.Get("web", "n1")
			replica := *r
			replica.Definition = name
			c.PutResource(&replica)
		}
		c.setNodeState("n1", model.ConnOffline)
	})
	got := status.Cluster(w).Alerts
	if len(got) != 2 {
		t.Fatalf("got %+v, want 2 alerts", got)
	}
	alert := got[0]
	countsAll := alert.Count == 3 && alert.Resource == "" && len(alert.Resources) == 3
	if alert.Kind != v1.AlertUnknown || !countsAll || alert.Since != noon.UnixMilli() {
		t.Errorf("got %+v", got)
	}
}
