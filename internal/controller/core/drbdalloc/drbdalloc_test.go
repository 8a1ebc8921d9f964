package drbdalloc_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// world is a cluster under test.
type world struct {
	w         *model.World
	uuidCount int
}

func (c *world) do(change func(tx *model.Tx) error) error {
	tx := c.w.Begin(model.Env{
		Now:       time.Unix(1, 0),
		NewUUID:   func() string { c.uuidCount++; return fmt.Sprint("u", c.uuidCount) },
		NewSecret: func() string { return "secret" },
	})
	if err := change(tx); err != nil {
		return err
	}
	c.w = tx.Commit(c.w.Rev + 1)
	return nil
}

func newWorld(t interface{ Fatal(...any) }, ctrl map[string]string, node map[string]string) *world {
	c := &world{w: model.NewWorld()}
	err := c.do(func(tx *model.Tx) error {
		tx.SetController(&model.Controller{Props: ctrl})
		for _, n := range []string{"a", "b", "c", "d"} {
			tx.PutNode(&model.Node{Name: n, UUID: n, Type: model.NodeSatellite, Props: node})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *world) define(name string, drbd model.DRBDDefinition) {
	_ = c.do(func(tx *model.Tx) error {
		tx.PutDefinition(&model.Definition{
			Name: name,
			UUID: name,
			DRBD: drbd,
			Volumes: []model.VolumeDefinition{{
				Number:  0,
				SizeKiB: 1 << 20,
				Minor:   -1,
			}, {Number: 1, SizeKiB: 1 << 20, Minor: -1}},
		})
		return nil
	})
}

// place adds a replica and returns it.
func (c *world) place(name, node string, diskless model.DisklessKind, in drbdalloc.Request) (*model.Resource, error) {
	var r *model.Resource
	err := c.do(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get(name)
		r = &model.Resource{Definition: name, Node: node, UUID: tx.NewUUID(), Diskless: diskless,
			Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}}
		if _, err := drbdalloc.PrepareReplica(tx, d, r, in); err != nil {
			return err
		}
		tx.PutResource(r)
		return nil
	})
	return r, err
}

func expectError(t *testing.T, err error, code v1.Code, wantText string) {
	t.Helper()
	f, ok := apierror.As(err)
	matches := ok && f.Code == code && strings.Contains(f.Message+f.Cause, wantText)
	if !matches || f.Correction == "" {
		t.Errorf("error is %v, want code %x with %q in the text and a correction", err, uint64(code), wantText)
	}
}

func TestAllocation(t *testing.T) {
	c := newWorld(t, map[string]string{
		"MinorNrAutoRange": "2000-2003",
		"TcpPortAutoRange": "7000-7002",
	}, map[string]string{"TcpPortsBlocked": "7000"})
	for _, n := range []string{"one", "two", "three"} {
		c.define(n, model.DRBDDefinition{})
	}
	seven := 7
	a, _ := c.place("one", "a", "", drbdalloc.Request{})
	b, _ := c.place("one", "b", "", drbdalloc.Request{NodeID: &seven, Ports: []int{9000}})
	d, _ := c.place("two", "a", "", drbdalloc.Request{})
	e, _ := c.place("two", "c", "", drbdalloc.Request{})
	for _, g := range []struct {
		r    *model.Resource
		id   int
		port int
	}{{a, 1, 7001}, {b, 7, 9000}, {d, 1, 7002}, {e, 2, 7002}} {
		matches := g.r != nil && g.r.DRBD.NodeID == g.id && slices.Equal(g.r.DRBD.Ports, []int{g.port})
		if !matches || g.r.DRBD.PeerSlots != 7 {
			t.Errorf("got %+v, want node id %d, port %d and 7 peer slots", g.r, g.id, g.port)
		}
	}
	for name, minors := range map[string][2]int{"one": {2000, 2001}, "two": {2002, 2003}} {
		got, _ := c.w.Definitions.Get(name)
		if got.DRBD.Secret != "secret" || got.Volumes[0].Minor != minors[0] || got.Volumes[1].Minor != minors[1] {
			t.Errorf("definition %s has %+v, want minors %v and a secret", name, got.Volumes, minors)
		}
	}
	_, err := c.place("two", "b", "", drbdalloc.Request{Ports: []int{9000}})
	expectError(t, err, v1.FailInvalidTCPPort, "drbd_tcp_ports")
	_, err = c.place("one", "c", "", drbdalloc.Request{NodeID: &seven})
	expectError(t, err, v1.FailInvalidNodeID, "drbd_node_id")
	_, err = c.place("three", "b", "", drbdalloc.Request{})
	expectError(t, err, v1.FailPoolExhaustedMinorNumber, "2000-2003")
}

// A replica's port is freed when the replica is removed. Its node ID is freed once no peer keeps metadata for
// it.
func TestNumbersAreReused(t *testing.T) {
	c := newWorld(t, map[string]string{"TcpPortAutoRange": "7000"}, nil)
	c.define("one", model.DRBDDefinition{})
	c.define("two", model.DRBDDefinition{})
	first, _ := c.place("one", "a", "", drbdalloc.Request{})
	_, _ = c.place("one", "b", "", drbdalloc.Request{})
	_, err := c.place("two", "a", "", drbdalloc.Request{})
	expectError(t, err, v1.FailPoolExhaustedTCPPort, "7000")
	_ = c.do(func(tx *model.Tx) error {
		tx.DeleteResource("one", first.Node)
		d, _ := tx.Definitions.Get("one")
		next := *d
		next.DRBD.FormerPeers = []model.FormerPeer{{NodeID: 1, Sequence: 1, HadDisk: true}, {NodeID: 5, Sequence: 1}}
		tx.PutDefinition(&next)
		return nil
	})
	if r, err := c.place("two", "a", "", drbdalloc.Request{}); err != nil || r.DRBD.Ports[0] != 7000 {
		t.Errorf("the port of a removed replica was not reused: %+v, %v", r, err)
	}
	if r, err := c.place("one", "c", "", drbdalloc.Request{}); err != nil || r.DRBD.NodeID != 3 {
		t.Errorf("node ID is %+v (%v), want 3 because the peers have yet to forget 1", r, err)
	}
	one, five := 1, 5
	if _, err := c.place("one", "d", "", drbdalloc.Request{NodeID: &five}); err != nil {
		t.Errorf("the ID of a former diskless replica was not reused: %v", err)
	}
	_, err = c.place("one", "e", "", drbdalloc.Request{NodeID: &one})
	expectError(t, err, v1.FailInvalidNodeID, "yet to forget")
}

// A resource has at most 32 members. The next replica is rejected with an explanation.
func TestMemberLimit(t *testing.T) {
	c := newWorld(t, nil, nil)
	c.define("one", model.DRBDDefinition{PeerSlots: 31})
	for i := range 33 {
		name := fmt.Sprintf("n%d", i)
		_ = c.do(func(tx *model.Tx) error {
			tx.PutNode(&model.Node{Name: name, UUID: name, Type: model.NodeSatellite})
			return nil
		})
		_, err := c.place("one", name, map[bool]model.DisklessKind{true: model.DRBDDiskless}[i%2 == 1],
			drbdalloc.Request{})
		if i < 32 && err != nil {
			t.Fatalf("replica %d: %v", i+1, err)
		}
		if i == 32 {
			expectError(t, err, v1.FailPoolExhaustedNodeID, "32")
		}
	}
}

func TestPeerSlots(t *testing.T) {
	c := newWorld(t, nil, nil)
	c.define("one", model.DRBDDefinition{PeerSlots: 1})
	for _, n := range []string{"a", "b"} {
		if _, err := c.place("one", n, "", drbdalloc.Request{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.place("one", "c", model.DRBDDiskless, drbdalloc.Request{}); err != nil {
		t.Errorf("a diskless replica must not need a slot: %v", err)
	}
	_, err := c.place("one", "d", "", drbdalloc.Request{})
	expectError(t, err, v1.FailInsufficientPeerSlots, "1 peers")
}

// Replicas that are created in one transaction get the same port, regardless of which ports are taken on each
// node.
func TestReplicasSharePort(t *testing.T) {
	c := newWorld(t, nil, nil)
	for i, n := range []string{"a", "b", "b", "c"} {
		c.define(fmt.Sprint("old", i), model.DRBDDefinition{})
		if _, err := c.place(fmt.Sprint("old", i), n, "", drbdalloc.Request{}); err != nil {
			t.Fatal(err)
		}
	}
	c.define("new", model.DRBDDefinition{})
	nodes := []string{"a", "b", "c"}
	for _, n := range nodes {
		if r, err := c.place("new", n, "", drbdalloc.Request{AddedNodes: nodes}); err != nil ||
			r.DRBD.Ports[0] != 7002 {
			t.Errorf("node %s: %+v, %v; want port 7002, the first that is free on all nodes", n, r, err)
		}
	}
}

// Under any sequence of creations and deletions, no two volumes share a minor number and no two replicas on a
// node share a port.
func TestNumbersAreUnique(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		c := newWorld(rt, map[string]string{"MinorNrAutoRange": "1000-1005", "TcpPortAutoRange": "7000-7003"}, nil)
		for i := range rapid.IntRange(1, 25).Draw(rt, "steps") {
			name := fmt.Sprint("d", rapid.IntRange(0, 3).Draw(rt, "definition"))
			node := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(rt, "node")
			_, known := c.w.Definitions.Get(name)
			_, placed := c.w.Resources.Get(name, node)
			switch {
			case !known:
				c.define(name, model.DRBDDefinition{})
			case placed:
				_ = c.do(func(tx *model.Tx) error { tx.DeleteResource(name, node); return nil })
			case i%5 == 4:
				_ = c.do(func(tx *model.Tx) error {
					for _, r := range slices.Collect(tx.Resources.Under(name)) {
						tx.DeleteResource(name, r.Node)
					}
					tx.DeleteDefinition(name)
					return nil
				})
			default:
				_, _ = c.place(name, node, "", drbdalloc.Request{})
			}
			checkUnique(rt, c.w)
		}
	})
}

func checkUnique(t *rapid.T, w *model.World) {
	used := map[string]bool{}
	markUsed := func(kind string, n int) {
		key := fmt.Sprint(kind, n)
		if used[key] {
			t.Fatalf("%s %d is allocated twice", kind, n)
		}
		used[key] = true
	}
	for d := range w.Definitions.All {
		for _, v := range d.Volumes {
			if v.Minor >= 0 {
				markUsed("minor ", v.Minor)
			}
		}
		for r := range w.Resources.Under(d.Name) {
			markUsed("node id of "+d.Name+" ", r.DRBD.NodeID)
			for _, p := range r.DRBD.Ports {
				markUsed("port of "+r.Node+" ", p)
			}
		}
	}
	for n := 1000; n <= 1006; n++ {
		if w.MinorUsed(n) != used[fmt.Sprint("minor ", n)] {
			t.Fatalf("minor %d: the index reports %v", n, w.MinorUsed(n))
		}
	}
	for n := 7000; n <= 7004; n++ {
		if w.PortUsed("A", n) != used[fmt.Sprint("port of a ", n)] {
			t.Fatalf("port %d: the index reports %v", n, w.PortUsed("A", n))
		}
	}
}

// A new volume gets a minor number if the replicas have DRBD, even if the definition itself specifies no
// layers.
func TestMinorOfLaterVolume(t *testing.T) {
	c := newWorld(t, nil, nil)
	c.define("one", model.DRBDDefinition{})
	if _, err := c.place("one", "a", "", drbdalloc.Request{}); err != nil {
		t.Fatal(err)
	}
	d, _ := c.w.Definitions.Get("one")
	withoutStack := *d
	withoutStack.Stack = nil
	vd := model.VolumeDefinition{Number: 9}
	if err := drbdalloc.PrepareVolumeDefinition(c.w, &withoutStack, &vd, nil); err != nil || vd.Minor < 0 ||
		c.w.MinorUsed(vd.Minor) {
		t.Errorf("minor %d, %v", vd.Minor, err)
	}
}
