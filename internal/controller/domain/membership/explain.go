package membership

// Explain returns user-facing text that says why two replicas are isolated and what ends the isolation.
// failedNodes names the nodes whose disks have failed and is used only for OldData. Both results are empty
// for reasons that concern a single replica, which are explained together with that replica.
func (r Reason) Explain(failedNodes string) (cause, fix string) {
	const afterUpdate = "It connects once the satellite on that node has received the new configuration."
	switch r {
	case NewReplica:
		return "a diskful replica was added while that node was unreachable, " +
			"and writes on that node would not reach the new replica", afterUpdate
	case LostDisk:
		return "DRBD on that node would count a diskful vote for this replica, which no longer has a disk", afterUpdate
	case NewDisk:
		return "a disk is being added on that node, and its vote would count here before that node knows about " +
			"the disk", afterUpdate
	case OldData:
		return "the data on that node may be stale, and DRBD would count the vote of the detached disk on " +
				failedNodes,
			"It connects once that node has connected to a replica with the latest data. " +
				"The latest data may exist only on the detached disk on " + failedNodes +
				": repair the disk and delete the property DrbdOptions/SkipDisk there, " +
				"so that the disk is attached again. Delete that replica only if its disk is permanently lost; " +
				"the other replicas then continue with the data they have."
	}
	return "", ""
}

// Label returns the name of the reason for display. It differs from the stored value where that is unclear.
func (r Reason) Label() string {
	if r == NewReplica {
		return "new replica"
	}
	return string(r)
}
