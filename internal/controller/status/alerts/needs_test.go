package alerts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// cluster is three nodes with a pool, and volume web with a good copy on n1 and n2; its
// group asks for two.
func cluster(change func(c *tx)) *model.World {
	c := &tx{model.NewWorld().Begin(model.Env{Now: noon})}
	count := v1.FlexInt(2)
	c.PutGroup(&model.Group{Name: "g", Filter: v1.AutoSelectFilter{PlaceCount: &count}})
	for _, n := range []string{"n1", "n2", "n3"} {
		c.PutNode(&model.Node{Name: n, Type: model.NodeSatellite, Active: "default"})
		c.PutPool(&model.Pool{Node: n, Name: "pool", Kind: v1.ProviderKindLvmThin})
		c.state(n, model.ConnOnline)
		c.fill(n, 40, 10)
	}
	c.PutDefinition(&model.Definition{Name: "web", Group: "g", Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		Volumes: []model.VolumeDefinition{{SizeKiB: 1024, Initialized: true}}})
	c.replica("n1", "UpToDate", nil)
	c.replica("n2", "UpToDate", nil)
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

func (c *tx) state(node string, s model.ConnState) {
	c.SetNodeStatus(&model.NodeStatus{Node: node, State: s, Since: noon, Why: "no route to host"})
}

func (c *tx) fill(node string, data, meta int64) {
	c.SetPoolStatus(&model.PoolStatus{Node: node, Pool: "pool", Known: true, TotalKiB: 100, FreeKiB: 100 - data, MetaPercent: float64(meta)})
}

func (c *tx) replica(node, disk string, more func(r *model.Resource, st *model.ResourceStatus)) {
	made := noon
	r := &model.Resource{Definition: "web", Node: node, Created: &made, Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		DRBD: &model.ReplicaDRBD{}, Volumes: []model.Volume{{Pool: "pool"}}}
	st := &model.ResourceStatus{Definition: "web", Node: node, Progress: model.ProgressReady, Since: noon, DRBD: &link.DRBDReport{},
		Volumes: []model.VolumeStatus{{DiskState: disk}}}
	if more != nil {
		more(r, st)
	}
	c.PutResource(r)
	c.SetResourceStatus(st)
}

// sees has a node report that it is connected with a peer whose disk has a state.
func sees(peer, disk string) func(*model.Resource, *model.ResourceStatus) {
	return func(_ *model.Resource, st *model.ResourceStatus) {
		st.DRBD.Links = []link.DRBDLink{{Peer: peer, State: "Connected", Volumes: []link.DRBDPeerVolume{{Disk: disk}}}}
	}
}

func (c *tx) change(edit func(*model.Definition)) {
	d, _ := c.Definitions.Get("web")
	next := *d
	edit(&next)
	c.PutDefinition(&next)
}

func fails(r *model.Resource, st *model.ResourceStatus) {
	st.Progress, st.Problem = model.ProgressFailed, &v1.ApiCallRc{Message: "It failed on " + r.Node, Cause: "no space"}
}

func TestStatus(t *testing.T) {
	tests := map[string]struct {
		change func(c *tx)
		// tally has the states that volume web counts for.
		tally v1.ResourceCounts
		want  []string
	}{
		"all is well": {func(*tx) {}, v1.ResourceCounts{Healthy: 1}, nil},
		"a node is away": {func(c *tx) { c.state("n2", model.ConnOffline) }, v1.ResourceCounts{Degraded: 1},
			[]string{"warning node: Node n2 is not heard from; 1 volume lacks a copy that can be used. (OFFLINE: no route to host)"}},
		"only a satellite is away": {func(c *tx) {
			c.state("n2", model.ConnOffline)
			c.replica("n1", "UpToDate", sees("n2", "UpToDate"))
		}, v1.ResourceCounts{Healthy: 1}, []string{"warning node: Node n2 is not heard from. (OFFLINE: no route to host)"}},
		"the controller was just started": {func(c *tx) { c.state("n1", model.ConnConnected); c.state("n2", model.ConnConnected) },
			v1.ResourceCounts{Pending: 1}, nil},
		"both satellites are offline": {func(c *tx) {
			c.state("n1", model.ConnOffline)
			c.state("n2",
				model.ConnOffline)
		}, v1.ResourceCounts{Unknown: 1},
			[]string{"warning unknown: It is not known whether the data can be used. (no satellite answers on n1 and " +
				"n2; I/O continues if only the satellite has stopped)",
				"warning node: Node n1 is not heard from. (OFFLINE: no route to host)",
				"warning node: Node n2 is not heard from. (OFFLINE: no route to host)"}},
		"a diskless node reaches no disk": {func(c *tx) {
			c.state("n1", model.ConnOffline)
			c.state("n2", model.ConnOffline)
			c.replica("n3", "Diskless", func(r *model.Resource, st *model.ResourceStatus) {
				r.Diskless = model.Tiebreaker
				st.DRBD.Links = []link.DRBDLink{{Peer: "n1", State: "Connecting"}, {Peer: "n2", State: "Connecting"}}
			})
		}, v1.ResourceCounts{Unreachable: 1},
			[]string{"critical unreachable: No copy of the data can be used. (copies are on n1 and n2, not heard from)",
				"warning node: Node n1 is not heard from; 1 volume lacks a copy that can be used. (OFFLINE: no route to host)",
				"warning node: Node n2 is not heard from; 1 volume lacks a copy that can be used. (OFFLINE: no route to host)"}},
		"a new volume has no data or quorum yet": {func(c *tx) {
			c.change(func(d *model.Definition) { d.Volumes = []model.VolumeDefinition{{SizeKiB: 1024}} })
			for _, n := range []string{"n1", "n2"} {
				c.replica(n, "Inconsistent", func(_ *model.Resource,
					st *model.ResourceStatus) {
					st.DRBD.Suspended = []string{"quorum"}
				})
			}
		}, v1.ResourceCounts{Syncing: 1}, nil},
		"no node has quorum": {func(c *tx) {
			for _, n := range []string{"n1", "n2"} {
				c.replica(n, "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
					st.Volumes[0].DRBD = &link.DRBDVolumeReport{Quorum: new(bool)}
					st.LinkDownOverdue = true
				})
			}
		}, v1.ResourceCounts{Degraded: 1}, []string{"critical suspended: Writes are held on n1 and n2. (DRBD gives as " +
			"reason: quorum)"}},
		"a change fails on all nodes": {func(c *tx) {
			c.replica("n1", "UpToDate", fails)
			c.replica("n2",
				"UpToDate", fails)
		}, v1.ResourceCounts{Degraded: 1},
			[]string{"warning failed: It failed on n1. (no space)", "warning failed: It failed on n2. (no space)"}},
		"a deletion fails": {func(c *tx) {
			c.change(func(d *model.Definition) { d.Deleting = &noon })
			c.replica("n1", "UpToDate", fails)
		}, v1.ResourceCounts{}, []string{"warning failed: It failed on n1. (no space)"}},
		"a snapshot fails": {func(c *tx) {
			c.PutSnapshot(&model.SnapshotDefinition{Definition: "web", Name: "s",
				Nodes: []model.SnapshotNode{{Node: "n1"}}})
			c.SetSnapshotStatus(&model.SnapshotStatus{Definition: "web", Node: "n1", Progress: model.ProgressFailed,
				Problem: &v1.ApiCallRc{Message: "It was not deleted", Cause: "busy"}})
		}, v1.ResourceCounts{Healthy: 1}, []string{"warning failed: It was not deleted. (busy)"}},
		"a pool is degraded": {func(c *tx) {
			c.SetPoolStatus(&model.PoolStatus{Node: "n1", Pool: "pool", Degraded: "Replace the disk."})
		},
			v1.ResourceCounts{Healthy: 1}, []string{"warning pool: Storage pool pool on n1 is degraded. (it works, but " +
				"one of its disks has failed)"}},
		"a file cannot be written": {func(c *tx) {
			c.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline,
				FileProblems: map[string]string{"/etc/x": "not allowed"}})
		}, v1.ResourceCounts{Healthy: 1}, []string{"warning config: Node n1 cannot apply /etc/x. (not allowed)"}},
		"settings name deleted objects": {func(c *tx) {
			c.PutGroup(&model.Group{Name: "old", Filter: v1.AutoSelectFilter{StoragePoolList: []string{"POOL", "ssd"}}})
			c.change(func(d *model.Definition) {
				d.Props = map[string]string{"Schedule/s3/daily/PrefNode": "n9", model.KeyPool: "pool"}
			})
		}, v1.ResourceCounts{Healthy: 1},
			[]string{"warning config: Resource definition web refers to node n9, which does not exist. (it was " +
				"deleted, or not created yet)",
				"warning config: Resource group old refers to storage pool ssd, which does not exist. (it was " +
					"deleted, or not created yet)"}},
		"a copy is brought up to date": {func(c *tx) {
			c.replica("n2", "Inconsistent", func(_ *model.Resource, st *model.ResourceStatus) {
				st.DRBD.Links = []link.DRBDLink{{Peer: "n1", State: "Connected", Volumes: []link.DRBDPeerVolume{{Replication: "SyncTarget"}}}}
			})
		}, v1.ResourceCounts{Syncing: 1}, nil},
		"a copy stays old": {func(c *tx) { c.replica("n2", "Outdated", nil) }, v1.ResourceCounts{Degraded: 1},
			[]string{"warning redundancy: A copy on n2 is not up to date. (nothing brings it up to date now)"}},
		"nodes were cut off from each other": {func(c *tx) {
			c.replica("n1", "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) { st.Apart = map[string]time.Time{"n2": noon} })
		}, v1.ResourceCounts{Degraded: 1},
			[]string{"critical split: n1 and n2 no longer replicate to each other. " +
				"(DRBD is disconnected (StandAlone); this may be a split brain)"}},
		"writes are held": {func(c *tx) {
			inUse := true
			c.replica("n1", "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
				st.DRBD.Suspended, st.InUse = []string{"quorum"}, &inUse
			})
		}, v1.ResourceCounts{Degraded: 1}, []string{"critical suspended: Writes are held on n1. (DRBD gives as reason: quorum)"}},
		"a satellite fails": {func(c *tx) {
			c.replica("n2", "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
				st.Progress, st.Problem = model.ProgressFailed, &v1.ApiCallRc{Message: "The volume could not be made", Cause: "no space"}
			})
		}, v1.ResourceCounts{Degraded: 1}, []string{"warning failed: The volume could not be made. (no space)"}},
		"there are fewer copies than asked for": {func(c *tx) { c.DeleteResource("web", "n2") }, v1.ResourceCounts{Degraded: 1},
			[]string{"warning redundancy: There are fewer copies than resource group g asks for. (it asks for 2)"}},
		"pools fill up": {func(c *tx) { c.fill("n1", 86, 0); c.fill("n2", 50, 96) }, v1.ResourceCounts{Healthy: 1},
			[]string{"critical space: The metadata of storage pool pool on n2 is 96 % full. (a thin pool that is full holds up all writes to it)",
				"warning space: Storage pool pool on n1 is 86 % full. (a thin pool that is full holds up all writes to it)"}},
		"a node does not get empty": {func(c *tx) { c.evacuate("n2") }, v1.ResourceCounts{Healthy: 1},
			[]string{"warning node: Node n2 is being evacuated, and does not get empty. (there is no place for what is left on it, or it is in use there)"}},
		"a node gets empty": {func(c *tx) {
			c.evacuate("n2")
			c.replica("n3", "UpToDate", func(r *model.Resource, _ *model.ResourceStatus) {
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
			got := alerts.Status(cluster(tt.change))
			tt.tally.Total = tt.tally.Healthy + tt.tally.Pending + tt.tally.Syncing + tt.tally.Degraded +
				tt.tally.Unreachable + tt.tally.Unknown
			if d := cmp.Diff(tt.tally, got.Resources); d != "" {
				t.Errorf("tally (-want +got):\n%s", d)
			}
			var lines []string
			for _, n := range got.Alerts {
				lines = append(lines, n.Severity+" "+n.Kind+": "+n.Message+" ("+n.Cause+")")
			}
			if d := cmp.Diff(tt.want, lines); d != "" {
				t.Errorf("needs (-want +got):\n%s", d)
			}
		})
	}
}

// TestOneCause: what many volumes suffer from is one need, which counts them.
func TestOneCause(t *testing.T) {
	w := cluster(func(c *tx) {
		d, _ := c.Definitions.Get("web")
		for _, name := range strings.Fields("a b c") {
			next := *d
			next.Name = name
			c.PutDefinition(&next)
			r, _ := c.Resources.Get("web", "n1")
			replica := *r
			replica.Definition = name
			c.PutResource(&replica)
		}
		c.state("n1", model.ConnOffline)
	})
	got := alerts.Status(w).Alerts
	if len(got) != 2 || got[0].Kind != v1.AlertUnknown || got[0].Count != 3 || got[0].Resource != "" ||
		len(got[0].Resources) != 3 || got[0].Since != noon.UnixMilli() {
		t.Errorf("got %+v", got)
	}
}
