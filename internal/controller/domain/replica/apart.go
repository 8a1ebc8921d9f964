package replica

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Distance says why a replica is kept from some of its peers.
type Distance struct {
	Nodes   []string
	Because membership.Reason
	// Why and Fix are words for the user; Fix begins a sentence.
	Why, Fix string
}

// KeptApart lists whom a replica is kept from, and why.
func KeptApart(w *model.World, r *model.Resource) []Distance {
	if r.DRBD == nil {
		return nil
	}
	var out []Distance
	for _, why := range []model.ApartReason{model.ApartNewCopy, model.ApartOldData, model.ApartLostDisk, model.ApartNewDisk} {
		if nodes := r.DRBD.Membership.From(why); len(nodes) > 0 {
			d := Distance{Nodes: nodes, Because: membership.Reason(why)}
			d.Why, d.Fix = d.Because.Words(failedDisks(w, r))
			out = append(out, d)
		}
	}
	return out
}

// failedDisks names the nodes whose disks are not used and that keep from peers for it: the replica's
// own node if its disk has failed, else all nodes with a failed disk.
func failedDisks(w *model.World, r *model.Resource) string {
	var out []string
	for _, o := range Replicas(w, r.Definition) {
		mine := model.Key(o.Node) == model.Key(r.Node) || !HasDisk(r)
		if mine && HasDisk(o) && prop.IsTrue(o.Props[KeySkipDisk]) && o.DRBD != nil && len(o.DRBD.Membership.From(model.ApartOldData)) > 0 {
			out = append(out, o.Node)
		}
	}
	return strings.Join(out, ", ")
}
