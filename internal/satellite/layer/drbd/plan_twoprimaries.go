package drbd

// Two Primaries that lose their connection both keep quorum if they reach a third node. Each would then read old data
// and write its own. So their connection gets the fencing policy resource-and-stonith without a handler, which
// suspends I/O on both at the moment of the loss. DRBD resumes it if the connection returns. Otherwise:
//
//   - A node with quorum continues if its rival has lost the other nodes too, before the rival could have written.
//   - While the rival is still connected to the other nodes, the controller chooses. The chosen node waits until its
//     rival has yielded, because the rival would take its failure as a reason to continue.
//   - If the controller or the rival's satellite does not respond, the node that was Primary first continues, which in
//     a live migration is the one that runs the virtual machine.
//   - Without quorum, the other node then gives up its role. It cannot tell a failed rival from a failed link, so it
//     must not continue. Once its device is closed, it may open it again, as after any failure without quorum.

import (
	"math/bits"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

const (
	// minSeparationDelay lets a short outage pass.
	minSeparationDelay = 10 * time.Second
	// arbitrationDelays is the number of separation delays after which a node continues beside its rival.
	arbitrationDelays = 3
	// safeDelays is the number of separation delays for which a node can be sure that its rival has not continued.
	// The rival may have noticed the loss one delay earlier.
	safeDelays = arbitrationDelays - 1
	// rivalPollInterval is how often a suspended node reads the kernel log. No event announces a change of its rival.
	rivalPollInterval = time.Second
)

// isFencedByUser reports whether the user has configured fencing, whose suspensions are not for Holdfast to end.
func (r *Resource) isFencedByUser() bool {
	return r.usesFencing() || slices.ContainsFunc(r.Handlers, func(o Option) bool { return o.Name == "fence-peer" })
}

// fenceSecondPrimary sets the fencing policy toward a peer while both nodes are Primary, and until the suspension
// has ended. At other times, the policy would suspend I/O whenever a Secondary fails, and prevent a failover.
func (p *planner) fenceSecondPrimary(r *Resource) {
	s := p.o.State
	if s == nil || p.w.Resource.isFencedByUser() {
		return
	}
	for _, n := range r.linkedPeers() {
		l := s.Connections[n.NodeID]
		isSecondPrimary := s.Role == drbd.RolePrimary && l.PeerRole == drbd.RolePrimary
		isAwaited := s.Suspended.Fencing && l.Connection != drbd.Connected
		if (isSecondPrimary || isAwaited) && r.effectiveNet(n)["allow-two-primaries"] == "yes" {
			c := r.connection(r.Local, n.Name)
			c.Net = withOption(c.Net, Option{Name: "fencing", Value: "resource-and-stonith"})
			r.Connections = withConnection(r.Connections, c)
		}
	}
}

// separationDelay returns the time after which every node has noticed which of its connections are lost. Until then,
// a node may show a quorum that it no longer has.
func (r *Resource) separationDelay() time.Duration {
	delay := minSeparationDelay
	for _, n := range r.linkedPeers() {
		delay = max(delay, r.pingOptionsTo(n).detectionTime())
	}
	if r.canStrandDisklessPrimary() {
		delay = max(delay, r.disklessPingOptions().detectionTime())
	}
	return delay
}

func numberOr(text string, fallback int) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	return fallback
}

// endSeparation reports a suspension after the loss of another Primary, and ends it as decided.
func (p *planner) endSeparation() error {
	s, r, history := p.o.State, &p.w.Resource, p.o.Primaries
	if s == nil || !s.Suspended.Fencing || r.isFencedByUser() {
		return nil
	}
	delay := r.separationDelay()
	if history.SuspendedFor < delay {
		p.out.rescanWithin(delay - history.SuspendedFor)
		return nil
	}
	p.out.Separation = &link.Separation{
		IsFirst:       history.IsFirst,
		CanContinue:   s.hasQuorum() && p.hasDataWithout(localDisk),
		IsRecent:      history.IsStartKnown && history.SuspendedFor < safeDelays*delay,
		OutlastingIDs: history.outlastingIDs(safeDelays * delay),
	}
	switch {
	case p.w.Arbitration == link.ArbitrationYield:
		p.yield()
	case p.out.Separation.CanContinue && p.mayContinue(delay):
		p.resumeIO("continue without the other Primary")
	case history.SuspendedFor < arbitrationDelays*delay:
		p.out.rescanWithin(rivalPollInterval)
	case history.IsSecond && !r.hasExclusiveQuorum():
		p.giveUpRole()
		p.resumeIO("end the suspension, because nothing can tell whether the other Primary has failed")
	}
	return nil
}

// mayContinue decides whether a suspended node that has quorum and data resumes its I/O.
func (p *planner) mayContinue(delay time.Duration) bool {
	history, isChosen := p.o.Primaries, p.w.Arbitration == link.ArbitrationContinue
	switch {
	case history.SuspendedFor >= arbitrationDelays*delay && (history.IsFirst || isChosen):
		return true
	case !p.w.Resource.hasExclusiveQuorum():
		return isChosen
	}
	return history.Rival.IsGone && (isChosen || history.Rival.GoneAfter < safeDelays*delay)
}

// outlastingIDs returns the node IDs of the lost Primaries that have stayed with the other nodes for at least limit.
func (h PrimaryHistory) outlastingIDs(limit time.Duration) (ids []int) {
	stay := h.SuspendedFor
	if h.Rival.IsGone {
		stay = h.Rival.GoneAfter
	}
	for mask := h.Rival.NodeIDs; mask != 0 && stay >= limit; mask &= mask - 1 {
		ids = append(ids, bits.TrailingZeros64(mask))
	}
	return ids
}

// hasExclusiveQuorum reports whether at most one partition can have quorum.
func (r *Resource) hasExclusiveQuorum() bool {
	disks := r.diskCount()
	return slices.ContainsFunc(r.Options, func(o Option) bool {
		isMajority := o.Value == drbd.QuorumMajority || o.Value == "all" || 2*numberOr(o.Value, 0) > disks
		return o.Name == "quorum" && isMajority
	})
}

// yield fails the I/O of this node, and outdates its disks, which will miss the writes of the other Primary. The
// suspension ends last, so that the steps are repeated after an interruption.
func (p *planner) yield() {
	p.giveUpRole()
	for _, v := range p.w.Resource.volumes() {
		if d, _ := p.device(v.Number); d.Disk == drbd.DiskUpToDate || d.Disk == drbd.DiskConsistent {
			p.addCommand(provider.EffectModify, "outdate a disk that will miss the writes of the other Primary",
				"drbdsetup", "outdate", strconv.Itoa(v.Minor))
		}
	}
	p.resumeIO("end the suspension after the loss of the other Primary")
}

// giveUpRole fails all I/O of this node until its device is closed.
func (p *planner) giveUpRole() {
	if p.o.State.Role == drbd.RolePrimary {
		p.addCommand(provider.EffectModify, "give up the role to the other Primary, which cannot be reached",
			"drbdsetup", "secondary", p.w.Resource.FullName(), "--force")
	}
}

// resumeIO ends the suspension of all volumes.
func (p *planner) resumeIO(why string) {
	for _, v := range p.w.Resource.volumes() {
		if _, exists := p.device(v.Number); exists {
			p.addCommand(provider.EffectModify, why, "drbdsetup", "resume-io", strconv.Itoa(v.Minor))
			return
		}
	}
}

// hasQuorum reports whether no volume is known to lack quorum.
func (s State) hasQuorum() bool {
	for _, d := range s.Devices {
		if d.Quorum == drbd.No {
			return false
		}
	}
	return true
}
