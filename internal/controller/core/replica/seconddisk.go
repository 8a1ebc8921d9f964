package replica

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// IsSecondDiskVote reports whether r is getting the second disk of a resource for which a user has demanded a
// majority. A majority of two is both, so a third vote must come first. Automatic quorum starts only afterward.
func IsSecondDiskVote(w *model.World, r *model.Resource) bool {
	if !IsAddingDisk(r) || r.Deleting != nil {
		return false
	}
	d, ok := w.Definitions.Get(r.Definition)
	if !ok {
		return false
	}
	if quorum, isSet := w.UserQuorum(d); !isSet || quorum != drbd.QuorumMajority {
		return false
	}
	others := 0
	for o := range w.Resources.Under(d.Name) {
		if o.Node != r.Node && membership.HasDiskVote(o) && !IsAddingDisk(o) {
			others++
		}
	}
	return others == 1
}

// AwaitedThirdVote returns the node of a tiebreaker or another new disk that must connect before the new disk of r
// counts, or "".
func AwaitedThirdVote(w *model.World, r *model.Resource) string {
	if !IsSecondDiskVote(w, r) {
		return ""
	}
	for o := range w.Resources.Under(r.Definition) {
		isVoter := (o.Diskless == model.Tiebreaker && isDisklessVoter(o)) || IsSecondDiskVote(w, o)
		if o.Node != r.Node && isVoter && w.Online(o.Node) && !IsConnectedToAllDisks(w, o) {
			return o.Node
		}
	}
	return ""
}
