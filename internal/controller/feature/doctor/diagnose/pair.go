package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// relation describes how the data of two nodes is related, across all of their volumes.
type relation int

// Relations, in increasing order of severity. The most severe relation of any volume applies to the pair.
const (
	relationSame relation = iota
	// relationBehind means that wherever the nodes differ, one is strictly behind the other and has no writes
	// of its own.
	relationBehind
	// relationPossibleSplitBrain is like relationBehind, but the node that is behind may have writes of its
	// own.
	relationPossibleSplitBrain
	relationSplitBrain
	relationUnrelated
	// relationUnknown means that the generation identifiers of a node could not be read.
	relationUnknown
)

// pair is two reachable nodes that DRBD should connect.
type pair struct {
	a, b     *NodeFacts
	relation relation
	// isBehind is the set of nodes that would be the sync target.
	isBehind map[string]bool
	details  []string
	// evidence describes how a third node proves that the node that is behind has no writes of its own. See
	// reclassifyDisprovedSplitBrains.
	evidence string
}

// newPair compares two nodes. It returns false if either is unreachable, both are diskless, or the resource
// is down on both.
func newPair(a, b *NodeFacts) (*pair, bool) {
	bothReachable := a.Reachable && b.Reachable
	bothDiskless := a.Diskless && b.Diskless
	bothDown := !a.Running && !b.Running
	if !bothReachable || bothDiskless || bothDown {
		return nil, false
	}
	p := &pair{a: a, b: b, isBehind: map[string]bool{}}
	if a.Diskless || b.Diskless {
		return p, true
	}
	for _, nr := range slices.Sorted(maps.Keys(a.Volumes)) {
		if _, both := b.Volumes[nr]; both {
			p.compare(nr)
		}
	}
	return p, true
}

// compare updates the relation of the pair with the given volume.
func (p *pair) compare(nr int) {
	x, knownA := effectiveGI(p.a, p.b, nr)
	y, knownB := effectiveGI(p.b, p.a, nr)
	if !knownA || !knownB {
		p.relation = relationUnknown
		p.details = append(p.details,
			fmt.Sprintf("The generation identifiers of volume %d could not be read on at least one of the nodes.", nr))
		return
	}
	c := drbd.Compare(drbd.Replica{Node: p.a.Node, GI: x}, drbd.Replica{Node: p.b.Node, GI: y})
	result := relationSame
	switch c.Relation {
	case drbd.RelationAhead, drbd.RelationNew:
		result = relationBehind
		older, gi := p.b, y
		if c.Ahead == p.b.Node {
			older, gi = p.a, x
		}
		neverHadData := gi.Current.WithoutRoleBit() == drbd.JustCreated && older.Volumes[nr].Disk != drbd.DiskUpToDate
		if c.Ahead != "" {
			p.isBehind[older.Node] = true
		}
		// DRBD sets the bitmap UUID for a peer on the first write without that peer.
		wroteAlone := gi.Bitmap.WithoutRoleBit() != 0
		behindWithoutGeneration := c.Ahead != "" && gi.Current.WithoutRoleBit() == drbd.JustCreated
		if !neverHadData && (wroteAlone || behindWithoutGeneration) {
			result = relationPossibleSplitBrain
		}
	case drbd.RelationSplitBrain:
		result = relationSplitBrain
	case drbd.RelationUnrelated:
		result = relationUnrelated
	}
	p.relation = max(p.relation, result)
	p.details = append(p.details, fmt.Sprintf("Volume %d: %s (generation on %s: %s; on %s: %s)",
		nr, strings.TrimSuffix(c.Message, "."),
		p.a.Node, x.Current.WithoutRoleBit(), p.b.Node, y.Current.WithoutRoleBit()))
}

// effectiveGI returns the generation identifiers that n keeps for peer. It adds the bitmap UUIDs that n keeps
// for other peers to the history, because the data on n includes those generations too. An attached disk
// without a current UUID is treated as just created, as DRBD does. A disk gets into that state when a
// diskless node uses a volume that was just added.
func effectiveGI(n, peer *NodeFacts, nr int) (drbd.GI, bool) {
	all := n.Volumes[nr].GI
	gi, ok := all[peer.Node]
	gi.History = slices.Clone(gi.History)
	for _, other := range slices.Sorted(maps.Keys(all)) {
		if u := all[other].Bitmap; other != peer.Node && u.WithoutRoleBit() != 0 &&
			u.WithoutRoleBit() != drbd.JustCreated {
			gi.History = append(gi.History, u)
		}
	}
	attachedStates := []string{drbd.DiskUpToDate, drbd.DiskOutdated, drbd.DiskConsistent, drbd.DiskInconsistent}
	if ok && gi.Current == 0 && slices.Contains(attachedStates, n.Volumes[nr].Disk) {
		gi.Current = drbd.JustCreated
	}
	return gi, ok && gi.Current != 0
}

// isStandAlone reports whether either end of the connection is StandAlone.
func (p *pair) isStandAlone() bool {
	return p.a.Links[p.b.Node].State == drbd.StandAlone || p.b.Links[p.a.Node].State == drbd.StandAlone
}

func (p *pair) isConnected() bool {
	return p.a.Links[p.b.Node].State == drbd.Connected && p.b.Links[p.a.Node].State == drbd.Connected
}

func (p *pair) names() []string { return []string{p.a.Node, p.b.Node} }

// standAloneSince returns when either end was first seen in StandAlone, in Unix milliseconds, or 0 if that is
// unknown.
func (p *pair) standAloneSince() int64 {
	first := time.Time{}
	for _, t := range []time.Time{p.a.Links[p.b.Node].Since, p.b.Links[p.a.Node].Since} {
		if !t.IsZero() && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	if first.IsZero() {
		return 0
	}
	return first.UnixMilli()
}

// outOfSyncKiB returns the amount of data that the two nodes have marked as out of sync. Each end marks its
// own writes, so the sum is an upper bound of the difference.
func (p *pair) outOfSyncKiB() *int64 {
	a, b := markedKiB(p.a, p.b), markedKiB(p.b, p.a)
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	sum := *a + *b
	return &sum
}

// markedKiB returns the amount of data that n has marked as out of sync with peer, or nil if it was not
// reported.
func markedKiB(n, peer *NodeFacts) *int64 {
	l, ok := n.Links[peer.Node]
	if !ok || n.Diskless || len(l.Volumes) == 0 {
		return nil
	}
	var sum int64
	for _, v := range l.Volumes {
		sum += max(0, v.OutOfSyncKiB)
	}
	return &sum
}

// describeIsolation explains which of the two nodes Holdfast isolates from the other, and why.
func (p *pair) describeIsolation() string {
	var out strings.Builder
	for _, n := range []*NodeFacts{p.a, p.b} {
		if reason := n.Links[p.other(n).Node].Isolation; reason != "" {
			fmt.Fprintf(&out, " Holdfast isolates %s from %s: %s", n.Node, p.other(n).Node, reason)
		}
	}
	return out.String()
}

// checkPair reports a connection problem between two nodes and proposes a reconnect if that is safe.
func (d *doctor) checkPair(p *pair) {
	standAlone := p.isStandAlone()
	bothRunning := p.a.Running && p.b.Running
	if !standAlone && (p.isConnected() || !bothRunning) {
		return
	}
	if d.checkHandshake(p) {
		return
	}
	f := v1.DoctorFinding{Nodes: p.names(), Since: p.standAloneSince(), OutOfSyncKiB: p.outOfSyncKiB()}
	summary := fmt.Sprintf("%s and %s are not connected (%s).", p.a.Node, p.b.Node, p.describeStates())
	if standAlone {
		summary = fmt.Sprintf("The connection between %s and %s was dropped and DRBD does not retry it (%s).",
			p.a.Node, p.b.Node, p.describeStates())
	}
	interruptedResyncReason := d.resolveInterruptedResync(p)
	switch p.relation {
	case relationSplitBrain:
		f.Kind = v1.DoctorSplitBrain
	case relationUnrelated:
		f.Kind = v1.DoctorUnrelated
		summary += " Delete one of the two replicas and create it again; " +
			"it then gets a full resync from the other replicas."
	case relationPossibleSplitBrain:
		f.Kind = v1.DoctorPossibleSplitBrain
		summary += " The node with the older data may have writes of its own."
	default:
		f.Kind = v1.DoctorDisconnected
		if standAlone {
			f.Kind = v1.DoctorStandAlone
		} else if isolation := p.describeIsolation(); isolation != "" {
			summary += isolation
		} else {
			summary += " DRBD keeps retrying; check the network between the nodes." + p.adviseStalePrimary()
		}
	}
	obstacle, reason := p.reconnectSafety()
	if interruptedResyncReason != "" {
		obstacle, reason = "", interruptedResyncReason
	}
	if standAlone && obstacle != "" {
		summary += " " + obstacle
	}
	if standAlone {
		summary += d.disklessHints(p)
	}
	ineffective := standAlone && reason != "" && p.isReconnectIneffective()
	if ineffective {
		summary += " " + p.manualRepairAdvice()
	}
	f.Message = strings.Join(append([]string{summary}, p.details...), " ")
	d.addFinding(f)
	if !standAlone || reason == "" {
		return
	}
	action := v1.DoctorAction{
		Kind:        v1.DoctorReconnect,
		Node:        p.a.Node,
		Peer:        p.b.Node,
		Reason:      reason,
		Situation:   p.situationHash(),
		Ineffective: ineffective,
	}
	if n := d.disklessNodeToRestart(p); n != nil {
		action.Kind, action.Node, action.Peer = v1.DoctorRestart, n.Node, p.other(n).Node
		action.Reason = fmt.Sprintf("%s is diskless and not in use, and all diskful nodes are reachable, "+
			"so any newer data that it has seen no longer exists", n.Node)
	}
	d.out.SafeActions = append(d.out.SafeActions, action)
}

// disklessNodeToRestart returns the diskless node of the pair if it is not connected to any diskful node and
// may be rejecting its peer because it has seen newer data. It returns nil if there is no such node or if the
// newer data may still exist somewhere. Restarting the resource on an unused node makes DRBD forget which
// data it has seen.
func (d *doctor) disklessNodeToRestart(p *pair) *NodeFacts {
	n := p.disklessNode()
	if n == nil || n.inUse() || len(d.facts.Uninspected) > 0 {
		return nil
	}
	disk := p.other(n)
	if !d.hasLatestData(disk) || slices.ContainsFunc(d.facts.Nodes, func(o NodeFacts) bool {
		return !o.Diskless && n.Links[o.Node].State == drbd.Connected
	}) {
		return nil
	}
	return n
}

// hasLatestData reports whether all diskful nodes are reachable and have their disks attached, and n has all
// the data that any of them has.
func (d *doctor) hasLatestData(n *NodeFacts) bool {
	for i := range d.facts.Nodes {
		o := &d.facts.Nodes[i]
		if o.Diskless {
			continue
		}
		available := o.Reachable && o.Running && o.isAttached()
		if !available || (o != n && !hasAllDataOf(n, o)) {
			return false
		}
	}
	return true
}

// disklessNode returns the diskless node of the pair, or nil.
func (p *pair) disklessNode() *NodeFacts {
	for _, n := range []*NodeFacts{p.a, p.b} {
		if n.Diskless {
			return n
		}
	}
	return nil
}

// hasAllDataOf reports whether n has all the data that other has.
func hasAllDataOf(n, other *NodeFacts) bool {
	p, ok := newPair(n, other)
	if !ok {
		return false
	}
	return p.relation == relationSame || (p.relation == relationBehind && !p.isBehind[n.Node])
}

// isAttached reports whether DRBD has attached all disks of the node.
func (n *NodeFacts) isAttached() bool {
	for _, v := range n.Volumes {
		if v.Disk == drbd.DiskDiskless || v.Disk == drbd.DiskFailed {
			return false
		}
	}
	return len(n.Volumes) > 0
}

func (p *pair) describeStates() string {
	end := func(n, peer *NodeFacts) string {
		return n.Node + " reports " + cmp.Or(n.Links[peer.Node].State, "no connection state")
	}
	return end(p.a, p.b) + ", " + end(p.b, p.a)
}

// reconnectSafety returns either the obstacle to reconnecting the two nodes or the reason why reconnecting
// loses no data. Both are empty if neither is known. A reconnect alone never discards data, because DRBD
// compares the generation identifiers again.
func (p *pair) reconnectSafety() (obstacle, reason string) {
	if !p.a.Running || !p.b.Running {
		return "They can be connected once the DRBD resource is up on both nodes.", ""
	}
	bothDiskful := !p.a.Diskless && !p.b.Diskless
	if p.a.inUse() && p.b.inUse() && bothDiskful {
		return "Both are in use, so DRBD does not connect them. Stop using the resource on one of them.", ""
	}
	for _, n := range []*NodeFacts{p.a, p.b} {
		if p.isBehind[n.Node] && n.inUse() {
			return fmt.Sprintf("%s is in use with older data and cannot become a sync target until it is no "+
				"longer in use.", n.Node), ""
		}
	}
	switch {
	case p.a.Diskless || p.b.Diskless:
		return "", "one of the nodes is diskless, so their data cannot have diverged"
	case p.relation == relationSame && len(p.details) > 0:
		return "", "both nodes have the same data generation, so neither has writes that the other is missing"
	case p.relation == relationBehind && len(p.isBehind) == 0:
		return "", "neither node has ever had data"
	case p.relation == relationBehind:
		target := describe.List(slices.Sorted(maps.Keys(p.isBehind)))
		return "", fmt.Sprintf("the data generation of %s is an ancestor of its peer's, and %s, "+
			"so it has no writes of its own",
			target, cmp.Or(p.evidence, target+" has not started a new generation since"))
	}
	return "", ""
}

// disklessHints explains why the diskless node of a StandAlone pair, if there is one, may not reconnect.
func (d *doctor) disklessHints(p *pair) (hints string) {
	n := p.disklessNode()
	if n == nil {
		return ""
	}
	if n.inUse() {
		hints += fmt.Sprintf(" %s is diskless and in use. If it has seen newer data than %s has, "+
			"DRBD does not connect them until it is no longer in use.", n.Node, p.other(n).Node)
	}
	if len(d.facts.Uninspected) > 0 {
		hints += fmt.Sprintf(" If %s has seen newer data than %s has, that data may be on %s, "+
			"whose replica is inactive or being deleted. Activate that replica, or wait until it has been deleted.",
			n.Node, p.other(n).Node, describe.List(d.facts.Uninspected))
	}
	return hints
}
