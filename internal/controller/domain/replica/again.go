package replica

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// DeleteAgain orders a deletion once more that a node could not make. The node tries it at
// once, so that the call answers what is the case now, and not what was when it tried last.
func DeleteAgain(tx *model.Tx, r *model.Resource) {
	if st, ok := tx.ResourceStatus.Get(r.Definition, r.Node); !ok || st.Progress != model.ProgressFailed {
		return
	}
	next := *r
	next.Deletions++
	tx.PutResource(&next)
}
