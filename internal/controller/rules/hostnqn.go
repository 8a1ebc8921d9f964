package rules

import (
	"regexp"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// hostNQNPattern matches the names that are safe as directory names on the target.
var hostNQNPattern = regexp.MustCompile(`^\w[\w.:-]{0,222}$`)

// recordHostNQNs stores the names with which NVMe initiators are connected, so that their target admits them even
// while their satellites are offline.
func recordHostNQNs(tx *model.Tx, d *model.Definition) {
	for r := range tx.Base().Resources.Under(d.Name) {
		if r.Diskless == model.NVMeInitiator {
			recordHostNQN(tx, d.Name, r.Node)
		}
	}
}

func recordHostNQN(tx *model.Tx, definition, node string) {
	r, exists := tx.Resources.Get(definition, node)
	if !exists {
		return
	}
	st, isCurrent := replica.CurrentStatus(tx.World, r)
	if !isCurrent || len(st.Volumes) == 0 {
		return
	}
	for _, l := range st.Volumes[0].Layers {
		if l.HostNQN != r.HostNQN && hostNQNPattern.MatchString(l.HostNQN) {
			next := *r
			next.HostNQN = l.HostNQN
			tx.PutResource(&next)
		}
	}
}
