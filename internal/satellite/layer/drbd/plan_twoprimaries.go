package drbd

// Two Primaries that lose their connection both keep quorum if they reach a third node. Each would then read old data
// and write its own. So their connection gets the fencing policy resource-and-stonith without a handler, which
// suspends I/O on both at the moment of the loss. DRBD resumes it if the connection returns. Otherwise, the controller
// chooses the node that continues. Without a controller, that is the node that was Primary first, which in a live
// migration is the one that runs the virtual machine. The other node needs the controller.

import (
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
	// arbitrationTimeout is how long the first Primary waits for the controller.
	arbitrationTimeout = 20 * time.Second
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
// a node may show a quorum that it no longer has. DRBD pings after at most two idle intervals.
func (r *Resource) separationDelay() time.Duration {
	delay := minSeparationDelay
	for _, n := range r.linkedPeers() {
		net := r.effectiveNet(n)
		interval := time.Duration(numberOr(net["ping-int"], 10)) * time.Second
		timeout := time.Duration(numberOr(net["ping-timeout"], 5)) * time.Second / 10
		delay = max(delay, 2*interval+timeout)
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
	s, r := p.o.State, &p.w.Resource
	if s == nil || !s.Suspended.Fencing || r.isFencedByUser() {
		return nil
	}
	overdue := p.o.Primaries.SuspendedFor - r.separationDelay()
	if overdue < 0 {
		p.out.rescanWithin(-overdue)
		return nil
	}
	report := link.Separation{IsFirst: p.o.Primaries.IsFirst, CanContinue: s.hasQuorum() && p.hasDataWithout(localDisk)}
	p.out.Separation = &report
	isUnanswered := report.IsFirst && overdue >= arbitrationTimeout
	switch {
	case p.w.Arbitration == link.ArbitrationYield:
		p.yield()
	case report.CanContinue && (p.w.Arbitration == link.ArbitrationContinue || isUnanswered):
		p.resumeIO("continue without the other Primary")
	case report.IsFirst:
		p.out.rescanWithin(max(0, arbitrationTimeout-overdue))
	}
	return nil
}

// yield fails the I/O of this node, and outdates its disks, which will miss the writes of the other Primary. The
// suspension ends last, so that the steps are repeated after an interruption.
func (p *planner) yield() {
	if p.o.State.Role == drbd.RolePrimary {
		p.addCommand(provider.EffectModify, "give up the role to the other Primary, which cannot be reached",
			"drbdsetup", "secondary", p.w.Resource.FullName(), "--force")
	}
	for _, v := range p.w.Resource.volumes() {
		if d, _ := p.device(v.Number); d.Disk == drbd.DiskUpToDate || d.Disk == drbd.DiskConsistent {
			p.addCommand(provider.EffectModify, "outdate a disk that will miss the writes of the other Primary",
				"drbdsetup", "outdate", strconv.Itoa(v.Minor))
		}
	}
	p.resumeIO("end the suspension after the loss of the other Primary")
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
