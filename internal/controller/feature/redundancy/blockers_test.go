package redundancy_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// draft changes a copy of the fixture's state, and then asks for a change of the disk on n1.
type draft struct{ *model.Tx }

// admissionCase is a state in which one check decides.
type admissionCase struct {
	// ask returns the cause that blocks the change, or "".
	ask func(d draft, reason string) string
	// cause is part of that cause. If sparesRepair is set, evictions and rebuilds go ahead.
	cause        string
	sparesRepair bool
	arise        func(d draft)
}

func copyCases() []admissionCase {
	return []admissionCase{
		{draft.move, "", false, func(draft) {}},
		{draft.move, "its turn", true, func(d draft) {
			d.definition().Scrubs = &model.Scrubs{Running: &model.Scrub{}}
		}},
		{draft.replace, "no replication layer", false, func(d draft) { d.replica("n1").Stack = nil }},
		{draft.replace, "inactive", false, func(d draft) { d.replica("n1").Inactive = true }},
		{draft.replace, "its data is still being copied from a snapshot", false, func(d draft) {
			d.replica("n1").Volumes[0].From = &model.Origin{Copy: &model.Copy{}}
		}},
		{draft.move, "already being migrated", false, func(d draft) {
			d.replica("n2").Props = map[string]string{model.KeyMigrateFrom: "n1"}
		}},
		{draft.move, "no replica is known", false, func(d draft) { d.setOffline("n1", "n2", "n3") }},
		{draft.move, "maintenance", true, func(d draft) { d.node("n2").Maintenance = &model.Maintenance{} }},
		{draft.move, "replicas differ", true, draft.suspectPeer},
		{draft.move, "'n1' is offline", true, func(d draft) { d.setOffline("n1") }},
		{draft.move, "'n2' is not known", true, func(d draft) { d.setOffline("n2") }},
		{draft.move, "being resized", true, func(d draft) { d.definition().Volumes[0].Resize = &model.Resize{} }},
	}
}

func targetCases() []admissionCase {
	return []admissionCase{
		{draft.move, "was deleted", false, func(d draft) { d.DeletePool("n4", "pool") }},
		{draft.move, "'n4' is offline", false, func(d draft) { d.setOffline("n4") }},
		{draft.move, "n4/pool has a failing disk", false, func(d draft) {
			d.pool("n4").Disks = []v1.DiskHealth{{State: v1.DiskFailing}}
		}},
		{draft.move, "too full", false, func(d draft) { d.pool("n4").FreeKiB = 1 << 20 }},
		{draft.move, "receiving other data", false, draft.startLargeSync},
		{func(d draft, reason string) string { return d.plan(reason, model.Location{Node: "n2", Pool: "pool"}) },
			"has a disk of the resource", false, func(draft) {}},
		{draft.move, "Aux/zone", false, func(d draft) { d.setZones("ABCB", 1) }},
		{draft.move, "no longer survive", true, func(d draft) { d.setZones("ABCB", 2) }},
		{draft.move, "metadata for 2 peers", false, func(d draft) {
			d.replica("n2").DRBD = &model.ReplicaDRBD{NodeID: 1, PeerSlots: 2}
		}},
	}
}

func removalCases() []admissionCase {
	return []admissionCase{
		{draft.drop, "", false, func(draft) {}},
		{draft.drop, "'n1' is offline", false, func(d draft) { d.setOffline("n1") }},
		{draft.drop, "unusable", false, func(d draft) { d.pool("n1").Problem = &v1.ApiCallRc{} }},
		{draft.drop, "'n2' is not known", true, func(d draft) { d.setOffline("n2") }},
		{draft.remove, "inactive", false, func(d draft) { d.replica("n1").Inactive = true }},
		{draft.remove, "in use", false, func(d draft) { d.report("n1").InUse = new(true) }},
		{draft.remove, "replicas differ", true, draft.suspectPeer},
		{draft.remove, "latest data", false, func(d draft) { d.setOffline("n2", "n3") }},
		{draft.remove, "lose quorum", false, draft.disconnectPeers},
		{draft.remove, "too few other replicas", true, func(draft) {}},
		{draft.remove, "scrub is running", true, func(d draft) {
			d.definition().Scrubs = &model.Scrubs{Running: &model.Scrub{}}
		}},
		{draft.remove, "in its zone", true, func(d draft) { d.setZones("ABBB", 2) }},
		{draft.remove, "breaks the tie", false, func(d draft) {
			d.setZones("ABCB", 1)
			d.replica("n1").Diskless = model.Tiebreaker
			d.node("n1").Evacuating = true
		}},
	}
}

// TestEveryCheck runs every reason against every check of the admission. TestAdmission cannot tell the checks apart,
// because the placer and the destruction gate stop most of these changes too.
func TestEveryCheck(t *testing.T) {
	run(t, 4, func(c *fixture) {
		time.Sleep(time.Minute)
		for _, r := range reasons() {
			for _, tc := range slices.Concat(copyCases(), targetCases(), removalCases()) {
				d := draft{c.World().Begin(model.Env{Now: time.Now(), NewUUID: rand.Text})}
				if r.isRepair {
					d.replica("n1").Props = map[string]string{replica.KeySkipDisk: "True"}
				}
				tc.arise(d)
				want := tc.cause
				if r.isRepair && tc.sparesRepair {
					want = ""
				}
				if got := tc.ask(d, r.name); !strings.Contains(got, want) || (want == "" && got != "") {
					c.t.Errorf("%s against %q: got %q, want %q", r.name, tc.cause, got, want)
				}
			}
		}
	})
}

func (d draft) move(reason string) string {
	return d.plan(reason, model.Location{Node: "n4", Pool: "pool"})
}
func (d draft) drop(reason string) string    { return d.plan(reason, model.Location{}) }
func (d draft) replace(reason string) string { return d.need(reason, true) }
func (d draft) remove(reason string) string  { return d.need(reason, false) }

func (d draft) plan(reason string, to model.Location) string {
	d.PutOperation(&model.Operation{ID: "op", Kind: reason, Resources: []string{""}})
	next := *d.definition()
	next.Moves = &model.MovePlan{Operation: "op",
		Moves: []model.Move{{From: model.Location{Node: "n1", Pool: "pool"}, To: to}}}
	d.PutDefinition(&next)
	redundancy.Schedule(d.Tx)
	switch plan := d.definition().Moves; {
	case plan == nil:
		return "the plan was dropped"
	case plan.Phase == model.MoveQueued && plan.Blocked == "":
		return "it waits for its turn"
	default:
		return plan.Blocked
	}
}

func (d draft) need(reason string, adds bool) string {
	out := redundancy.Meet(d.Tx, []redundancy.Need{{Reason: reason, Resource: "data", From: "n1", Adds: adds}})
	if len(out.Log) > 0 {
		return ""
	}
	return d.definition().UnmetNeed.Cause
}

// The following methods replace an object with a copy that the test may change.

func (d draft) definition() *model.Definition {
	old, _ := d.Definitions.Get("data")
	next := *old
	next.Volumes = slices.Clone(old.Volumes)
	d.PutDefinition(&next)
	return &next
}

func (d draft) replica(node string) *model.Resource {
	old, _ := d.Resources.Get("data", node)
	next := *old
	next.Volumes = slices.Clone(old.Volumes)
	d.PutResource(&next)
	return &next
}

func (d draft) report(node string) *model.ResourceStatus {
	old, _ := d.ResourceStatus.Get("data", node)
	next := *old
	next.DRBD = new(*old.DRBD)
	next.DRBD.Links = slices.Clone(old.DRBD.Links)
	d.SetResourceStatus(&next)
	return &next
}

func (d draft) node(name string) *model.Node {
	old, _ := d.Nodes.Get(name)
	next := *old
	d.PutNode(&next)
	return &next
}

func (d draft) pool(node string) *model.PoolStatus {
	old, _ := d.PoolStatus.Get(node, "pool")
	next := *old
	d.SetPoolStatus(&next)
	return &next
}

func (d draft) setOffline(nodes ...string) {
	for _, node := range nodes {
		old, _ := d.NodeStatus.Get(node)
		next := *old
		next.State = model.ConnOffline
		d.SetNodeStatus(&next)
	}
}

func (d draft) setZones(zones string, disksPerZone v1.FlexInt) {
	for i, name := range []string{"n1", "n2", "n3", "n4"} {
		d.node(name).Props = map[string]string{"Aux/zone": zones[i : i+1]}
	}
	old, _ := d.Groups.Get("three")
	next := *old
	next.Filter.XReplicasOnDifferentMap = map[string]v1.FlexInt{"Aux/zone": disksPerZone}
	d.PutGroup(&next)
}

func (d draft) suspectPeer() { d.definition().Scrubs = &model.Scrubs{Unverified: []string{"n2"}} }

// disconnectPeers separates n2 from n3. Beside the vote of a former tiebreaker, n1 could not break their tie.
func (d draft) disconnectPeers() {
	for node, peer := range map[string]string{"n2": "n3", "n3": "n2"} {
		links := d.report(node).DRBD.Links
		for i := range links {
			if links[i].Peer == peer {
				links[i].State = "Connecting"
			}
		}
	}
	d.definition().DRBD.FormerPeers = []model.FormerPeer{{NodeID: 9, Sequence: 1}}
}

// startLargeSync adds an encrypted disk of another resource, which will fill the pool of n4.
func (d draft) startLargeSync() {
	d.PutDefinition(&model.Definition{Name: "large", Volumes: []model.VolumeDefinition{{SizeKiB: 60 << 20}}})
	d.PutResource(&model.Resource{Definition: "large", Node: "n4",
		Stack:   []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage},
		Volumes: []model.Volume{{Pool: "pool", Start: "full"}}})
}
