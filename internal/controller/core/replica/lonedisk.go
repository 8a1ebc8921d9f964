package replica

// The last active disk of a resource can be written alone. Until another disk has caught up with it, the others must
// not become usable without it. A single one waits for it on its node, but two could form a majority.

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keyActivationDeferred marks an inactive replica that is activated as soon as it has no ActivationBlocker.
const keyActivationDeferred = "Internal/ActivationDeferred"

// SetRanAlone sets model.Resource.RanAlone.
func SetRanAlone(tx *model.Tx, r *model.Resource, ranAlone bool) {
	next := *r
	next.RanAlone = ranAlone
	tx.PutResource(&next)
}

// LastDeactivated returns the disk that has the newest data once the disks that stayed active longer are gone. There
// must be at least one disk.
func LastDeactivated(disks []*model.Resource) *model.Resource {
	return slices.MaxFunc(disks, func(a, b *model.Resource) int { return a.CurrentUntil.Compare(b.CurrentUntil) })
}

// ActivationBlocker returns why an inactive replica must not be activated yet, or nil. The blocker is queued if it only
// waits for a resync.
func ActivationBlocker(w *model.World, r *model.Resource) *Blocker {
	if !r.Inactive || r.Diskless != model.Diskful {
		return nil
	}
	for _, lone := range membership.LoneDisks(w, r.Definition) {
		if !w.Online(r.Node) && !r.RanAlone && !lone.Inactive {
			return &Blocker{
				Cause: fmt.Sprintf("node '%s' is offline, and its missing vote could stop the only active disk, on "+
					"node '%s'", r.Node, lone.Node),
				Correction: adviceToRun(w, r)}
		}
		for o := range w.Resources.Under(r.Definition) {
			hasVote := HasActiveDisk(o) || (IsAddingDisk(o) && !o.Inactive)
			// An empty replacement waits for quorum, which needs both lone disks.
			// The vote of a failed disk is withheld from older ones by its isolation.
			isHarmless := o.Node == lone.Node || (r.RanAlone && StartsEmpty(o)) || prop.IsTrue(o.Props[KeySkipDisk])
			if hasVote && !isHarmless && r.Node != lone.Node {
				return secondDiskBlocker(w, lone, o)
			}
		}
	}
	return nil
}

func secondDiskBlocker(w *model.World, lone, first *model.Resource) *Blocker {
	deactivation := fmt.Sprintf("run 'resource deactivate %s %s' first.", first.Node, first.Definition)
	b := &Blocker{Cause: LoneDiskCause(lone), Correction: adviceToRun(w, lone)}
	if b.Correction == "" {
		b.IsQueued = true
		b.Correction = fmt.Sprintf("Wait until 'resource list -r %s' shows node '%s' as UpToDate, or %s",
			first.Definition, first.Node, deactivation)
	} else if !first.RanAlone && len(membership.LoneDisks(w, lone.Definition)) > 1 {
		b.Correction = "To activate the newer disks, " + deactivation
	}
	return b
}

// LoneDiskCause is the clause that explains why the other disks depend on the lone disk.
func LoneDiskCause(lone *model.Resource) string {
	return "the disk on node '" + lone.Node + "' may have been the last active one, and have newer data"
}

// AwaitedDisk returns a lone disk that is inactive or offline while another disk has no quorum or cannot start, or nil.
func AwaitedDisk(w *model.World, definition string) *model.Resource {
	for _, lone := range membership.LoneDisks(w, definition) {
		isAway := lone.Inactive || (!w.Online(lone.Node) && IsUnreachable(w, lone))
		isWaiting := func(r *model.Resource) bool {
			isUnusable := isWithoutQuorum(w, r) || membership.IsJoining(r)
			return r != lone && HasActiveDisk(r) && w.Online(r.Node) && isUnusable
		}
		if isAway && slices.ContainsFunc(Replicas(w, definition), isWaiting) {
			return lone
		}
	}
	return nil
}

// AdviceToResume returns the next step that brings an inactive or offline disk back.
func AdviceToResume(w *model.World, r *model.Resource) string {
	if b := ActivationBlocker(w, r); b != nil {
		return b.Correction
	}
	return adviceToRun(w, r)
}

// DecideQuorum is drbd.DecideQuorum, except that quorum is on if an active disk would otherwise be usable before it has
// been compared with a lone disk. If quorum is already off and the lone disk is active, the satellite sees to that, so
// quorum can stay off until the disks have connected. Beside a sole disk, quorum starts before new disks are created.
func DecideQuorum(w *model.World, in drbd.QuorumInput) drbd.QuorumDecision {
	decision, isOn := drbd.DecideQuorum(in), in.Current == drbd.QuorumMajority
	if in.SetBy == drbd.QuorumByUser {
		return decision
	}
	if sole := soleDisk(w, in.Resource); sole != nil && decision.Value == drbd.QuorumOff {
		if planned := plannedQuorum(w, in); planned.Value == drbd.QuorumMajority {
			if isReadyForQuorum(w, sole, isOn) {
				return planned
			}
			decision.Reason = fmt.Sprintf("Quorum of resource '%s' is off until enough new replicas for a majority "+
				"have connected to node '%s'.", in.Resource, sole.Node)
		}
	}
	if decision.Value != drbd.QuorumOff {
		if !isOn && isRunningAlone(w, in.Resource) {
			return drbd.QuorumDecision{Value: drbd.QuorumOff, Changed: in.Current != drbd.QuorumOff,
				Reason: "Quorum of resource '" + in.Resource + "' stays off until a second disk has connected."}
		}
		return decision
	}
	if isOn && isMinorityLeft(w, in.Resource) {
		return drbd.QuorumDecision{Value: drbd.QuorumMajority,
			Reason: "Quorum of resource '" + in.Resource + "' stays majority: the disks that are online may be behind."}
	}
	if node := DepartingVoter(w, in.Resource); isOn && in.AutoTiebreaker && node != "" {
		return drbd.QuorumDecision{Value: drbd.QuorumMajority, Reason: "Quorum of resource '" + in.Resource +
			"' stays majority: node '" + node + "' can break the tie again once its diskless replica has been deleted."}
	}
	for _, lone := range membership.LoneDisks(w, in.Resource) {
		mayBeOlder := func(r *model.Resource) bool { return r != lone && HasActiveDisk(r) && !IsIncomplete(w, r) }
		if (lone.Inactive || isOn) && slices.ContainsFunc(Replicas(w, in.Resource), mayBeOlder) {
			return drbd.QuorumDecision{Value: drbd.QuorumMajority, Changed: !isOn,
				Reason: "Quorum of resource '" + in.Resource + "' is majority: " + LoneDiskCause(lone) + "."}
		}
	}
	return decision
}

// DepartingVoter returns a node whose diskless replica was the third vote of two disks and is being deleted, or "".
// Drivers delete the replica of a node that has failed. That must have the same effect as the failure of a tiebreaker,
// which keeps quorum on until the node is evicted.
func DepartingVoter(w *model.World, definition string) (node string) {
	disks := 0
	for r := range w.Resources.Under(definition) {
		wasVoter := r.Diskless == model.DRBDDiskless && r.DRBD != nil && !r.DRBD.Client && !r.Inactive
		n, exists := w.Nodes.Get(r.Node)
		switch {
		case HasActiveDisk(r):
			disks++
		case wasVoter && r.Deleting != nil && exists && !n.Evicted:
			node = r.Node
		}
	}
	if disks != 2 {
		return ""
	}
	return node
}

// isRunningAlone reports whether the lone disk is active and no other disk has connected to it. Quorum would stop its
// I/O, which also goes on while its satellite is offline.
func isRunningAlone(w *model.World, definition string) bool {
	lone := membership.LoneDisks(w, definition)
	if len(lone) != 1 || lone[0].Inactive {
		return false
	}
	return !slices.ContainsFunc(Replicas(w, definition), func(r *model.Resource) bool {
		return HasActiveDisk(r) && IsConnected(w, definition, lone[0].Node, r.Node)
	})
}

// isMinorityLeft reports whether a disk is inactive, another one is offline, and none is known to have quorum. The
// missing disks may then have been written without the others.
func isMinorityLeft(w *model.World, definition string) bool {
	isOffline := func(r *model.Resource) bool { return HasActiveDisk(r) && !w.Online(r.Node) }
	return len(membership.InactiveVoters(w, definition)) > 0 &&
		slices.ContainsFunc(Replicas(w, definition), isOffline) && !hasQuorateDisk(w, definition, "")
}

// IsIncomplete reports whether the disk of r is detached after a failure, or was last reported as Inconsistent for a
// volume that HasContent.
func IsIncomplete(w *model.World, r *model.Resource) bool {
	if prop.IsTrue(r.Props[KeySkipDisk]) {
		return true
	}
	st, isKnown := w.ResourceStatus.Get(r.Definition, r.Node)
	return isKnown && slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
		return v.DiskState == drbd.DiskInconsistent && HasContent(w, r.Definition, v.Number)
	})
}

// adviceToRun says how to get a replica running. It returns "" if the replica is active and its node is online.
func adviceToRun(w *model.World, r *model.Resource) string {
	n, exists := w.Nodes.Get(r.Node)
	switch {
	case exists && n.Evicted:
		return fmt.Sprintf("Run 'node restore %[1]s' first. If that node will never return, run 'node lost %[1]s'.",
			r.Node)
	case !w.Online(r.Node) && r.Inactive:
		return fmt.Sprintf("Start node '%[1]s', and run 'resource activate %[1]s %[2]s'. "+
			"If it will never return, run 'node lost %[1]s'.", r.Node, r.Definition)
	case !w.Online(r.Node):
		return fmt.Sprintf("Start node '%[1]s'. If it will never return, run 'node lost %[1]s'.", r.Node)
	case r.Inactive:
		return fmt.Sprintf("Run 'resource activate %s %s' first.", r.Node, r.Definition)
	}
	return ""
}

// ActivateCommand returns the command that brings an inactive replica back, without the name of the program.
func ActivateCommand(w *model.World, r *model.Resource) string {
	if n, ok := w.Nodes.Get(r.Node); ok && n.Evicted {
		return "node restore " + r.Node
	}
	return "resource activate " + r.Node + " " + r.Definition
}

// Activate activates a replica and returns its new state. If there is an ActivationBlocker, Activate returns that too,
// and defers the activation until it is gone.
func Activate(tx *model.Tx, r *model.Resource) (*model.Resource, *Blocker) {
	if blocker := ActivationBlocker(tx.World, r); blocker != nil {
		return SetProp(tx, r, keyActivationDeferred, "True"), blocker
	}
	return setInactive(tx, r, false), nil
}

// Deactivate deactivates a replica, or cancels its deferred activation, and returns its new state.
func Deactivate(tx *model.Tx, r *model.Resource) *model.Resource { return setInactive(tx, r, true) }

// IsActivationDeferred reports whether an inactive replica is going to be activated.
func IsActivationDeferred(r *model.Resource) bool { return r.Props[keyActivationDeferred] != "" }

func setInactive(tx *model.Tx, r *model.Resource, isInactive bool) *model.Resource {
	next := *r
	next.Inactive = isInactive
	if isInactive && !r.Inactive && len(membership.LoneDisks(tx.World, r.Definition)) == 0 {
		next.CurrentUntil = tx.Now
	}
	next.Props = WithProp(next.Props, keyActivationDeferred, "")
	tx.PutResource(&next)
	return &next
}
