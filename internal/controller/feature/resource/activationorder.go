package resource

// The last active disk of a resource can be written alone. While that disk is inactive or offline, the others must
// therefore not become usable. A single one waits for it on its node, but two could form a majority.

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// markLoneDisk sets model.Resource.RanAlone after the deactivation of res, which is the replica as it was before.
func markLoneDisk(tx *model.Tx, res *model.Resource) {
	if res.DRBD == nil || !replica.HasActiveDisk(res) || replica.LoneDisk(tx.World, res.Definition) != nil {
		return
	}
	switch others := otherActiveDisks(tx.World, res); len(others) {
	case 0:
		deactivated, _ := tx.Resources.Get(res.Definition, res.Node)
		replica.SetRanAlone(tx, deactivated, true)
	case 1:
		replica.SetRanAlone(tx, others[0], true)
	}
}

// checkActivationOrder refuses to activate a second disk without the one that ran alone.
func checkActivationOrder(w *model.World, res *model.Resource) error {
	lone := replica.LoneDisk(w, res.Definition)
	isInactiveDisk := res.Inactive && res.Diskless == model.Diskful
	if !isInactiveDisk || lone == nil || lone.Node == res.Node {
		return nil
	}
	isRunning := !lone.Inactive && w.Online(lone.Node)
	isOther := func(o *model.Resource) bool { return o.Node != lone.Node }
	if isRunning || !slices.ContainsFunc(otherActiveDisks(w, res), isOther) {
		return nil
	}
	err := apierror.New(v1.FailInvalidResourceState, "Cannot activate resource '%s' on node '%s' yet.",
		res.Definition, res.Node).
		Because("the disk on node '%s' was the last active one, and may have newer data", lone.Node).
		Ref("RscDfn", res.Definition).Ref("Node", res.Node)
	if !w.Online(lone.Node) {
		return err.Fix("Start that node. If it will never return, run 'node lost %s'.", lone.Node)
	}
	return err.Fix("Run 'resource activate %s %s' first.", lone.Node, res.Definition)
}

func otherActiveDisks(w *model.World, res *model.Resource) []*model.Resource {
	return slices.DeleteFunc(replica.Replicas(w, res.Definition), func(o *model.Resource) bool {
		return o.Node == res.Node || !replica.HasActiveDisk(o)
	})
}
