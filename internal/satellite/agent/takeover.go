package agent

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// taken tells whether a device that LINSTOR has made is taken over in this round.
func taken(want provider.Volume, have *provider.Observed) bool {
	takes, err := want.ShouldTakeOver(have)
	return takes || err != nil
}

func notThere(pc piece, resource string, pool provider.Pool, name string) error {
	return apierror.New(v1.FailNotFoundVolume, "Volume %d of resource '%s' cannot be taken over from LINSTOR.", pc.volume, resource).
		Because("'%s' is not found in %s, where LINSTOR's database says it is", name, pool.Backing).
		Fix("Bring the storage back (mount it, activate it, plug the disk in); if the data is really lost, delete the resource on this node and create it again.")
}

// untaken are the volumes of the resource whose devices only LINSTOR knows so far.
func (w *walk) untaken() []link.Volume {
	return slices.DeleteFunc(slices.Clone(w.spec.Volumes), func(v link.Volume) bool {
		return !v.TakeOver || w.made[v.UUID] || w.isDiskless(v.Pool)
	})
}

// identify looks for the identities that layers of LINSTOR's volumes bear. Until the controller
// has made them those of the volumes, nothing else is done. A layer that cannot be taken over
// is refused before anything is touched. It tells whether to go on.
func (w *walk) identify() (ready bool, err error) {
	volumes, ready := w.untaken(), true
	if len(volumes) == 0 {
		return true, nil
	}
	for _, l := range w.layers {
		if _, by := l.layer.(layer.Adopter); by {
			continue
		}
		id, able := l.layer.(layer.Identifier)
		if !able {
			return false, apierror.New(v1.FailSatelliteDoesNotSupportLayer, "Resource '%s' cannot be taken over from LINSTOR on this node.", w.spec.Name).
				Because("it has the layer %s, which cannot be taken over", l.layer.Kind()).
				Fix("Nothing was changed: its devices stay up as they are, and LINSTOR can go on with them.").Ref("RscDfn", w.spec.Name)
		}
		for _, v := range volumes {
			same, err := w.identity(l, id, v)
			if err != nil {
				return false, err
			}
			ready = ready && same
		}
	}
	return ready, nil
}

// identity compares what the device of a volume bears with what the volume has, and reports
// it where they differ.
func (w *walk) identity(l stacked, id layer.Identifier, v link.Volume) (same bool, err error) {
	pc := piece{volume: v.Number, pool: v.Pool}
	pool, _, obs, err := w.poolOf(pc)
	if err != nil {
		return false, err
	}
	name := StorageName(w.spec.Name, "", v.Number)
	have := found(obs, pool.Name, name)
	switch {
	case have == nil:
		return false, notThere(pc, w.spec.Name, pool, name)
	case have.Path == "":
		return false, apierror.New(v1.FailInvalidResourceState, "Volume %d of resource '%s' cannot be taken over from LINSTOR yet.", v.Number, w.spec.Name).
			Because("'%s' in %s is not active, so that its encryption cannot be looked at", name, pool.Backing).
			Fix("Activate it (lvchange --activate y, or losetup --find for an image); the rest goes by itself.")
	}
	seen := w.view.layers[l.layer.Kind()]
	if seen == nil || seen.err != nil {
		return false, apierror.New(v1.FailUnknownError, "The layer %s of resource '%s' could not be looked at.", l.layer.Kind(), w.spec.Name).
			Fix("Nothing is changed as long as the state is unknown; mend the cause on the node.")
	}
	is, err := id.Identity(w.ctx, w.a.cfg.Host, seen.seen, w.spec.Name, v.Number, have.Path)
	if err != nil || is == v.UUID {
		return err == nil, err
	}
	w.reports[v.Number].Identity = is
	w.plan.waiting = append(w.plan.waiting, fmt.Sprintf("volume %d gets the identity that its %s header has", v.Number, l.layer.Kind()))
	return false, nil
}
