package membership

// Explain returns user-facing text that says why two replicas are isolated and what ends the isolation.
// failedNodes names the nodes whose disks have failed and is used only for PeerMayBeStale. Both results are
// empty for reasons that concern a single replica, such as Inactive, because those are explained together
// with that replica.
func (r Reason) Explain(failedNodes string) (cause, fix string) {
	const afterUpdate = "It connects once the satellite on that node has received the new configuration."
	switch r {
	case PeerUnawareOfNewReplica:
		return "a diskful replica was added while that node was unreachable, " +
			"and writes on that node would not reach the new replica", afterUpdate
	case PeerUnawareOfRemovedDisk:
		return "this replica has become diskless, but DRBD on that node still has it configured as diskful and would " +
			"count it toward quorum", afterUpdate
	case PeerUnawareOfOwnDisk:
		return "that node is getting a disk but has not received its new configuration yet, " +
			"and the disk would already count toward quorum here", afterUpdate
	case PeerWasOvertaken:
		return "another node has taken over from that diskless Primary, whose writes must not reach the newer data",
			"Stop the application on that node. It connects once its satellite reports that it is Secondary."
	case PeerMissedTakeover:
		return "that node has missed the takeover from a diskless Primary, and may still be connected to it",
			afterUpdate
	case PeerMayBeStale:
		return "the data on that node may be stale, and a connection could give it quorum because DRBD still counts " +
				"the failed disk on " +
				failedNodes,
			"It connects once that node has connected to a replica with the latest data. " +
				"The latest data may exist only on the detached disk on " + failedNodes +
				": repair the disk and delete the property DrbdOptions/SkipDisk there, " +
				"so that the disk is attached again. Delete that replica only if its disk is permanently lost; " +
				"the other replicas then continue with the data they have."
	}
	return "", ""
}

// Label returns the name of the reason for display. Some of the stored values use older wording.
func (r Reason) Label() string {
	switch r {
	case PeerUnawareOfNewReplica:
		return "new replica"
	case PeerUnawareOfRemovedDisk:
		return "removed disk"
	case PeerMayBeStale:
		return "stale data"
	}
	return string(r)
}
