package replica

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// RetryDeletion requests a failed deletion again. The node retries immediately, so that the API response
// reflects the current state and not the previous attempt.
func RetryDeletion(tx *model.Tx, r *model.Resource) {
	if st, ok := tx.ResourceStatus.Get(r.Definition, r.Node); !ok || st.Progress != model.ProgressFailed {
		return
	}
	next := *r
	next.DeletionCount++
	tx.PutResource(&next)
}
