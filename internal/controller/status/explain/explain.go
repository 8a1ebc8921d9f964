// Package explain says of a resource what is wanted, what is there, what is missing
// and why it is not done yet. It decides nothing: it asks what the rules ask, and so
// cannot tell a story that differs from what they do.
package explain

import (
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/render"
	flows "github.com/holdfast-storage/holdfast/internal/controller/workflow/all"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Resource explains a definition: a row for each replica, and one for each matter of
// the definition as a whole that is not as it should be or that users ask about.
func Resource(w *model.World, d *model.Definition) []v1.Explanation {
	out := []v1.Explanation{}
	for r := range w.Resources.Under(d.Name) {
		out = append(out, Replica(w, d, r))
	}
	out = append(out, count(w, d)...)
	for _, f := range flows.Waits(w, d) {
		if f.Object != "" {
			out = append(out, v1.Explanation{Object: f.Object, Desired: f.Wanted, Observed: f.Have, Missing: f.Missing, Reason: f.Why, Correction: f.Fix})
		}
	}
	out = append(out, deletion(w, d)...)
	if replica.Replicated(d) && d.Deleting == nil && len(out) > 0 {
		out = append(out, quorum(w, d)...)
		out = append(out, balance(w, d)...)
		out = append(out, verify(w, d)...)
		out = append(out, blockSizes(d)...)
	}
	return out
}

// Replica explains one replica.
func Replica(w *model.World, d *model.Definition, r *model.Resource) v1.Explanation {
	e := v1.Explanation{Object: describe.ResourceName(d.Name, r.Node), Desired: Wanted(r), Missing: render.Pending(w, r)}
	if st, ok := w.ResourceStatus.Get(d.Name, r.Node); ok {
		e.Observed = have(w, r, st)
		if st.Problem != nil {
			e.Reason, e.Correction = st.Problem.Cause, st.Problem.Correction
		}
	}
	for _, more := range []func(*model.World, *model.Definition, *model.Resource) (string, string, string){leaving, changing, skipping, keptApart, gettingDisk, givingUp, warned} {
		if missing, why, fix := more(w, d, r); missing != "" {
			e.Missing = join(e.Missing, missing)
			e.Reason = join(e.Reason, why)
			e.Correction = join(e.Correction, fix)
		}
	}
	return e
}

func join(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	if strings.HasSuffix(a, ".") {
		return a + " " + b
	}
	return a + "; " + b
}

// Wanted says what a replica is meant to be.
func Wanted(r *model.Resource) string {
	switch {
	case r.Deleting != nil:
		return "to be removed"
	case r.Inactive:
		return "inactive"
	case replica.Adding(r):
		return "diskful, is diskless"
	case replica.Removing(r):
		return "diskless, is diskful"
	case r.Diskless == model.Tiebreaker:
		return "tiebreaker"
	case r.Diskless != model.Diskful:
		return "diskless"
	}
	return "diskful"
}

// have is the progress with the states of the disks, where DRBD tells them.
func have(w *model.World, r *model.Resource, st *model.ResourceStatus) string {
	out := string(st.Progress)
	if !w.Online(r.Node) || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return out
	}
	var disks []string
	for _, v := range st.Volumes {
		if v.DiskState != "" && !slices.Contains(disks, v.DiskState) {
			disks = append(disks, v.DiskState)
		}
	}
	if len(disks) > 0 {
		out += ", " + strings.Join(disks, ", ")
	}
	if replica.InUse(w, r) {
		out += ", in use"
	}
	return out
}

// leaving says who holds up a deletion.
func leaving(w *model.World, d *model.Definition, r *model.Resource) (missing, why, fix string) {
	if r.Deleting == nil {
		return "", "", ""
	}
	if membership.Stays(r) && r.Diskless != model.Diskful {
		return "the deletion waits: the quorum needs its vote", "another diskful replica is disconnected or its node is offline; without this vote, writes could stop",
			"Bring the node of that replica back; the deletion then goes on by itself. Use 'node lost' for a node that will never come back."
	}
	if membership.Stays(r) && !w.Online(r.Node) {
		return "the deletion waits for node '" + r.Node + "'", "its replica may have the only good copy: no other one is known to be up to date and to have been connected with it last",
			"Bring the node back, together with those of the other replicas; deleting those too, or 'node lost " + r.Node + "', gives the data up."
	}
	if membership.Stays(r) {
		return "the deletion waits until another replica has the data: none that stays is connected and up to date", "this one may have the only good copy",
			"Bring back the node of one of them, or activate it; deleting those replicas too, or 'node lost', gives the data up."
	}
	if !w.Online(r.Node) {
		return "the deletion waits for node '" + r.Node + "'", "only its satellite can say that the storage is gone",
			"Start the satellite, or use 'node lost " + r.Node + "' if the host will never come back."
	}
	if users := desired.Initiators(w, r); len(users) > 0 {
		return "the deletion waits for the initiators on " + describe.NodeNames(users), "they use the volumes over NVMe", "Delete the resource there first."
	}
	if replica.InUse(w, r) {
		return "the deletion waits until the device is closed", "something on the node has it open", "Unmount it or stop what uses it."
	}
	if late := replica.Unsettled(w, d.Name, r.Node); len(late) > 0 {
		return "the deletion waits for " + describe.NodeNames(late), "the other nodes forget the replica first", ""
	}
	return "", "", ""
}

// changing says what the changes in phases wait for that a replica is in.
func changing(w *model.World, d *model.Definition, r *model.Resource) (missing, why, fix string) {
	for _, f := range flows.Waits(w, d) {
		if f.Object == "" && f.Concerns(r.Node) {
			missing, why, fix = join(missing, f.Missing), join(why, f.Why), join(fix, f.Fix)
		}
	}
	return missing, why, fix
}

func skipping(_ *model.World, _ *model.Definition, r *model.Resource) (missing, why, fix string) {
	if !prop.IsTrue(r.Props[replica.KeySkipDisk]) {
		return "", "", ""
	}
	return "the disk is not used", "property " + replica.KeySkipDisk + " is set, as it is after a disk has failed",
		"Mend or replace the disk, then delete the property."
}

// count compares the number of replicas with the group's wish.
func count(w *model.World, d *model.Definition) []v1.Explanation {
	g, ok := w.Groups.Get(d.Group)
	if !ok || g.PlaceCount() <= 0 || d.Deleting != nil {
		return nil
	}
	have := 0
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting == nil && (r.Diskless == model.Diskful && !replica.Removing(r) || replica.Adding(r)) {
			have++
		}
	}
	// Without DRBD a further disk would be empty; after data loss, every new disk would.
	if have == g.PlaceCount() || !replica.CanReplicate(w, d) || d.DataLost != nil {
		return nil
	}
	e := v1.Explanation{Object: describe.DefinitionName(d.Name), Desired: plural(g.PlaceCount()), Observed: plural(have)}
	if have < g.PlaceCount() {
		e.Missing, e.Correction = plural(g.PlaceCount()-have), "'explain placement' shows where they could go; 'resource-group adjust "+g.Name+"' places them now."
	}
	return []v1.Explanation{e}
}

func plural(n int) string {
	if n == 1 {
		return "1 diskful replica"
	}
	return strconv.Itoa(n) + " diskful replicas"
}

// deletion says what keeps a definition that is being deleted.
func deletion(w *model.World, d *model.Definition) []v1.Explanation {
	if d.Deleting == nil || d.Rollback != nil {
		return nil
	}
	var on []string
	for r := range w.Resources.Under(d.Name) {
		on = append(on, r.Node)
	}
	e := v1.Explanation{Object: describe.DefinitionName(d.Name), Desired: "to be removed", Missing: "the end of its deletion"}
	if len(on) > 0 {
		e.Reason = "there are still replicas on " + describe.NodeNames(on)
	}
	return []v1.Explanation{e}
}

// quorum says what DRBD's quorum is and why, and what is the matter with tiebreakers.
func quorum(w *model.World, d *model.Definition) []v1.Explanation {
	in := replica.Quorum(w, d)
	if len(in.Members) == 0 {
		return nil
	}
	q := drbd.Quorum(in)
	out := []v1.Explanation{{Object: "quorum of " + describe.DefinitionName(d.Name), Desired: q.Value, Observed: in.Current, Reason: q.Why}}
	t := drbd.Tiebreaker(in)
	e := v1.Explanation{Object: "tiebreaker of " + describe.DefinitionName(d.Name), Desired: "none", Reason: t.Why}
	wanted, _ := drbd.TiebreakerWanted(in)
	if wanted {
		e.Desired = "one"
	}
	e.Observed = "none"
	if i := slices.IndexFunc(in.Members, func(m drbd.Member) bool { return m.Tiebreaker && !m.Deleting && !m.Inactive }); i >= 0 {
		e.Observed = "on node '" + in.Members[i].Node + "'"
	}
	if t.Action == drbd.TiebreakerCreate {
		e.Missing, e.Correction = "a node for the tiebreaker", "Add a node with a satellite and DRBD; it is then used by itself."
	}
	return append(out, e)
}
