package membership

// Words says to a user why two replicas are kept apart, and what ends that. failed names the
// nodes whose disks have failed; only OldData speaks of them. Both are empty for reasons that
// are about one replica alone: they are explained with that replica.
func (r Reason) Words(failed string) (why, fix string) {
	const told = "It connects once the satellite there has been told."
	switch r {
	case NewCopy:
		return "another copy was added while that node could not be reached, and what is written there would not reach that copy", told
	case LostDisk:
		return "DRBD there would count this replica's vote as that of a disk, which it has no more", told
	case NewDisk:
		return "a disk is being added there, and its vote would count here before that node has heard of it", told
	case OldData:
		return "the data there may be old, and DRBD would count the vote of the unused disk of " + failed,
			"It connects once that node has met a replica with the newest data. The newest data may be on the unused disk of " + failed +
				" alone: mend the disk and delete property DrbdOptions/SkipDisk there, so that it is tried again. Only where it is lost for good, delete the replica there: the others then go on with what they have."
	}
	return "", ""
}
