package redundancy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxReplicas is the number of nodes that a DRBD resource can have.
const maxReplicas = 32

// RecordRequest keeps balancing from undoing a request that has added or removed disks. placeCount is the total that
// the request has stated, or 0. Removing disks lowers the count only to that of the group, because deleting a replica
// is also the way to have it replaced. The response gets a warning if the request lowers the fault tolerance.
func RecordRequest(tx *model.Tx, resource string, placeCount int) {
	d, ok := tx.Definitions.Get(resource)
	if !ok || d.Deleting != nil || !replica.IsReplicated(d) {
		return
	}
	warnAboutZones(tx, d)
	had, has := replica.EventualDiskfulCount(tx.Base(), d.Name), replica.EventualDiskfulCount(tx.World, d.Name)
	if before, existed := tx.Base().Definitions.Get(d.Name); existed {
		had += len(before.Rollback.MissingDisks()) - len(d.Rollback.MissingDisks())
	}
	old, group := replica.DesiredCount(tx.World, d), replica.GroupCount(tx.World, d)
	count := old
	switch {
	case placeCount > 0:
		count = max(placeCount, min(has, old))
		forgetLoweredCount(tx, d)
	case old == 0:
		return // nothing manages the number of disks
	case has > had && has > old:
		count = min(has, old+has-had)
	case has < had && has < old && old > group:
		count = max(has, old-(had-has), group)
		recordLoweredCount(tx, d)
	}
	if count != old {
		storeDesiredCount(tx, d, count)
	}
}

// RestoreCount undoes the change of the replica count that a deletion has made, if the disk is kept after all,
// whatever has canceled the deletion. Balancing would otherwise remove another disk.
func RestoreCount(tx *model.Tx, d *model.Definition) {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if !r.HasLoweredCount || r.Deleting != nil {
			continue
		}
		setLoweredCount(tx, r, false)
		current, _ := tx.Definitions.Get(d.Name)
		count := replica.DesiredCount(tx.World, current)
		// The replica may have become the tiebreaker, or a request may have raised the count already.
		if replica.WillBeDiskful(tx.World, r) && replica.EventualDiskfulCount(tx.World, d.Name) > count {
			storeDesiredCount(tx, current, count+1)
		}
	}
}

// recordLoweredCount marks the replica whose deletion this transaction has requested.
func recordLoweredCount(tx *model.Tx, d *model.Definition) {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		old, existed := tx.Base().Resources.Get(d.Name, r.Node)
		if existed && replica.WillBeDiskful(tx.Base(), old) && r.Deleting != nil {
			setLoweredCount(tx, r, true)
		}
	}
}

// forgetLoweredCount keeps the cancellation of an earlier deletion from changing a count that a request has stated.
func forgetLoweredCount(tx *model.Tx, d *model.Definition) {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.HasLoweredCount {
			setLoweredCount(tx, r, false)
		}
	}
}

func setLoweredCount(tx *model.Tx, r *model.Resource, hasLowered bool) {
	next := *r
	next.HasLoweredCount = hasLowered
	tx.PutResource(&next)
}

// storeDesiredCount stores a count, or lets the resource follow its group if that has the same.
func storeDesiredCount(tx *model.Tx, d *model.Definition, count int) {
	if count == replica.GroupCount(tx.World, d) {
		count = 0
	}
	storeCount(tx, d, count)
}

func warnAboutZones(tx *model.Tx, d *model.Definition) {
	before, after := lastingDisks(tx.Base(), d.Name), lastingDisks(tx.World, d.Name)
	if fatal := risk.NewFatalZone(tx.World, d, before, after); fatal != "" && len(before) > 0 {
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, ObjRefs: map[string]string{"RscDfn": d.Name},
			Message:    "Resource '" + d.Name + "' no longer survives the failure of " + fatal + ".",
			Cause:      "too few disks would remain in the other zones",
			Correction: "Keep fewer than half of the disks in each zone, or half with a spare node in another zone."})
	}
}

// lastingDisks returns the nodes that have a disk once the running migrations have ended.
func lastingDisks(w *model.World, resource string) []string {
	all := replica.Replicas(w, resource)
	return slices.DeleteFunc(zone.DiskNodes(w, resource), func(node string) bool {
		return replica.MigrationTarget(all, node) != nil
	})
}

func storeCount(tx *model.Tx, d *model.Definition, count int) *model.Definition {
	if d.ReplicaCount == count {
		return d
	}
	next := *d
	next.ReplicaCount = count
	tx.PutDefinition(&next)
	note := v1.ApiCallRc{RetCode: v1.MaskInfo, ObjRefs: map[string]string{"RscDfn": d.Name},
		Message: "Resource '" + d.Name + "' follows the place count of its resource group again."}
	if count > 0 {
		note.Message = fmt.Sprintf("Resource '%s' now has its own replica count: %d.", d.Name, count)
		note.Details = "To follow its resource group, run 'resource-definition modify " + d.Name +
			" --replica-count 0'."
	}
	tx.Note(note)
	return &next
}

// SetCount stores the number of diskful replicas of a resource; 0 selects that of its group. It adds the missing
// disks or fails, and removes the surplus disks as far as that is safe now.
func SetCount(tx *model.Tx, trace *placer.Trace, resource string, count int) ([]v1.ApiCallRc, error) {
	d, _ := tx.Definitions.Get(resource)
	refuse := apierror.New(v1.FailInvalidRequest, "Resource '%s' cannot have %d replicas.", d.Name, count)
	switch {
	case count < 0 || count > maxReplicas:
		return nil, refuse.Because("field 'replica_count' must be between 0 and %d", maxReplicas).
			Fix("Specify the number of diskful replicas, or 0 for the place count of the resource group.")
	case count > 1 && !replica.CanReplicate(tx.World, d):
		return nil, refuse.Because("field 'replica_count': it has no DRBD layer, so further disks would be empty").
			Fix("Clone it with --layer-list drbd,storage.")
	}
	d = storeCount(tx, d, count)
	forgetLoweredCount(tx, d)
	defer warnAboutZones(tx, d)
	want := replica.DesiredCount(tx.World, d)
	if has := replica.EventualDiskfulCount(tx.World, d.Name); has > 0 && has < want {
		return placement.Autoplace(tx, trace, d.Name, nil, nil)
	}
	cancelSurplusRequests(tx, d, want)
	for want > 0 && replica.EventualDiskfulCount(tx.World, d.Name) > want {
		if out := Meet(tx, countNeeds(tx.World, d)); len(out.Log) == 0 {
			b := cmp.Or(out.blockers[d.Name], &replica.Blocker{Cause: "they are in use or changing"})
			refs := map[string]string{"RscDfn": d.Name, v1.RefInProgress: "true"}
			return []v1.ApiCallRc{{RetCode: v1.MaskWarn, ObjRefs: refs,
				Message:    "Resource '" + d.Name + "' keeps surplus replicas for now.",
				Cause:      b.Cause,
				Correction: strings.TrimSpace(b.Correction + " Repeat the command later, or wait for balancing.")}}, nil
		}
	}
	return nil, nil
}

// cancelSurplusRequests gives up surplus disks that have not been created yet. Those of moves replace another disk.
func cancelSurplusRequests(tx *model.Tx, d *model.Definition, want int) {
	if want == 0 || d.Moves != nil {
		return
	}
	for _, r := range slices.Backward(replica.Replicas(tx.World, d.Name)) {
		isWaiting := isOnlyRequested(r) && replica.WillBeDiskful(tx.World, r) && r.Props[replica.KeyMigrateFrom] == ""
		switch {
		case !isWaiting || replica.EventualDiskfulCount(tx.World, d.Name) <= want:
		case replica.MayBeInUse(tx.World, r):
			_, _ = replica.StartRemoveDisk(tx, r, model.DRBDDiskless) // that cannot fail for a disk without data
		default:
			replica.Delete(tx, r)
		}
	}
}
