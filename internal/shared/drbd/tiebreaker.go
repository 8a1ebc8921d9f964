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
