package risk

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// WithoutConnection returns a clause that says why closing the connection between two nodes could harm a node that
// uses the resource, or "". The users lose no more than if one of the two nodes failed.
func (l Layout) WithoutConnection(a, b string) (cause string) {
	switch {
	case l.inUse == 0:
		return ""
	case l.inUse.len() > 1:
		return l.describe(l.inUse) + " use it at the same time"
	}
	ends := l.selectMembers(func(node string) bool { return strings.EqualFold(node, a) || strings.EqualFold(node, b) })
	if drbd.RequiredVotes(l.quorum, l.diskVotes.len()) == 0 && ends&^l.disks == 0 {
		return "it has no quorum, so both disks could be used at the same time"
	}
	for i := range l.members {
		if !(ends &^ l.inUse).has(i) {
			continue
		}
		impact := l.without(1 << i)
		if !impact.Stops() {
			return ""
		}
		cause = impact.Cause
	}
	return cause
}
