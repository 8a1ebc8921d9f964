package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// cluster is a World with DRBD nodes and one replicated definition. Tests apply changes to it and simulate
// the satellites' reports.
type cluster struct {
	t         rapid.TB
	w         *model.World
	uuidCount int
	now       time.Time
	notes     []v1.ApiCallRc
}

func stack() []v1.LayerType { return []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage} }

func newCluster(t rapid.TB, nodes, placeCount int) *cluster {
	t.Helper()
	c := &cluster{t: t, w: model.NewWorld(), now: time.Unix(1_000_000, 0)}
	c.do(func(tx *model.Tx) error {
		tx.SetController(&model.Controller{Props: map[string]string{"DrbdOptions/AutoEvictAllowEviction": "True"}})
		count := v1.FlexInt(placeCount)
		tx.PutGroup(&model.Group{Name: "g", Filter: v1.AutoSelectFilter{PlaceCount: &count}})
		tx.PutDefinition(&model.Definition{
			Name:    "d",
			UUID:    "d",
			Group:   "g",
			Stack:   stack(),
			Volumes: []model.VolumeDefinition{{Number: 0, SizeKiB: 1024, Minor: 1000}},
		})
		for i := range nodes {
			c.addNode(tx, fmt.Sprintf("n%d", i))
		}
		return nil
	})
	return c
}

func (c *cluster) addNode(tx *model.Tx, name string) {
	tx.PutNode(&model.Node{Name: name, UUID: name, Type: model.NodeSatellite, ActiveInterface: "default",
		Interfaces: []model.NetInterface{{Name: "default", Address: "10.0.0.1"}}})
	tx.PutPool(&model.Pool{Node: name, Name: "pool", Kind: v1.ProviderKindLvmThin})
	tx.PutPool(&model.Pool{Node: name, Name: model.DefaultDisklessPool, Kind: v1.ProviderKindDiskless})
	tx.SetPoolStatus(&model.PoolStatus{Node: name, Pool: "pool", Known: true, FreeKiB: 1 << 30, TotalKiB: 1 << 30})
	setOnline(tx, name, true)
}

func setOnline(tx *model.Tx, name string, online bool) {
	st := &model.NodeStatus{Node: name, State: model.ConnOffline, Since: tx.Now}
	if online {
		st.State = model.ConnOnline
		st.Host = &model.HostInfo{
			Layers:      stack(),
			LayerSet:    map[v1.LayerType]bool{v1.LayerTypeDrbd: true, v1.LayerTypeStorage: true},
			ProviderSet: map[v1.ProviderKind]bool{v1.ProviderKindLvmThin: true},
		}
	}
	tx.SetNodeStatus(st)
}

// do applies a change, runs the rules and checks that they are idempotent.
func (c *cluster) do(change func(tx *model.Tx) error) {
	c.t.Helper()
	if err := c.try(change); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) try(change func(tx *model.Tx) error) error {
	c.t.Helper()
	tx := c.begin()
	if err := change(tx); err != nil {
		return err
	}
	if err := engine.Settle(tx, All()); err != nil {
		c.t.Fatal(err)
	}
	c.notes = tx.Notes()
	c.w = tx.Commit(c.w.Rev + 1)
	c.checkIdempotent()
	return nil
}

// checkIdempotent checks that the rules write nothing when they run again.
func (c *cluster) checkIdempotent() {
	c.t.Helper()
	tx := c.begin()
	for _, st := range slices.Collect(tx.ResourceStatus.All) {
		tx.SetResourceStatus(st)
	}
	if err := engine.Settle(tx, All()); err != nil {
		c.t.Fatal(err)
	}
	changes, _ := tx.Changes()
	for _, change := range changes {
		c.t.Errorf("on a second run, the rules write %s %s: %s", change.Kind, change.Key, change.Data)
	}
}

func (c *cluster) begin() *model.Tx {
	return c.w.Begin(model.Env{
		Now:       c.now,
		NewUUID:   func() string { c.uuidCount++; return fmt.Sprintf("uuid-%d", c.uuidCount) },
		NewSecret: func() string { return "secret" },
	})
}

func (c *cluster) add(node string, kind model.DisklessKind) {
	c.t.Helper()
	if err := c.tryAdd(node, kind); err != nil {
		c.t.Fatal(err)
	}
}

// addDisks adds diskful replicas in one transaction, so that all of them know about each other from the
// start.
func (c *cluster) addDisks(nodes ...string) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		for _, n := range nodes {
			if _, err := replica.Add(tx, replica.Spec{
				Definition: "d",
				Node:       n,
				Stack:      stack(),
				Pool:       "pool",
			}); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *cluster) tryAdd(node string, kind model.DisklessKind) error {
	c.t.Helper()
	return c.try(func(tx *model.Tx) error {
		in := replica.Spec{Definition: "d", Node: node, Stack: stack(), Diskless: kind}
		if kind == model.Diskful {
			in.Pool = "pool"
		}
		_, err := replica.Add(tx, in)
		return err
	})
}

// threeDisks returns a cluster of three diskful nodes without tiebreakers.
func threeDisks(t testing.TB) *cluster {
	t.Helper()
	return disksOn(t, "n0", "n1", "n2")
}

// disksOn returns a cluster in which all of the given nodes are diskful.
func disksOn(t testing.TB, nodes ...string) *cluster {
	t.Helper()
	c := newCluster(t, len(nodes), len(nodes))
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	for _, n := range nodes {
		c.add(n, model.Diskful)
	}
	c.settle()
	return c
}

func (c *cluster) replica(node string) *model.Resource {
	c.t.Helper()
	r, ok := c.w.Resources.Get("d", node)
	if !ok {
		c.t.Fatalf("there is no replica on %s: %s", node, c.summary())
	}
	return r
}

// report simulates a satellite that applies its instruction and reports the result. disk is the state of its
// disk, if it has one.
func (c *cluster) report(node, disk string) {
	c.t.Helper()
	r, ok := c.w.Resources.Get("d", node)
	if !ok {
		return
	}
	if st, ok := c.w.NodeStatus.Get(node); !ok || st.State != model.ConnOnline {
		return
	}
	instruction := desired.Resource(c.w, r)
	no := false
	st := &model.ResourceStatus{
		Definition:  "d",
		Node:        node,
		Fingerprint: instruction.Fingerprint,
		Progress:    model.ProgressReady,
		InUse:       &no,
		DRBD:        &link.DRBDReport{Links: c.linksForNewDisks(node)},
	}
	if instruction.DRBD != nil {
		st.DRBD.Forgotten = instruction.DRBD.Forget
	}
	if old, ok := c.w.ResourceStatus.Get("d", node); ok && old.InUse != nil {
		st.InUse, st.InUseSince = old.InUse, old.InUseSince
	}
	if instruction.Delete {
		st.Progress = model.ProgressDeleted
	}
	if instruction.Delete || instruction.Inactive {
		st.DRBD = nil
	}
	for _, v := range instruction.Volumes {
		vs := model.VolumeStatus{
			Number:    v.Number,
			UsableKiB: v.SizeKiB,
			DiskState: disk,
			DRBD:      &link.DRBDVolumeReport{MetaReady: true},
		}
		if instruction.Inactive {
			vs.DiskState = "Created" // DRBD is down, so this is the state of the backing storage
		}
		if instruction.Diskless {
			vs.DiskState = "Diskless"
			vs.StorageDestroyed = v.Drop
		}
		st.Volumes = append(st.Volumes, vs)
	}
	c.do(func(tx *model.Tx) error { tx.SetResourceStatus(st); return nil })
}

// linksForNewDisks returns the connections of a node while new disks beside a sole disk wait for them.
func (c *cluster) linksForNewDisks(node string) (links []link.DRBDLink) {
	rs := replica.Replicas(c.w, "d")
	if !slices.ContainsFunc(rs, func(r *model.Resource) bool { return replica.IsSecondDiskVote(c.w, r) }) {
		return nil
	}
	for _, peer := range rs {
		if peer.Node != node && c.w.Online(peer.Node) {
			links = append(links, link.DRBDLink{Peer: peer.Node, State: "Connected", Role: "Secondary"})
		}
	}
	return links
}

// settle lets all satellites report until nothing changes anymore.
func (c *cluster) settle() {
	c.t.Helper()
	for range 12 {
		before := c.instructionDigest()
		for r := range c.w.Resources.Under("d") {
			c.report(r.Node, "UpToDate")
		}
		if c.instructionDigest() == before {
			return
		}
	}
	c.t.Fatalf("the cluster does not settle: %s", c.summary())
}

// reportUntilAdding lets the peers of a node report until it may create its requested disk.
func (c *cluster) reportUntilAdding(node string) {
	c.t.Helper()
	for range 12 {
		for r := range c.w.Resources.Under("d") {
			if r.Node != node {
				c.report(r.Node, "UpToDate")
			}
		}
		if c.replica(node).Toggle == model.ToggleAdding {
			return
		}
	}
	c.t.Fatalf("the disk is not being created: %s", c.summary())
}

// instructionDigest returns a summary of the instructions of all satellites.
func (c *cluster) instructionDigest() string {
	out := c.summary()
	for r := range c.w.Resources.Under("d") {
		out += " " + desired.Resource(c.w, r).Fingerprint
	}
	return out
}

func (c *cluster) setInUse(node string, inUse bool) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		st, ok := tx.ResourceStatus.Get("d", node)
		if !ok {
			return fmt.Errorf("no status for %s", node)
		}
		next := *st
		next.InUse, next.InUseSince = &inUse, nil
		if inUse {
			since := c.now
			next.InUseSince = &since
		}
		tx.SetResourceStatus(&next)
		return nil
	})
}

// summary returns a short description of the replicas.
func (c *cluster) summary() string {
	var out []string
	for r := range c.w.Resources.Under("d") {
		kind := "disk"
		switch r.Diskless {
		case model.Tiebreaker:
			kind = "tiebreaker"
		case model.DRBDDiskless:
			kind = "diskless"
		}
		if r.Toggle != model.ToggleNone {
			kind += " " + string(r.Toggle)
		}
		if r.Deleting != nil {
			kind += " deleting"
		}
		if r.Inactive {
			kind += " inactive"
		}
		out = append(out, r.Node+"="+kind)
	}
	slices.Sort(out)
	return strings.Join(out, ", ")
}

func (c *cluster) expect(want string) {
	c.t.Helper()
	if got := c.summary(); got != want {
		c.t.Fatalf("replicas are\n  %s, want\n  %s", got, want)
	}
}

func (c *cluster) prop(key string) string {
	d, _ := c.w.Definitions.Get("d")
	return d.Props[key]
}

func (c *cluster) hasNote(code v1.Code) bool {
	return slices.ContainsFunc(c.notes, func(rc v1.ApiCallRc) bool {
		return rc.RetCode&(v1.MaskBitsType|v1.MaskBitsCode) == code
	})
}

func (c *cluster) setProps(change map[string]string) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		next := *d
		next.Props = map[string]string{}
		maps.Copy(next.Props, d.Props)
		maps.Copy(next.Props, change)
		tx.PutDefinition(&next)
		return nil
	})
}

func (c *cluster) delete(node string) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		r, _ := tx.Resources.Get("d", node)
		next := *r
		at := tx.Now
		next.Deleting = &at
		tx.PutResource(&next)
		return nil
	})
}
