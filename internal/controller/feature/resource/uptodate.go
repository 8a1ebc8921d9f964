package resource

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkLastUpToDate rejects the deletion of the only UpToDate replica of a volume while other replicas still
// need its data. If the state of the other replicas is unknown, it only warns, and the satellite then defers
// the deletion until one of them is UpToDate.
func checkLastUpToDate(tx *model.Tx, d *model.Definition, res *model.Resource) error {
	for vd, peers := range lastUpToDateVolumes(tx.World, d, res) {
		switch {
		case len(peers.missingData) > 0:
			return apierror.New(v1.FailInUse,
				"The only UpToDate replica of volume %d of resource '%s' is on node '%s' and cannot be deleted.",
				vd.Number, d.Name, res.Node).
				Because("the replica on node %s is not up to date", strings.Join(peers.missingData, ", ")).
				Fix("Wait until 'resource list -r %s' shows it as UpToDate; if it is not syncing, run 'doctor %[1]s'. "+
					"To discard the data, delete the resource definition, or delete that replica first.", d.Name).
				Ref("RscDfn", d.Name).Ref("Node", res.Node)
		case len(peers.unknown) > 0:
			tx.Note(v1.ApiCallRc{
				RetCode: v1.WarnNotConnected | v1.MaskResource | v1.MaskDelete,
				Message: fmt.Sprintf("The deletion is deferred: no other replica of volume %d of resource '%s' is "+
					"known to be up to date.", vd.Number, d.Name),
				Cause: fmt.Sprintf("The replica on node %s is unreachable and may be missing recent writes.",
					strings.Join(peers.unknown, ", ")),
				Correction: "Bring that node online, and the deletion continues automatically. " +
					"Deleting that replica as well, or using 'node lost', discards the data.",
				ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node},
			})
		}
	}
	return nil
}

// warnLastUpToDate warns when the only replica of a volume that is known to be UpToDate is deactivated.
func warnLastUpToDate(tx *model.Tx, d *model.Definition, res *model.Resource) {
	for vd, peers := range lastUpToDateVolumes(tx.World, d, res) {
		if possiblyStale := slices.Concat(peers.missingData, peers.unknown); len(possiblyStale) > 0 {
			tx.Note(v1.ApiCallRc{
				RetCode: v1.WarnNotConnected | v1.MaskResource | v1.MaskModify,
				Message: fmt.Sprintf("The only replica of volume %d of resource '%s' that is known to be up to "+
					"date is being deactivated.", vd.Number, d.Name),
				Cause: fmt.Sprintf("The replica on node %s may be missing recent writes, "+
					"and could be used in the meantime.", strings.Join(possiblyStale, ", ")),
				Correction: fmt.Sprintf("Activate the replica again ('resource activate %s %s') before the volume is "+
					"used elsewhere.", res.Node, d.Name),
				ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node},
			})
		}
	}
}

// lastUpToDateVolumes yields the volumes for which res is the only replica that is known to be UpToDate,
// together with the state of the other replicas.
func lastUpToDateVolumes(
	w *model.World, d *model.Definition, res *model.Resource,
) iter.Seq2[model.VolumeDefinition, peerStates] {
	return func(yield func(model.VolumeDefinition, peerStates) bool) {
		for _, vd := range d.Volumes {
			if vd.Deleting != nil || diskState(w, res, vd.Number) != drbd.DiskUpToDate {
				continue
			}
			if peers := peerStatesOf(w, res, vd.Number); !peers.anyUpToDate && !yield(vd, peers) {
				return
			}
		}
	}
}

// peerStates summarizes the other replicas of a volume: whether any of them is UpToDate, and the nodes whose
// replicas are known to be missing data or are in an unknown state. Inactive replicas do not count.
type peerStates struct {
	anyUpToDate          bool
	missingData, unknown []string
}

func peerStatesOf(w *model.World, res *model.Resource, volume int) peerStates {
	var out peerStates
	for r := range w.Resources.Under(res.Definition) {
		keepsDisk := replica.HasActiveDisk(r) || (replica.IsAddingDisk(r) && r.Deleting == nil)
		if !keepsDisk || r.DRBD == nil || model.Key(r.Node) == model.Key(res.Node) {
			continue
		}
		switch {
		case isMissingData(w, r, volume):
			out.missingData = append(out.missingData, "'"+r.Node+"'")
		case replica.IsDisconnected(w, res.Definition, res.Node, r.Node):
			out.unknown = append(out.unknown, "'"+r.Node+"'")
		default:
			out.anyUpToDate = true
		}
	}
	slices.Sort(out.missingData)
	slices.Sort(out.unknown)
	return out
}

// isMissingData reports whether a replica is known not to have all data of a volume. A volume that was never
// created has no data; that is the only case that can be detected for an offline node. The Created flag is
// set only when the entire replica is ready, which another volume may delay. A volume without the flag
// therefore still counts as complete if its disk is reported as UpToDate.
func isMissingData(w *model.World, r *model.Resource, volume int) bool {
	state := diskState(w, r, volume)
	switch v, ok := r.Volume(volume); {
	case !ok:
		return true
	case !v.Created:
		return state != drbd.DiskUpToDate || !replica.HasAppliedInstruction(w, r)
	}
	return state != "" && state != drbd.DiskUpToDate
}

// diskState returns the disk state that a node currently reports, or "" if it is offline or has not reported.
func diskState(w *model.World, r *model.Resource, volume int) string {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || !w.Online(r.Node) {
		return ""
	}
	vs, _ := st.Volume(volume)
	return vs.DiskState
}

// warnUnreplicatedLoss warns that the other disks of an unreplicated resource do not have the data of the
// disk that is being deleted.
func warnUnreplicatedLoss(tx *model.Tx, res *model.Resource) {
	if d, ok := tx.Definitions.Get(res.Definition); ok && protection.TrashRetentionHours(tx.World, d) > 0 {
		return // the trash says what happens to the data
	}
	if len(res.Volumes) == 0 || !slices.Contains(replica.UnreplicatedNodes(tx.World, res.Definition), res.Node) {
		return
	}
	tx.Note(v1.ApiCallRc{RetCode: v1.WarnNotFound | v1.MaskResource | v1.MaskDelete,
		Message: fmt.Sprintf("The data of resource '%s' on node '%s' is destroyed.", res.Definition, res.Node),
		Cause:   "The resource is not replicated: its disks on other nodes have different data.",
		ObjRefs: map[string]string{"RscDfn": res.Definition, "Node": res.Node}})
}
