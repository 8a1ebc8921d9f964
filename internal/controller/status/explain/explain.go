// Package explain describes a resource's desired state, its observed state, what is missing and why. It makes
// no decisions of its own: it calls the same functions as the rules, so its explanations cannot differ from
// what the rules do.
package explain

import (
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Resource explains a definition. It returns one row for each replica, and one row for each aspect of the
// definition that deviates from the desired state or that users commonly ask about.
func Resource(w *model.World, d *model.Definition) []v1.Explanation {
	out := []v1.Explanation{}
	for r := range w.Resources.Under(d.Name) {
		out = append(out, Replica(w, d, r))
	}
	out = append(out, explainReplicaCount(w, d)...)
	out = append(out, explainOwnCount(w, d)...)
	for _, f := range all.Waits(w, d) {
		if f.Object != "" {
			out = append(out, v1.Explanation{
				Object:     f.Object,
				Desired:    f.Desired,
				Observed:   f.Observed,
				Missing:    f.Missing,
				Reason:     f.Reason,
				Correction: f.Correction,
			})
		}
	}
	out = append(out, explainDefinitionDeletion(w, d)...)
	if len(out) == 0 && len(d.Volumes) > 0 {
		return []v1.Explanation{{
			Object:     describe.DefinitionName(d.Name),
			Observed:   diskfulReplicas(0),
			Missing:    "a diskful replica",
			Reason:     "the last replica was removed, or none was created yet",
			Correction: "Restore a backup or a snapshot, or run '" + replica.PlaceCommand(w, d) + "'.",
		}}
	}
	if replica.IsReplicated(d) && d.Deleting == nil && len(out) > 0 {
		out = append(out, explainTolerance(w, d)...)
		out = append(out, explainQuorum(w, d)...)
		out = append(out, explainBalancing(w, d)...)
		out = append(out, explainVerifyAlg(w, d)...)
		out = append(out, explainBlockSizes(d)...)
		out = append(out, explainFirstSync(w, d)...)
	}
	return out
}

// Replica explains one replica.
func Replica(w *model.World, d *model.Definition, r *model.Resource) v1.Explanation {
	e := v1.Explanation{
		Object:  describe.ResourceName(d.Name, r.Node),
		Desired: DesiredState(r),
		Missing: render.WaitReason(w, r),
	}
	if st, ok := w.ResourceStatus.Get(d.Name, r.Node); ok {
		e.Observed = observedState(w, r, st)
		if st.Problem != nil {
			e.Reason, e.Correction = st.Problem.Cause, st.Problem.Correction
		}
	}
	for _, explainer := range []func(*model.World, *model.Definition, *model.Resource) (string, string, string){
		explainReplicaDeletion, explainWorkflows, explainSkipDisk, explainIsolation, explainHandshakes,
		explainAutoDiskful, explainEviction, explainWarnings,
	} {
		if missing, reason, fix := explainer(w, d, r); missing != "" {
			e.Missing = join(e.Missing, missing)
			e.Reason = join(e.Reason, reason)
			e.Correction = join(e.Correction, fix)
		}
	}
	return e
}

func join(a, b string) string {
	if strings.Contains(a, b) {
		return a
	}
	if a == "" {
		return b
	}
	if strings.HasSuffix(a, ".") {
		return a + " " + b
	}
	return a + "; " + b
}

// DesiredState describes the desired state of a replica.
func DesiredState(r *model.Resource) string {
	switch {
	case r.Deleting != nil:
		return "to be removed"
	case r.Inactive:
		return "inactive"
	case replica.IsAddingDisk(r):
		return "diskful, currently diskless"
	case replica.IsRemovingDisk(r):
		return "diskless, currently diskful"
	case r.Diskless == model.Tiebreaker:
		return "tiebreaker"
	case r.DRBD != nil && r.DRBD.Client:
		return "diskless client without a vote"
	case r.DRBD != nil && r.DRBD.VoteWithheld:
		return "diskless, without a vote so that the other replicas can decide a tie"
	case r.Diskless != model.Diskful:
		return "diskless"
	}
	return "diskful"
}

// observedState describes a replica's progress and, if DRBD reports them, its disk states.
func observedState(w *model.World, r *model.Resource, st *model.ResourceStatus) string {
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
	if replica.IsInUse(w, r) {
		out += ", in use"
	}
	return out
}

// explainReplicaDeletion explains what blocks the deletion of a replica.
func explainReplicaDeletion(w *model.World, d *model.Definition, r *model.Resource) (missing, reason, fix string) {
	if r.Deleting == nil {
		return "", "", ""
	}
	if membership.IsDeletionDeferred(r) && r.Diskless != model.Diskful && !membership.MayRetainDisk(r) {
		return "the deletion is deferred because quorum depends on this replica's vote", "another diskful replica is " +
				"disconnected or its node is offline; without this vote, writes could stop",
			"Bring the node of that replica back online; the deletion then continues automatically. " +
				"Use 'node lost' for a node that is permanently lost."
	}
	if membership.IsDeletionDeferred(r) && len(replica.NodesNeedingVote(w, r)) > 0 {
		return "the deletion is deferred because quorum depends on this replica's vote",
			"the other diskful replicas are disconnected from each other; without this vote, writes would stop",
			"Reconnect them as 'holdfast doctor " + d.Name + "' advises; the deletion then continues automatically."
	}
	if membership.IsDeletionDeferred(r) && !w.Online(r.Node) {
		return "the deletion is waiting for node '" + r.Node + "'", "its replica may be the only one with the latest " +
				"data: no other replica is known to have all writes, and DRBD can accept more without its satellite",
			"Bring the node back online and reconnect it to the other replicas. Deleting those replicas too, " +
				"or running 'node lost " + r.Node + "', discards the data."
	}
	if membership.IsDeletionDeferred(r) {
		return "the deletion is deferred until another replica has the data: " +
				"no remaining replica is connected and UpToDate",
			"this replica may be the only one with the latest data",
			"Bring the node of a remaining replica back online, or activate that replica. " +
				"Deleting those replicas too, or running 'node lost', discards the data."
	}
	if !w.Online(r.Node) {
		return "the deletion is waiting for node '" + r.Node +
				"'", "only its satellite can confirm that the storage has been deleted",
			"Start the satellite, or use 'node lost " + r.Node + "' if the host is permanently lost."
	}
	if initiators := desired.Initiators(w, r); len(initiators) > 0 {
		return "the deletion is waiting for the initiators on " +
				describe.NodeNames(initiators), "they use the volumes over NVMe",
			"Delete the resource on those nodes first."
	}
	if r.Stopping {
		return explainStop(w, d)
	}
	if replica.IsInUse(w, r) {
		return "the deletion is waiting until the device is closed", "a process on the node has it open",
			"Unmount it or stop the application that uses it."
	}
	if pendingNodes := replica.NodesWithPendingInstruction(w, d.Name, r.Node); len(pendingNodes) > 0 {
		return "the deletion is waiting for " +
				describe.NodeNames(pendingNodes), "the other nodes must first remove the replica from their DRBD " +
				"configuration", ""
	}
	return "", "", ""
}

// explainStop names the nodes that hold up a deletion. A node that fails counts, because it may still be written to.
func explainStop(w *model.World, d *model.Definition) (missing, reason, fix string) {
	stopping := slices.DeleteFunc(w.Resources.AppendUnder(nil, d.Name), func(r *model.Resource) bool {
		return !r.Stopping
	})
	nodes := "all nodes"
	if waitsFor := replica.CheckStop(w, stopping).WaitsFor; len(waitsFor) > 0 {
		nodes = describe.NodeNames(waitsFor)
	}
	return "the deletion is waiting for " + nodes + " to remove the devices",
		"no data is destroyed while an application could still open it",
		"Fix any problem that 'resource list -r " + d.Name + "' shows. If a node cannot be repaired now, stop the " +
			"satellite there: the other nodes then continue, and it deletes its replica when it returns."
}

// explainWorkflows explains what the workflows that involve a replica are waiting for.
func explainWorkflows(w *model.World, d *model.Definition, r *model.Resource) (missing, reason, fix string) {
	for _, f := range all.Waits(w, d) {
		if f.Object == "" && f.Concerns(r.Node) {
			missing, reason, fix = join(missing, f.Missing), join(reason, f.Reason), join(fix, f.Correction)
		}
	}
	return missing, reason, fix
}

func explainSkipDisk(_ *model.World, _ *model.Definition, r *model.Resource) (missing, reason, fix string) {
	if !prop.IsTrue(r.Props[replica.KeySkipDisk]) {
		return "", "", ""
	}
	return "the disk is not used", "property " + replica.KeySkipDisk + " is set, which happens after a disk failure",
		"Repair or replace the disk, then delete the property."
}

// explainReplicaCount compares the number of diskful replicas with the requested number.
func explainReplicaCount(w *model.World, d *model.Definition) []v1.Explanation {
	want := replica.DesiredCount(w, d)
	if want == 0 || d.Deleting != nil {
		return nil
	}
	if replica.HasOnlySnapshots(w, d) {
		return []v1.Explanation{{Object: describe.DefinitionName(d.Name), Observed: "only snapshots",
			Correction: replica.RestoreAdvice(d)}}
	}
	have := 0
	for r := range w.Resources.Under(d.Name) {
		keepsDisk := r.Diskless == model.Diskful && !replica.IsRemovingDisk(r)
		if r.Deleting == nil && (keepsDisk || replica.IsAddingDisk(r)) {
			have++
		}
	}
	// Without DRBD, an additional disk would be empty. After data loss, every new disk would be empty.
	if have == want || !replica.CanReplicate(w, d) || d.DataLost != nil {
		return nil
	}
	e := v1.Explanation{
		Object:   describe.DefinitionName(d.Name),
		Desired:  diskfulReplicas(want),
		Observed: observedDisks(w, d, have),
	}
	if have < want {
		e.Missing, e.Correction = diskfulReplicas(want-have),
			"'explain placement' shows where they could be placed; 'resource-group adjust "+d.Group+"' places them now."
	}
	return []v1.Explanation{e}
}

// explainOwnCount points out a replica count that overrides that of the group.
func explainOwnCount(w *model.World, d *model.Definition) []v1.Explanation {
	if d.ReplicaCount == 0 || d.Deleting != nil {
		return nil
	}
	return []v1.Explanation{{
		Object:     "replica count of " + describe.DefinitionName(d.Name),
		Desired:    diskfulReplicas(d.ReplicaCount),
		Observed:   observedDisks(w, d, replica.EventualDiskfulCount(w, d.Name)),
		Reason:     "it has a count of its own, which overrides the place count of resource group '" + d.Group + "'",
		Correction: "'resource-definition modify " + d.Name + " --replica-count 0' makes it follow the group.",
	}}
}

// observedDisks describes a number of disks that includes those that are still being added.
func observedDisks(w *model.World, d *model.Definition, total int) string {
	adding := 0
	for r := range w.Resources.Under(d.Name) {
		if replica.IsAddingDisk(r) && replica.WillBeDiskful(w, r) && r.Props[replica.KeyMigrateFrom] == "" {
			adding++
		}
	}
	if adding == 0 || adding > total {
		return diskfulReplicas(total)
	}
	return diskfulReplicas(total-adding) + ", and " + strconv.Itoa(adding) + " waiting for a disk"
}

func diskfulReplicas(n int) string {
	if n == 1 {
		return "1 diskful replica"
	}
	return strconv.Itoa(n) + " diskful replicas"
}

// explainDefinitionDeletion explains what blocks the deletion of a definition.
func explainDefinitionDeletion(w *model.World, d *model.Definition) []v1.Explanation {
	if d.Deleting == nil || d.Rollback != nil {
		return nil
	}
	var nodes []string
	for r := range w.Resources.Under(d.Name) {
		nodes = append(nodes, r.Node)
	}
	e := v1.Explanation{
		Object:  describe.DefinitionName(d.Name),
		Desired: "to be removed",
		Missing: "the completion of its deletion",
	}
	if len(nodes) > 0 {
		e.Reason = "there are still replicas on " + describe.NodeNames(nodes)
	}
	return []v1.Explanation{e}
}

// explainTolerance says which failure a resource would survive now.
func explainTolerance(w *model.World, d *model.Definition) []v1.Explanation {
	t, hasDisks := risk.NewAssessor(w).Of(d)
	if !hasDisks {
		return nil
	}
	return []v1.Explanation{{Object: "fault tolerance of " + describe.DefinitionName(d.Name),
		Observed: string(t.Level), Reason: t.Cause()}}
}

// explainFirstSync says how much a new replica would receive, if there is data and a pool for it.
func explainFirstSync(w *model.World, d *model.Definition) []v1.Explanation {
	if !slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Initialized }) {
		return nil
	}
	e := v1.Explanation{Object: "first sync of a new replica of " + describe.DefinitionName(d.Name)}
	switch day0, full := drbdalloc.CompareFirstSyncs(w, d, replica.StackForDisk(w, d, "")); {
	case len(day0)+len(full) == 0:
		return nil
	case len(day0) == 0:
		e.Observed = "full (all blocks)"
		e.Reason = "there is no proof of which blocks were written, or most were; see docs/operations/tuning.md"
	case len(full) == 0:
		e.Observed = "short (only the written blocks)"
	default:
		e.Observed = "short in some storage pools, such as " + day0[0].String() + "; full in others, such as " +
			full[0].String()
	}
	return []v1.Explanation{e}
}

// explainQuorum explains the DRBD quorum setting and the state of the tiebreaker.
func explainQuorum(w *model.World, d *model.Definition) []v1.Explanation {
	in := risk.TiebreakerInput(w, d)
	if len(in.Members) == 0 {
		return nil
	}
	q := replica.DecideQuorum(w, in)
	out := []v1.Explanation{{
		Object:   "quorum of " + describe.DefinitionName(d.Name),
		Desired:  q.Value,
		Observed: in.Current,
		Reason:   q.Reason,
	}}
	if nodes := replica.NodesMissingQuorum(w, d); len(nodes) > 0 {
		out[0].Missing = "the setting on " + describe.NodeNames(nodes) + "; until then, a split brain is possible"
		out[0].Correction = "Start the satellite, or use 'node lost' if the host is permanently lost."
	}
	t := drbd.DecideTiebreaker(in)
	e := v1.Explanation{Object: "tiebreaker of " + describe.DefinitionName(d.Name), Desired: "none", Reason: t.Reason}
	needed, _ := drbd.NeedsTiebreaker(in)
	if needed {
		e.Desired = "one"
	}
	e.Observed = "none"
	if i := slices.IndexFunc(in.Members, func(m drbd.Member) bool {
		return m.Tiebreaker && !m.Deleting && !m.Inactive
	}); i >= 0 {
		e.Observed = "on node '" + in.Members[i].Node + "'"
	}
	if t.Action == drbd.TiebreakerCreate {
		e.Missing, e.Correction = "a node for the tiebreaker", replica.TiebreakerAdvice(w, d)
		if _, ok := placement.PlaceTiebreaker(w, d, replica.Stack(w, d, nil), nil); ok {
			e.Correction = "The search for a node is repeated within two minutes. If it finds none: " + e.Correction
		}
	}
	return append(out, e)
}
