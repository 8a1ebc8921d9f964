// Package risk predicts what happens to a resource if a set of nodes fails. Everything that tells a user about a
// failure, or decides by its consequences, asks this package.
//
// A prediction follows the connections and the disk states that the nodes report, and counts the votes as DRBD 9 does
// (drbd_state.c, calc_quorum). Where the outcome depends on something that the controller does not know, it assumes
// the worse case: an offline node has failed, and a peer that has left cleanly still has its vote.
package risk

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Impact is what a resource loses in a failure.
type Impact struct {
	Outcome v1.FailureOutcome
	// Replicas is the number of up-to-date disks that remain.
	Replicas int
	// Cause is a clause that explains an outcome other than v1.FailureSurvived.
	Cause string
}

// Stops reports whether applications could not use the resource afterwards.
func (i Impact) Stops() bool { return i.Outcome != v1.FailureSurvived }

// Without returns the impact if the nodes for which fails returns true lost power at the same time. The resource
// survives if its users on other nodes can go on, and a node with all the data can become Primary.
func (l Layout) Without(fails func(node string) bool) Impact {
	return l.without(l.selectMembers(fails))
}

func (l Layout) without(failed set) Impact {
	if !l.isReplicated {
		return l.unreplicatedWithout(failed)
	}
	impact := l.predict(failed, l.diskVotes)
	if l.changing == 0 || impact.Stops() {
		return impact
	}
	// The nodes learn one after another that a replica gains or loses its disk.
	return l.predict(failed, l.diskVotes^l.changing)
}

func (l Layout) unreplicatedWithout(failed set) Impact {
	if lost := l.disks & (failed | ^l.running); lost != 0 {
		return Impact{Outcome: v1.FailureNoData, Cause: "its data on " + l.describe(lost) + " is not replicated"}
	}
	return Impact{Outcome: v1.FailureSurvived, Replicas: min(1, l.disks.len())}
}

func (l Layout) predict(failed, diskVotes set) Impact {
	alive := l.running &^ failed
	sources := l.completeDisks(failed) & alive
	if sources == 0 {
		return Impact{Outcome: v1.FailureNoData, Cause: "no other replica is known to have all the data"}
	}
	if sources&^l.full == 0 {
		return Impact{Outcome: v1.FailureNoData, Replicas: sources.len(),
			Cause: "the data would only be on " + l.describe(sources) + ", in a full storage pool"}
	}
	var quorate set
	for i := range l.members {
		if (alive & l.upToDate).has(i) && l.keepsQuorum(i, alive, diskVotes) {
			quorate.add(i)
		}
	}
	impact := Impact{Outcome: v1.FailureNoQuorum, Replicas: sources.len()}
	if sources&quorate == 0 {
		impact.Cause = "too few votes would remain for " + l.describe(sources)
		return impact
	}
	for i, m := range l.members {
		if !(alive & l.inUse).has(i) || quorate.has(i) {
			continue
		}
		// A node that reads from its peers has quorum if one of them has. An attached disk counts its own votes.
		peers := m.links & quorate
		hasTooFewVotes := l.attached.has(i) && !l.keepsQuorum(i, alive, diskVotes)
		if peers == 0 || hasTooFewVotes {
			impact.Cause = "node '" + m.node + "', which uses it, would lose quorum or access to the data"
			return impact
		}
	}
	impact.Outcome = v1.FailureSurvived
	return impact
}

// completeDisks returns the disks that have everything that the failed nodes have written or stored.
func (l Layout) completeDisks(failed set) set {
	out := l.upToDate
	if failed&l.disks != 0 {
		out &^= l.suspect // the lost disk may have been the intact one
	}
	// A disk is still UpToDate in its own view while another node writes without it.
	writers := failed & l.running & l.quorate & (l.upToDate | l.inUse)
	for i, m := range l.members {
		if writers&^m.links != 0 {
			out.remove(i)
		}
	}
	return out
}

// keepsQuorum counts the votes of a member with a disk.
func (l Layout) keepsQuorum(i int, alive, diskVotes set) bool {
	m := l.members[i]
	present := m.links & alive
	present.add(i)
	disklessVotes := (l.disklessVotes | l.diskVotes | l.changing) &^ diskVotes
	disks, diskless := diskVotes.len()+m.formerDisks, disklessVotes.len()+m.formerDiskless
	presentDisks := (present & diskVotes).len()
	switch {
	case !l.quorate.has(i):
		return false // a tiebreaker preserves quorum, but never restores it
	case drbd.RequiredVotes(l.quorum, disks) == 0:
		return true
	case (present & l.upToDate).len() < drbd.RequiredVotes(l.minRedundancy, disks):
		return false
	case presentDisks >= drbd.RequiredVotes(l.quorum, disks):
		return true
	}
	isTie := l.quorum == drbd.QuorumMajority && 2*presentDisks == disks
	return isTie && 2*(present&disklessVotes).len() > diskless && !l.losesTiebreakers(present)
}

// losesTiebreakers reports whether the rules would isolate the diskless voters from a disk. They do that if the node of
// a failed disk is gone, and no second disk can confirm that the data is current; see model.IsolationStaleData.
func (l Layout) losesTiebreakers(present set) bool {
	failedDisks := l.disks & l.running &^ l.attached
	return l.disks.len() > 2 && failedDisks&^present != 0 && (present&l.upToDate).len() < 2
}
