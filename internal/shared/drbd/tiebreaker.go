package drbd

import "fmt"

// TiebreakerDeletion is the outcome of a user's request to delete a tiebreaker.
type TiebreakerDeletion struct {
	// Keep is set if the replica stays unchanged.
	Keep bool
	// AutoTiebreaker is the new value of the definition's DrbdOptions/auto-add-quorum-tiebreaker.
	AutoTiebreaker bool
	Reason         string
}

// DeleteTiebreaker interprets a user's request to delete a tiebreaker. It means that the resource should have
// no tiebreaker or, with keep_tiebreaker, that the rules should keep managing it.
func DeleteTiebreaker(resource, node string, keep bool) TiebreakerDeletion {
	if keep {
		return TiebreakerDeletion{
			Keep:           true,
			AutoTiebreaker: true,
			Reason: fmt.Sprintf("The tiebreaker of resource '%s' on node '%s' is kept because "+
				"keep_tiebreaker is set.", resource, node),
		}
	}
	return TiebreakerDeletion{Reason: fmt.Sprintf(
		"The tiebreaker of resource '%s' on node '%s' was deleted by a user, so it is not replaced: "+
			"DrbdOptions/auto-add-quorum-tiebreaker is set to False.", resource, node)}
}

// CreateOnTiebreaker interprets a user's request for a replica on a node that has the tiebreaker. The
// tiebreaker becomes an ordinary replica, and gets a disk if the request is for a diskful replica.
func CreateOnTiebreaker(resource, node string, diskful bool) (toDiskful bool, reason string) {
	if diskful {
		return true, fmt.Sprintf("The tiebreaker of resource '%s' on node '%s' gets a disk.", resource, node)
	}
	return false, fmt.Sprintf("The tiebreaker of resource '%s' on node '%s' becomes an ordinary diskless replica.",
		resource, node)
}
