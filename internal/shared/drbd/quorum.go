package drbd

import (
	"cmp"
	"fmt"
	"slices"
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
	// needed. It counts for quorum, but not when deciding what the resource needs after the deletion.
	DeletionDeferred bool
	// Deleting and Inactive replicas are not counted.
	Deleting bool
	Inactive bool
	// InUse is set if the replica's device is in use.
	InUse  bool
	Online bool
	// Kernel is the DRBD module version on the node. It is unknown while the node is offline.
	Kernel Version
}

func (m *Member) isCounted() bool { return !m.Deleting && !m.Inactive }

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
}

// Values of DRBD's quorum option.
const (
	QuorumMajority = "majority"
	QuorumOff      = "off"
)

// QuorumDecision is the desired value of the quorum option and the reason for it.
type QuorumDecision struct {
	Value string
	// Changed is set if Value differs from the definition's current value.
	Changed bool
	Reason  string
}

type memberCount struct {
	diskful, voters, tiebreakers int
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
		case m.Client:
		case m.Tiebreaker:
			c.tiebreakers++
		default:
			c.voters++
		}
		if m.Kernel.Known() && !m.Kernel.AtLeast(firstQuorum) && c.noQuorumSupport == nil {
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

// Quorum decides the value of DRBD's quorum option. Quorum requires three disks, or two disks and a diskless
// voter. A disk counts until it has been removed, because without quorum its node could serve stale data
// while it is disconnected from the others.
func Quorum(in QuorumInput) QuorumDecision {
	c := countMembers(currentMembers(in.Members))
	votes := c.voters + c.tiebreakers
	d := QuorumDecision{Value: QuorumOff}
	switch {
	case in.SetBy == QuorumByUser:
		d.Value = cmp.Or(in.UserValue, QuorumMajority)
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is %s because a user has set it; "+
			"it is not managed automatically.", in.Resource, d.Value)
	case c.noQuorumSupport != nil:
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is off, because node '%s' has DRBD %s; %s or newer is needed.",
			in.Resource, c.noQuorumSupport.Node, c.noQuorumSupport.Kernel, firstQuorum)
	case c.diskful >= 3:
		d.Value = QuorumMajority
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is majority: with %d diskful replicas, "+
			"a disconnected replica is outvoted.", in.Resource, c.diskful)
	case c.diskful == 2 && votes >= 1:
		d.Value = QuorumMajority
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is majority: with two disks, a diskless node breaks the tie.",
			in.Resource)
	case c.diskful == 2:
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is off: with two disks and no tiebreaker, "+
			"the loss of either would stop all writes.", in.Resource)
	default:
		d.Reason = fmt.Sprintf("Quorum of resource '%s' is off: it has %s, but needs at least two and a third vote.",
			in.Resource, diskfulReplicas(c.diskful))
	}
	d.Changed = in.Current != d.Value
	return d
}

// TiebreakerAction is the next action regarding a resource's tiebreaker.
type TiebreakerAction string

// Tiebreaker actions.
const (
	TiebreakerKeep     TiebreakerAction = "keep"
	TiebreakerCreate   TiebreakerAction = "create"
	TiebreakerDelete   TiebreakerAction = "delete"
	TiebreakerTakeOver TiebreakerAction = "take over"
	// TiebreakerPromote turns a tiebreaker that is in use into an ordinary diskless replica.
	TiebreakerPromote TiebreakerAction = "promote"
)

// TiebreakerDecision is a tiebreaker action and the reason for it.
type TiebreakerDecision struct {
	Action TiebreakerAction
	// Node is the node of the affected replica. It is empty for TiebreakerCreate, because the placer chooses
	// the node.
	Node string
	// ToDiskless is set if the replica that becomes the tiebreaker must first remove its disk.
	ToDiskless bool
	Reason     string
}

// TiebreakerWanted reports whether a resource should have a tiebreaker, and why.
func TiebreakerWanted(in QuorumInput) (bool, string) {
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
		return false, fmt.Sprintf("it has %s, which cannot be split into equal halves", diskfulReplicas(c.diskful))
	case c.diskful%2 != 0:
		return false, fmt.Sprintf("it has %s, an odd number, so one side of a split always has a majority",
			diskfulReplicas(c.diskful))
	case c.voters > 0:
		return false, "a diskless replica already breaks the tie"
	}
	return true, fmt.Sprintf("it has %s, an even number, which can be split into equal halves",
		diskfulReplicas(c.diskful))
}

// Tiebreaker decides the next tiebreaker action. Callers repeat it after each change.
func Tiebreaker(in QuorumInput) TiebreakerDecision {
	members := slices.SortedFunc(slices.Values(in.Members), func(a, b Member) int {
		return cmp.Compare(a.Node, b.Node)
	})
	if i := slices.IndexFunc(members, func(m Member) bool { return m.Tiebreaker && m.isCounted() && m.InUse }); i >= 0 {
		return TiebreakerDecision{
			Action: TiebreakerPromote,
			Node:   members[i].Node,
			Reason: fmt.Sprintf("The tiebreaker of resource '%s' on node '%s' is in use, "+
				"so it becomes an ordinary diskless replica.", in.Resource, members[i].Node),
		}
	}
	wanted, reason := TiebreakerWanted(in)
	var tiebreakers []Member
	for _, m := range members {
		if m.Tiebreaker && m.isCounted() {
			tiebreakers = append(tiebreakers, m)
		}
	}
	switch {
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

// addTiebreaker prefers to reuse a replica that is being deleted, so that no new replica has to be placed.
func addTiebreaker(in QuorumInput, members []Member, reason string) TiebreakerDecision {
	candidates := slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		canVote := !m.Inactive && !m.Client && m.Online
		return !m.Deleting || !canVote
	})
	// Prefer a diskless replica, which only needs its flags changed. A diskful replica has to remove its
	// disk.
	slices.SortStableFunc(candidates, func(a, b Member) int { return cmp.Compare(diskfulLast(a), diskfulLast(b)) })
	if len(candidates) == 0 {
		return TiebreakerDecision{
			Action: TiebreakerCreate,
			Reason: fmt.Sprintf("Resource '%s' gets a tiebreaker: %s.", in.Resource, reason),
		}
	}
	m := candidates[0]
	return TiebreakerDecision{
		Action:     TiebreakerTakeOver,
		Node:       m.Node,
		ToDiskless: !m.Diskless,
		Reason: fmt.Sprintf(
			"The replica of resource '%s' on node '%s' becomes the tiebreaker instead of being deleted: %s.",
			in.Resource, m.Node, reason),
	}
}

func diskfulLast(m Member) int {
	if m.Diskless {
		return 0
	}
	return 1
}

// removeSurplusTiebreaker deletes an unneeded tiebreaker if its node is online.
func removeSurplusTiebreaker(in QuorumInput, tiebreakers []Member, wanted bool, reason string) TiebreakerDecision {
	if wanted {
		reason = "it has another tiebreaker"
		// Keep the first tiebreaker that is online.
		slices.SortStableFunc(tiebreakers, func(a, b Member) int { return cmp.Compare(offlineLast(a), offlineLast(b)) })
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

func offlineLast(m Member) int {
	if m.Online {
		return 0
	}
	return 1
}

func diskfulReplicas(n int) string {
	if n == 1 {
		return "1 diskful replica"
	}
	return fmt.Sprintf("%d diskful replicas", n)
}
