package drbd_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// TestPlanConverges repeatedly changes the desired state, crashes in the middle of plans, and checks that
// planning again always reaches the desired state. The model fails the test on any harmful step.
func TestPlanConverges(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := &drbdlayer.DesiredState{
			Dir:         "/res",
			Tools:       debianTools,
			MayKeepDisk: true,
			Meta:        map[int]drbdlayer.DesiredMetadata{},
			Resource: drbdlayer.Resource{Name: "web", Secret: "s3cr3ts3cr3t", Local: "a",
				Nodes: []drbdlayer.Node{{Name: "a", Uname: "a", Endpoint: endpoint("10.0.0.1", 7000)}}},
		}
		m := &modelNode{
			rt:         rt,
			want:       w,
			files:      map[string][]byte{},
			lower:      map[int]*drbdlayer.BackingDevice{},
			mayReplace: map[int]bool{},
			nextUUID:   0x1000,
		}
		addPeer(w, 1, false)
		addVolume(m, 0)
		for i := range rapid.IntRange(1, 8).Draw(rt, "changes") {
			if i > 0 {
				applyRandomChange(rt, m)
			}
			runWithCrashes(rt, m)
			settle(rt, m)
			if rapid.Bool().Draw(rt, "controller received the report") {
				clearGrants(m)
			}
		}
	})
}

func addPeer(w *drbdlayer.DesiredState, id int, diskless bool) {
	w.Resource.Nodes = append(w.Resource.Nodes, drbdlayer.Node{
		Name:     fmt.Sprint("p", id),
		Uname:    fmt.Sprint("p", id),
		NodeID:   id,
		Diskless: diskless,
		Endpoint: endpoint(fmt.Sprintf("10.0.0.%d", id+1), 7000),
	})
}

// addVolume adds a new volume with an empty backing device and a grant to create its metadata.
func addVolume(m *modelNode, n int) {
	m.want.Resource.Volumes = append(m.want.Resource.Volumes, drbdlayer.Volume{
		Number:      n,
		Minor:       1000 + n,
		BackingPath: fmt.Sprintf("/dev/vg/web_%05d", n),
	})
	addDiskWithGrant(m, n)
}

func addDiskWithGrant(m *modelNode, n int) {
	m.lower[n] = &drbdlayer.BackingDevice{Present: true, SizeKiB: 8192, MetaKnown: true, SignatureKnown: true}
	c := &drbdlayer.CreateGrant{
		Start:  rapid.SampledFrom([]drbd.Start{drbd.StartWinner, drbd.StartSkip, drbd.StartFull}).Draw(m.rt, "start"),
		Day0:   0xD0,
		Random: 0xABCDE0,
	}
	if rapid.Bool().Draw(m.rt, "snapshot") {
		// The device is a copy of a device that was in use, including its metadata.
		m.lower[n].Meta = drbdlayer.Metadata{Found: true, NodeID: 5, MaxPeers: 7, Current: 0x5000, DeviceUUID: 0x5002}
		c.Replace = &drbdlayer.Identity{Current: 0x5000, DeviceUUID: 0x5002}
		m.mayReplace[n] = true
	}
	m.want.Meta[n] = drbdlayer.DesiredMetadata{Create: c}
}

func applyRandomChange(rt *rapid.T, m *modelNode) {
	w := m.want
	me := &w.Resource.Nodes[0]
	switch kind := rapid.SampledFrom([]string{"disk", "add peer", "remove peer", "add volume", "remove volume", "down",
		"reboot", "skip", "grow", "option", "offline grow"}).Draw(rt, "change"); {
	case kind == "down":
		w.Down = !w.Down
		clearGrants(m)
	case w.Down:
	case kind == "disk":
		toggleDisk(m, me)
	case kind == "add peer" && len(w.Resource.Nodes) < 6:
		addPeer(w, len(w.Resource.Nodes), rapid.Bool().Draw(rt, "diskless"))
	case kind == "remove peer" && len(w.Resource.Nodes) > 2:
		last := len(w.Resource.Nodes) - 1
		w.Resource.Nodes = w.Resource.Nodes[:last]
	case kind == "add volume" && len(w.Resource.Volumes) < 3:
		if addVolume(m, len(w.Resource.Volumes)); me.Diskless {
			delete(m.lower, len(w.Resource.Volumes)-1)
		}
	case kind == "remove volume" && len(w.Resource.Volumes) > 1:
		last := len(w.Resource.Volumes) - 1
		w.Resource.Volumes = w.Resource.Volumes[:last]
		delete(w.Meta, last)
	case kind == "reboot":
		m.kernel = nil
	case kind == "skip":
		w.SkipDisk = !w.SkipDisk
	case kind == "grow" && !me.Diskless && !w.SkipDisk:
		advanceGrowStep(m)
	case kind == "offline grow" && !me.Diskless:
		m.kernel, m.lower[0].Meta.NeedsMove = nil, true
	default:
		w.Resource.Options = []drbdlayer.Option{{
			Name:  "quorum",
			Value: rapid.SampledFrom([]string{"off", "majority", "3"}).Draw(rt, "quorum"),
		}}
	}
}

// advanceGrowStep simulates the controller during a resize: it advances to the next step once this node has
// reported the current step.
func advanceGrowStep(m *modelNode) {
	d, l, g := m.kernel.Devices[0], m.lower[0], m.want.Meta[0].Grow
	order := []link.GrowStep{link.GrowMetadata, link.GrowZeroing, link.GrowZeroed, link.GrowUse}
	if g == nil || g.Step == link.GrowUse {
		l.SizeKiB *= 2
		l.Meta.NeedsMove = true
		g = &link.DRBDGrow{Step: order[0], FromKiB: d.SizeKiB, ToKiB: dataAreaKiB(l), IsLeader: true}
	} else {
		next := *g
		next.Step = order[slices.Index(order, g.Step)+1]
		g = &next
	}
	m.want.Meta[0] = drbdlayer.DesiredMetadata{Create: m.want.Meta[0].Create, Grow: g}
}

// clearGrants simulates the controller withdrawing the grants for disks that have been in use.
func clearGrants(m *modelNode) {
	for n, meta := range m.want.Meta {
		if l := m.lower[n]; l == nil || (l.Meta.NodeID == 0 && l.Meta.Found) {
			m.want.Meta[n] = drbdlayer.DesiredMetadata{}
		} else {
			m.want.Meta[n] = drbdlayer.DesiredMetadata{Create: meta.Create}
		}
	}
}

// toggleDisk removes the local disks or adds new ones.
func toggleDisk(m *modelNode, me *drbdlayer.Node) {
	me.Diskless = !me.Diskless
	clearGrants(m)
	if me.Diskless {
		return
	}
	for _, v := range m.want.Resource.Volumes {
		addDiskWithGrant(m, v.Number)
	}
}

// runWithCrashes executes plans partially, as if the satellite crashed.
func runWithCrashes(rt *rapid.T, m *modelNode) {
	for range rapid.IntRange(0, 3).Draw(rt, "crashes") {
		out := plan(rt, m)
		if len(out.Steps) == 0 {
			return
		}
		done := rapid.IntRange(0, len(out.Steps)-1).Draw(rt, "steps before the crash")
		for _, s := range out.Steps[:done] {
			m.run(s, false)
		}
		if rapid.Bool().Draw(rt, "interrupted") {
			m.run(out.Steps[done], true)
		}
		if rapid.Bool().Draw(rt, "power") {
			m.kernel = nil
		}
	}
}

func plan(rt *rapid.T, m *modelNode) drbdlayer.Outcome {
	m.current = m.want
	out, err := drbdlayer.Plan(*m.current, m.observe())
	if err == nil && len(out.KeptDisks) > 0 {
		if len(out.Steps) > 0 {
			rt.Fatalf("the plan keeps disks but also has steps: %+v", out.Steps)
		}
		m.current = withKeptDisks(m.want, out.KeptDisks)
		out, err = drbdlayer.Plan(*m.current, m.observe())
	}
	if err != nil {
		rt.Fatalf("plan: %v", err)
	}
	return out
}

// withKeptDisks returns the desired state for the time during which disks cannot be detached.
func withKeptDisks(w *drbdlayer.DesiredState, volumes []int) *drbdlayer.DesiredState {
	out := *w
	out.KeepingDisks = true
	out.Resource.Nodes = slices.Clone(w.Resource.Nodes)
	out.Resource.Nodes[0].Diskless = false
	out.Resource.Volumes = slices.Clone(w.Resource.Volumes)
	for i, v := range out.Resource.Volumes {
		out.Resource.Volumes[i].OmitLocalDisk = !slices.Contains(volumes, v.Number)
	}
	return &out
}

// settle executes plans until there are no more steps.
func settle(rt *rapid.T, m *modelNode) {
	for range 6 {
		out := plan(rt, m)
		if len(out.Steps) == 0 {
			if len(out.Waiting) > 0 && !m.want.SkipDisk {
				rt.Fatalf("the plan is still waiting: %q", out.Waiting)
			}
			checkSettled(rt, m)
			return
		}
		for _, s := range out.Steps {
			m.run(s, false)
		}
	}
	rt.Fatal("the plan does not converge")
}

func checkSettled(rt *rapid.T, m *modelNode) {
	w := m.want
	if w.Down {
		if m.kernel != nil || len(m.files) != 0 {
			rt.Fatalf("left over: %+v, %d files", m.kernel, len(m.files))
		}
		return
	}
	me := w.Resource.Nodes[0]
	for _, v := range w.Resource.Volumes {
		switch {
		case me.Diskless:
			if !drbdlayer.IsReleased(m.observe(), v.Number) {
				rt.Fatalf("volume %d still has its disk", v.Number)
			}
			delete(m.lower, v.Number)
		case w.SkipDisk:
		case !m.isAttached(v.Number):
			rt.Fatalf("volume %d has no disk", v.Number)
		case isAtGrowStep(w, v.Number, link.GrowUse) &&
			m.kernel.Devices[v.Number].SizeKiB < w.Meta[v.Number].Grow.ToKiB:
			rt.Fatalf("volume %d has not grown", v.Number)
		case isAtGrowStep(w, v.Number, link.GrowZeroing) && m.files[w.ZeroingRecordPath(v.Number)] == nil:
			rt.Fatalf("the new area of volume %d was not zeroed", v.Number)
		}
	}
	if len(m.kernel.Devices) != len(w.Resource.Volumes) {
		rt.Fatalf("volumes in the kernel: %+v", m.kernel.Devices)
	}
	for _, l := range m.kernel.Connections {
		if l.Connection != drbd.Connected {
			rt.Fatalf("not connected: %+v", l)
		}
	}
}

func isAtGrowStep(w *drbdlayer.DesiredState, volume int, step link.GrowStep) bool {
	g := w.Meta[volume].Grow
	return g != nil && g.Step == step
}
