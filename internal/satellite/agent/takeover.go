package agent

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// needsTakeOver reports whether a device that LINSTOR created is taken over in this round.
func needsTakeOver(want provider.Volume, have *provider.ObservedDevice) bool {
	should, err := want.ShouldTakeOver(have)
	return should || err != nil
}

func takeOverMissingError(pd poolDevice, resource string, pool provider.Pool, name string) error {
	return apierror.New(v1.FailNotFoundVolume, "Volume %d of resource '%s' cannot be taken over from LINSTOR.",
		pd.volume, resource).
		Because("'%s' does not exist in %s, where LINSTOR's database places it", name, pool.Backing).
		Fix("Make the storage available again (mount it, activate it or reconnect the disk). " +
			"If the data is permanently lost, delete the resource on this node and create it again.")
}

// volumesToTakeOver returns the volumes of the resource whose devices have not been taken over from LINSTOR
// yet.
func (w *planner) volumesToTakeOver() []link.Volume {
	return slices.DeleteFunc(slices.Clone(w.spec.Volumes), func(v link.Volume) bool {
		return !v.TakeOver || w.completed[v.UUID] || w.isDiskless(v.Pool)
	})
}

// identify reads the UUIDs from the layer headers of LINSTOR's volumes and reports whether planning may
// proceed. Nothing else is done until the controller has assigned those UUIDs to the volumes. A layer that
// cannot be taken over is rejected before anything is changed.
func (w *planner) identify() (ready bool, err error) {
	volumes, ready := w.volumesToTakeOver(), true
	if len(volumes) == 0 {
		return true, nil
	}
	for _, l := range w.layers {
		if _, isAdopter := l.layer.(layer.Adopter); isAdopter {
			continue
		}
		id, ok := l.layer.(layer.Identifier)
		if !ok {
			return false, apierror.New(v1.FailSatelliteDoesNotSupportLayer,
				"Resource '%s' cannot be taken over from LINSTOR on this node.", w.spec.Name).
				Because("its %s layer cannot be taken over", l.layer.Kind()).
				Fix("Nothing was changed. The devices stay up, and LINSTOR can continue to manage them.").
				Ref("RscDfn", w.spec.Name)
		}
		for _, v := range volumes {
			same, err := w.checkIdentity(l, id, v)
			if err != nil {
				return false, err
			}
			ready = ready && same
		}
	}
	return ready, nil
}

// checkIdentity compares the UUID in a device's header with the volume's UUID. If they differ, it adds the
// header's UUID to the report.
func (w *planner) checkIdentity(l scannedLayer, id layer.Identifier, v link.Volume) (same bool, err error) {
	pd := poolDevice{volume: v.Number, pool: v.Pool}
	pool, _, obs, err := w.poolOf(pd)
	if err != nil {
		return false, err
	}
	name := StorageName(w.spec.Name, "", v.Number)
	have := findDevice(obs, pool.Name, name)
	switch {
	case have == nil:
		return false, takeOverMissingError(pd, w.spec.Name, pool, name)
	case have.Path == "":
		return false, apierror.New(v1.FailInvalidResourceState,
			"Volume %d of resource '%s' cannot be taken over from LINSTOR yet.", v.Number, w.spec.Name).
			Because("'%s' in %s is not active, so its encryption header cannot be read", name, pool.Backing).
			Fix("Activate it (lvchange --activate y, or losetup --find for an image). " +
				"The takeover then continues automatically.")
	}
	layerScan := w.view.layers[l.layer.Kind()]
	if layerScan == nil || layerScan.err != nil {
		return false, apierror.New(v1.FailUnknownError, "Cannot scan the %s layer of resource '%s'.",
			l.layer.Kind(), w.spec.Name).
			Fix("Fix the cause on the node. Nothing is changed while the state is unknown.")
	}
	uuid, err := id.Identity(w.ctx, w.a.cfg.Host, layerScan.layerState, w.spec.Name, v.Number, have.Path)
	if err != nil || uuid == v.UUID {
		return err == nil, err
	}
	w.reports[v.Number].Identity = uuid
	w.plan.waiting = append(w.plan.waiting,
		fmt.Sprintf("waiting for volume %d to be assigned the UUID from its %s header", v.Number, l.layer.Kind()))
	return false, nil
}
