package rules

// The deletion of the last copies of data begins with a stop; see replica.CheckStop. Like the destruction gate, the
// rules find such a deletion in the difference that a transaction makes, whichever code has requested it.

import (
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/destruction"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// stopBeforeDeletion withholds the grants of a deletion until the devices are gone, and cancels it if one is opened.
func stopBeforeDeletion(tx *model.Tx, d *model.Definition) {
	if d.Rollback != nil && d.Deleting != nil {
		return // a rollback stops the replicas before it marks them
	}
	if !hasDeletion(tx, d) {
		return
	}
	startStoppingReplicas(tx, d)
	startStoppingVolumes(tx, d)
	if slices.ContainsFunc(replicas(tx, d.Name), func(r *model.Resource) bool { return hasNewStop(tx, r) }) {
		// Only a later transaction may cancel a new stop, because the request must find its deletion pending.
		if _, asked := stoppingReplicas(tx, d.Name); replica.CheckStop(tx.World, asked).IsComplete {
			completeStop(tx, asked)
		}
		return
	}
	advanceReplicaStop(tx, d.Name)
	advanceVolumeStop(tx, d.Name)
	keepRefusedVolumes(tx, d.Name)
	keepUsedReplicas(tx, d.Name)
}

func hasDeletion(tx *model.Tx, d *model.Definition) bool {
	for r := range tx.Resources.Under(d.Name) {
		if r.Deleting != nil || r.Stopping {
			return true
		}
	}
	return slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Deleting != nil })
}

func hasNewStop(tx *model.Tx, r *model.Resource) bool {
	old, existed := tx.Base().Resources.Get(r.Definition, r.Node)
	return existed && old.UUID == r.UUID && old.StopCount != r.StopCount
}

// startStoppingReplicas stops the replicas that begin to leave, if data is lost with them.
func startStoppingReplicas(tx *model.Tx, d *model.Definition) {
	var leaving []*model.Resource
	losesData := false
	for _, r := range replicas(tx, d.Name) {
		old, existed := tx.Base().Resources.Get(d.Name, r.Node)
		switch {
		case r.IsCopying():
			return // the resource has never been usable
		case r.Stopping && !membership.IsLeaving(r): // canceled or deferred
			endStop(tx, r)
		case r.Stopping:
			losesData = true
		case hasNewStop(tx, r) && !tx.Online(r.Node) && r.Diskless != model.Diskful: // completeStop has ended it
		case membership.IsLeaving(r) && existed && old.UUID == r.UUID && !membership.IsLeaving(old):
			leaving, losesData = append(leaving, r), losesData || destruction.HasLastCopy(tx.World, r)
		}
	}
	// A node can refuse to delete a single device without having destroyed anything.
	isSingleDevice := len(leaving) == 1 && len(leaving[0].Stack) == 1 && len(leaving[0].Volumes) == 1
	if !losesData || isSingleDevice {
		return
	}
	for _, r := range leaving {
		next := *r
		next.Stopping, next.StopCount = true, r.StopCount+1
		tx.PutResource(&next)
	}
}

func endStop(tx *model.Tx, r *model.Resource) {
	next := *r
	next.Stopping = false
	tx.PutResource(&next)
}

// stoppingReplicas returns the replicas that are being stopped, and those of them whose nodes are asked to confirm it.
func stoppingReplicas(tx *model.Tx, definition string) (stopping, asked []*model.Resource) {
	stopping = slices.DeleteFunc(replicas(tx, definition), func(r *model.Resource) bool { return !r.Stopping })
	// A target keeps running, and is in use, as long as it has initiators.
	asked = slices.DeleteFunc(slices.Clone(stopping), func(r *model.Resource) bool {
		return len(desired.Initiators(tx.World, r)) > 0
	})
	return stopping, asked
}

// advanceReplicaStop completes a stop once the online nodes have confirmed it, or cancels the deletion.
func advanceReplicaStop(tx *model.Tx, definition string) {
	stopping, asked := stoppingReplicas(tx, definition)
	switch stop := replica.CheckStop(tx.World, asked); {
	case stop.OpenOn != "":
		keepReplicas(tx, stopping, stop.OpenOn)
	case stop.IsComplete:
		completeStop(tx, asked)
	}
}

// completeStop lets the online nodes delete their replicas. An offline node must not delay that. It may still open its
// own disk, so it goes through the stop when it returns.
func completeStop(tx *model.Tx, asked []*model.Resource) {
	for _, r := range asked {
		if tx.Online(r.Node) || (r.DRBD != nil && r.Diskless != model.Diskful) {
			endStop(tx, r)
		}
	}
}

// undeleted returns r with its deletion canceled. Unlike replica.CancelDeletion, it grants no creation, because an
// empty volume must never take the place of one that is gone.
func undeleted(r *model.Resource) *model.Resource {
	next := *r
	next.Deleting, next.Stopping, next.Surplus, next.Trash = nil, false, false, ""
	if !r.Stopping {
		next.Volumes = slices.Clone(r.Volumes)
		for i := range next.Volumes {
			next.Volumes[i].Created = true
		}
	}
	return &next
}

// keepReplicas cancels the deletion of replicas, and of their definition.
func keepReplicas(tx *model.Tx, kept []*model.Resource, openOn string) {
	for _, r := range kept {
		tx.PutResource(undeleted(r))
	}
	d, _ := tx.Definitions.Get(kept[0].Definition)
	next := *d
	next.Deleting = nil
	tx.PutDefinition(&next)
	gateway.CancelDeletion(tx, d.Name, destruction.RecordOpened(tx, d.Name, openOn))
}

// startStoppingVolumes stops the volumes whose deletion begins, unless they have never had data.
func startStoppingVolumes(tx *model.Tx, d *model.Definition) {
	old, existed := tx.Base().Definitions.Get(d.Name)
	if !existed || d.Deleting != nil || len(volumeHolders(tx, d.Name)) == 0 {
		return
	}
	for _, vd := range d.Volumes {
		before, wasDefined := old.Volume(vd.Number)
		isNew := wasDefined && before.Deleting == nil && vd.Deleting != nil && !vd.Stopping
		if !isNew || (replica.IsReplicated(d) && !vd.Initialized) {
			continue
		}
		vd.Stopping = true
		tx.PutVolumeDefinition(d.Name, vd)
		for _, r := range volumeHolders(tx, d.Name) {
			next := *r
			next.StopCount++
			tx.PutResource(&next)
		}
	}
}

// volumeHolders returns the replicas that may provide devices.
func volumeHolders(tx *model.Tx, definition string) []*model.Resource {
	return slices.DeleteFunc(replicas(tx, definition), func(r *model.Resource) bool {
		return r.Inactive || membership.IsLeaving(r)
	})
}

// volumeStopTimeout is how long a node that hangs can keep the other volumes of a resource from being opened. It then
// counts as offline.
const volumeStopTimeout = time.Minute

// advanceVolumeStop lets the nodes delete volumes once the online nodes have stopped them. A replica that is added
// meanwhile ends the stop, because a volume cannot be kept on only some replicas.
func advanceVolumeStop(tx *model.Tx, definition string) {
	d, _ := tx.Definitions.Get(definition)
	for _, vd := range d.Volumes {
		if !vd.Stopping || vd.Deleting == nil {
			continue
		}
		holders := volumeHolders(tx, d.Name)
		stop := replica.CheckVolumeStop(tx.World, holders)
		failure := replica.FailedVolumeStop(tx.World, holders, vd.Number)
		isWithoutVolume := func(r *model.Resource) bool { _, has := r.Volume(vd.Number); return !has }
		switch {
		case slices.ContainsFunc(replicas(tx, d.Name), isWithoutVolume): // cannot be canceled anymore
		case stop.OpenOn != "":
			vd.Deleting = nil
			_ = destruction.RecordOpened(tx, d.Name, stop.OpenOn)
		case failure != nil:
			vd.Deleting = nil
			destruction.RecordBlocked(tx, d.Name, failure)
		case !stop.IsComplete && (tx.Now.Sub(*vd.Deleting) < volumeStopTimeout || awaitsFirstReports(tx, d)):
			continue
		default:
			if b := replica.UnstoppedWriter(tx.World, d.Name); b != nil {
				vd.Deleting = nil
				destruction.RecordBlocked(tx, d.Name, b)
			}
		}
		vd.Stopping = false
		tx.PutVolumeDefinition(d.Name, vd)
	}
}

// keepRefusedVolumes cancels the deletion of plain volumes that were opened after their node had got the grant.
func keepRefusedVolumes(tx *model.Tx, definition string) {
	for _, r := range replicas(tx, definition) {
		if r.Stopping || !replica.HasRefusedDeletion(tx.World, r) {
			continue
		}
		if r.Deleting != nil {
			if destruction.HasLastCopy(tx.World, r) {
				keepReplicas(tx, []*model.Resource{r}, r.Node)
			}
			continue
		}
		d, _ := tx.Definitions.Get(definition)
		st, _ := tx.ResourceStatus.Get(definition, r.Node)
		for _, vd := range d.Volumes {
			if vs, ok := st.Volume(vd.Number); ok && !vs.Deleted && vd.Deleting != nil && !vd.Stopping {
				vd.Deleting = nil
				tx.PutVolumeDefinition(definition, vd)
				_ = destruction.RecordOpened(tx, definition, r.Node)
			}
		}
	}
}

// keepUsedReplicas cancels the deletion of a single DRBD replica that has been used again. If it is open, its peers
// would not let it reconnect, so its I/O would stop, or its later writes would be deleted with it. If it has diverged,
// the user has not chosen a side yet.
func keepUsedReplicas(tx *model.Tx, definition string) {
	d, _ := tx.Definitions.Get(definition)
	for _, r := range replicas(tx, definition) {
		isSingle := d.Deleting == nil && r.DRBD != nil && r.Deleting != nil && !r.Stopping
		isGivenUp := membership.IsLeaving(r) || !tx.Online(r.Node)
		switch {
		case !isSingle || replica.IsAbandonedCopy(r):
		case isGivenUp && replica.IsOpenedAgain(tx.World, r):
			keepReplica(tx, d, r)
			if !r.Surplus || r.Diskless == model.Diskful { // the removal of a tiebreaker has no requester
				_ = destruction.RecordOpened(tx, definition, r.Node)
			}
		case hasDiverged(tx, r):
			keepReplica(tx, d, r)
			destruction.RecordDiverged(tx, definition, r.Node)
		}
	}
}

// keepReplica cancels the deletion of a running replica, and that of its node.
func keepReplica(tx *model.Tx, d *model.Definition, r *model.Resource) {
	if n, ok := tx.Nodes.Get(r.Node); ok && n.Deleting != nil {
		next := *n
		next.Deleting = nil
		tx.PutNode(&next)
	}
	kept, err := replica.CancelDeletion(tx, d, r)
	if err != nil {
		// The checks for a new replica, or for volumes that were added meanwhile, are no reason to lose writes.
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: err.Error(),
			Message: "The " + describe.ResourceName(d.Name, r.Node) + " is kept, but may be missing new volumes."})
		kept = undeleted(r)
	}
	if kept.Diskless == model.Tiebreaker {
		kept.Diskless = model.DRBDDiskless
	}
	tx.PutResource(kept)
}
