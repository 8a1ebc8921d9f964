package drbd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// Member is the view of one replica that the quorum rules need.
type Member struct {
	Node string
	// Diskless is set if the replica has no disk or is about to lose it. A Client is diskless and has no
	// vote.
	Diskless   bool
	Client     bool
	Tiebreaker bool
	// RemovingDisk is set for a Diskless replica whose disk may still exist. This includes a replica whose
	// disk removal was canceled and that is about to get a disk again.
	RemovingDisk bool
	// DeletionDeferred is set for a Deleting replica that keeps running because its data or its vote is
	// needed. The quorum decision counts such a replica. The tiebreaker decision does not, because it plans
	// for the time after the deletion.
	DeletionDeferred bool
	// Deleting and Inactive replicas are not counted.
	Deleting bool
	Inactive bool
	// InTiedZone is set if the replica may fail together with half of the disks. A diskless voter elsewhere is a
	// witness.
	InTiedZone bool
	// InUse is set if the replica's device is in use.
	InUse  bool
	Online bool
	// Kernel is the DRBD module version on the node. It is unknown while the node is offline.
	Kernel Version
}

func (m *Member) isCounted() bool { return !m.Deleting && !m.Inactive }

func (m *Member) isWitness() bool {
	isVoter := m.Diskless && !m.Client && m.isCounted()
	return isVoter && !m.InTiedZone
}

// HasWitness reports whether a diskless voter is outside the tied zones.
func HasWitness(members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return m.isWitness() })
}

// DisklessPairConnects reports whether two diskless nodes need a connection. DRBD on a diskless node always counts its
// own vote, so it must know all diskless voters. Otherwise, both sides of a partition could win the same tie.
func DisklessPairConnects(hasVote, peerHasVote bool) bool { return hasVote || peerHasVote }

// QuorumSetBy says whether the rules or a user control the quorum option.
type QuorumSetBy string

// Values of QuorumSetBy.
const (
	QuorumByRules QuorumSetBy = "rules"
	QuorumByUser  QuorumSetBy = "user"
)

// QuorumInput is the input of the quorum and tiebreaker rules.
type QuorumInput struct {
	Resource string
	Members  []Member
	SetBy    QuorumSetBy
	// UserValue is the quorum value that the user has set; empty if there is none.
	UserValue string
	// Current is the definition's current quorum value; empty if there is none.
	Current string
	// AutoTiebreaker is the value of DrbdOptions/auto-add-quorum-tiebreaker.
	AutoTiebreaker bool
	// MayAddWitness is set if a tiebreaker can now be created outside the tied zones.
	MayAddWitness bool
}

// Values of DRBD's quorum option.
const (
	QuorumMajority = "majority"
	QuorumOff      = "off"
)

// RequiredVotes returns how many votes a value of the options quorum and quorum-minimum-redundancy asks for.
func RequiredVotes(option string, voters int) int {
	switch option {
	case "", QuorumOff:
		return 0
	case QuorumMajority:
		return voters/2 + 1
	}
	if n, err := strconv.Atoi(option); err == nil {
		return n
	}
	return voters // "all"
}

// QuorumDecision is the desired value of the quorum option and the reason for it.
type QuorumDecision struct {
	Value string
	// Changed is set if Value differs from the definition's current value.
	Changed bool
	Reason  string
}

type memberCount struct {
	diskful, disklessVoters, tiebreakers int
	// tiedVoters are those of the disklessVoters that are in a tied zone.
	tiedVoters int
	// removingDisk lists the nodes whose disk is being removed. They are counted as diskless.
	removingDisk []string
	// noQuorumSupport is a member whose DRBD version has no usable quorum; nil if there is none.
	noQuorumSupport *Member
}

func countMembers(members []Member) memberCount {
	var c memberCount
	for i := range members {
		m := &members[i]
		if !m.isCounted() {
			continue
		}
		if m.RemovingDisk {
			c.removingDisk = append(c.removingDisk, m.Node)
		}
		switch {
		case !m.Diskless:
			c.diskful++
		case m.Client: // has no vote
		case m.Tiebreaker:
			c.tiebreakers++
		case m.InTiedZone:
			c.disklessVoters++
			c.tiedVoters++
		default:
			c.disklessVoters++
		}
		if m.Kernel.Known() && !m.Kernel.AtLeast(minQuorumVersion) && c.noQuorumSupport == nil {
			c.noQuorumSupport = m
		}
	}
	return c
}

// currentMembers returns the members as they exist now, including disks that are being removed and replicas
// whose deletion is deferred.
func currentMembers(members []Member) []Member {
	out := slices.Clone(members)
	for i := range out {
		m := &out[i]
		m.Diskless = m.Diskless && !m.RemovingDisk
		if m.DeletionDeferred {
			m.Deleting, m.Inactive = false, false
		}
	}
	return out
}

// DecideQuorum decides the value of DRBD's quorum option. Quorum requires three disks, or two disks and a diskless
// voter. A disk counts until it has been removed, because without quorum its node could serve stale data
// while it is disconnected from the others.
func DecideQuorum(in QuorumInput) QuorumDecision {
	c := countMembers(currentMembers(in.Members))
	disklessVotes := c.disklessVoters + c.tiebreakers
	d := QuorumDecision{Value: QuorumOff}
	switch {
	case in.SetBy == QuorumByUser:
		d.Value = cmp.Or(in.UserValue, QuorumMajority)
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is %s because a user has set it; "+
			"it is not managed automatically.", in.Resource, d.Value)
	case c.noQuorumSupport != nil:
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is off, because node '%s' has DRBD %s; %s or newer is needed.",
			in.Resource, c.noQuorumSupport.Node, c.noQuorumSupport.Kernel, minQuorumVersion)
	case c.diskful >= 3:
		d.Value = QuorumMajority
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is majority: with %d diskful replicas, "+
			"a disconnected replica is outvoted.", in.Resource, c.diskful)
	case c.diskful == 2 && disklessVotes >= 1:
		d.Value = QuorumMajority
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is majority: with two disks, a diskless node breaks the tie.",
			in.Resource)
	case c.diskful == 2:
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is off: with two disks and no tiebreaker, "+
			"the loss of either would stop all writes.", in.Resource)
	default:
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is off: it has %s, "+
			"but quorum needs at least two disks and a third vote.",
			in.Resource, formatDiskfulCount(c.diskful))
	}
	d.Changed = in.Current != d.Value
	return d
}

// TiebreakerAction is the next action regarding a resource's tiebreaker.
type TiebreakerAction string

// Tiebreaker actions.
const (
	TiebreakerKeep   TiebreakerAction = "keep"
	TiebreakerCreate TiebreakerAction = "create"
	TiebreakerDelete TiebreakerAction = "delete"
	// TiebreakerReuseReplica cancels the deletion of a replica and makes it the tiebreaker.
	TiebreakerReuseReplica TiebreakerAction = "take over"
	// TiebreakerToDiskless turns a tiebreaker that is in use into an ordinary diskless replica.
	TiebreakerToDiskless TiebreakerAction = "promote"
)

// TiebreakerDecision is a tiebreaker action and the reason for it.
type TiebreakerDecision struct {
	Action TiebreakerAction
	// Node is the node of the affected replica. It is empty for TiebreakerCreate, because the placer chooses
	// the node.
	Node string
	// RemoveDisk is set if the replica that becomes the tiebreaker must first remove its disk.
	RemoveDisk bool
	Reason     string
}

// NeedsTiebreaker reports whether a resource should have a tiebreaker, and why.
func NeedsTiebreaker(in QuorumInput) (bool, string) {
	c := countMembers(in.Members)
	switch {
	case !in.AutoTiebreaker:
		return false, "tiebreakers are not added automatically (DrbdOptions/auto-add-quorum-tiebreaker)"
	case in.SetBy == QuorumByUser && cmp.Or(in.UserValue, QuorumMajority) == QuorumOff:
		return false, "a user has disabled quorum"
	case c.noQuorumSupport != nil:
		return false, fmt.Sprintf("node '%s' has DRBD %s, which has no usable quorum",
			c.noQuorumSupport.Node, c.noQuorumSupport.Kernel)
	case c.diskful < 2:
		return false, fmt.Sprintf("it has %s, which cannot be split into equal halves", formatDiskfulCount(c.diskful))
	case c.diskful%2 != 0:
		return false, fmt.Sprintf("it has %s, an odd number, so one side of a network partition always has a majority",
			formatDiskfulCount(c.diskful))
	case c.disklessVoters > c.tiedVoters, c.disklessVoters > 0 && !in.MayAddWitness && !HasWitness(in.Members):
		return false, "a diskless replica already breaks the tie"
	}
	return true, fmt.Sprintf("it has %s, an even number, which can be split into equal halves",
		formatDiskfulCount(c.diskful))
}

// DecideTiebreaker decides the next tiebreaker action. Callers repeat it after each change.
func DecideTiebreaker(in QuorumInput) TiebreakerDecision {
	members := slices.SortedFunc(slices.Values(in.Members), func(a, b Member) int {
		return cmp.Compare(a.Node, b.Node)
	})
	if i := slices.IndexFunc(members, func(m Member) bool { return m.Tiebreaker && m.isCounted() && m.InUse }); i >= 0 {
		return TiebreakerDecision{
			Action: TiebreakerToDiskless,
			Node:   members[i].Node,
			Reason: fmt.Sprintf("The tiebreaker of resource '%s' on node '%s' is in use, "+
				"so it becomes an ordinary diskless replica.", in.Resource, members[i].Node),
		}
	}
	wanted, reason := NeedsTiebreaker(in)
	var tiebreakers []Member
	for _, m := range members {
		if m.Tiebreaker && m.isCounted() {
			tiebreakers = append(tiebreakers, m)
		}
	}
	switch {
	case wanted && in.MayAddWitness && !HasWitness(members):
		return addWitness(in, members)
	case wanted && len(tiebreakers) == 0:
		return addTiebreaker(in, members, reason)
	case wanted && len(tiebreakers) == 1:
		return TiebreakerDecision{
			Action: TiebreakerKeep,
			Node:   tiebreakers[0].Node,
			Reason: fmt.Sprintf("Resource '%s' keeps its tiebreaker: %s.", in.Resource, reason),
		}
	case len(tiebreakers) == 0:
		return TiebreakerDecision{
			Action: TiebreakerKeep,
			Reason: fmt.Sprintf("Resource '%s' needs no tiebreaker: %s.", in.Resource, reason),
		}
	}
	if removing := countMembers(members).removingDisk; len(removing) > 0 && !wanted {
		return TiebreakerDecision{
			Action: TiebreakerKeep,
			Node:   tiebreakers[0].Node,
			Reason: fmt.Sprintf("Resource '%s' keeps its tiebreaker until the disk on node '%s' has been removed.",
				in.Resource, removing[0]),
		}
	}
	return removeSurplusTiebreaker(in, tiebreakers, wanted, reason)
}

// addWitness adds a tiebreaker outside the tied zones. Other tiebreakers are deleted afterwards.
func addWitness(in QuorumInput, members []Member) TiebreakerDecision {
	outside := slices.DeleteFunc(members, func(m Member) bool { return m.InTiedZone })
	return addTiebreaker(in, outside, "half of its disks can fail with one zone, so it needs a vote in another zone")
}

// addTiebreaker prefers to reuse a replica that is being deleted, so that no new replica has to be placed.
func addTiebreaker(in QuorumInput, members []Member, reason string) TiebreakerDecision {
	candidates := slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		canVote := !m.Inactive && !m.Client && m.Online
		return !m.Deleting || !canVote
	})
	// Prefer a diskless replica, which only needs its flags changed. A diskful replica has to remove its
	// disk.
	slices.SortStableFunc(candidates, func(a, b Member) int {
		return cmp.Compare(diskfulLastRank(a), diskfulLastRank(b))
	})
	if len(candidates) == 0 {
		return TiebreakerDecision{
			Action: TiebreakerCreate,
			Reason: fmt.Sprintf("Resource '%s' needs a tiebreaker: %s.", in.Resource, reason),
		}
	}
	m := candidates[0]
	return TiebreakerDecision{
		Action:     TiebreakerReuseReplica,
		Node:       m.Node,
		RemoveDisk: !m.Diskless,
		Reason: fmt.Sprintf(
			"The replica of resource '%s' on node '%s' becomes the tiebreaker instead of being deleted: %s.",
			in.Resource, m.Node, reason),
	}
}

func diskfulLastRank(m Member) int {
	if m.Diskless {
		return 0
	}
	return 1
}

// removeSurplusTiebreaker deletes an unneeded tiebreaker if its node is online.
func removeSurplusTiebreaker(in QuorumInput, tiebreakers []Member, wanted bool, reason string) TiebreakerDecision {
	if wanted {
		reason = "it has another tiebreaker"
		// Keep a witness, and among equals the first tiebreaker that is online.
		slices.SortStableFunc(tiebreakers, func(a, b Member) int {
			return cmp.Or(witnessFirstRank(a)-witnessFirstRank(b), offlineLastRank(a)-offlineLastRank(b))
		})
		tiebreakers = tiebreakers[1:]
	}
	for _, m := range tiebreakers {
		if m.Online {
			return TiebreakerDecision{
				Action: TiebreakerDelete,
				Node:   m.Node,
				Reason: fmt.Sprintf("The tiebreaker of resource '%s' on node '%s' is deleted: %s.",
					in.Resource, m.Node, reason),
			}
		}
	}
	return TiebreakerDecision{
		Action: TiebreakerKeep,
		Node:   tiebreakers[0].Node,
		Reason: fmt.Sprintf(
			"The tiebreaker of resource '%s' on node '%s' is not needed (%s), but stays until the node is online.",
			in.Resource, tiebreakers[0].Node, reason),
	}
}

func witnessFirstRank(m Member) int {
	if m.InTiedZone {
		return 1
	}
	return 0
}

func offlineLastRank(m Member) int {
	if m.Online {
		return 0
	}
	return 1
}

func formatDiskfulCount(n int) string {
	if n == 1 {
		return "1 diskful replica"
	}
	return fmt.Sprintf("%d diskful replicas", n)
}
