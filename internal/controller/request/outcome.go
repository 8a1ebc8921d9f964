package request

import (
	"cmp"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/explain"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func objRefsOf(r replicaRef) map[string]string {
	return map[string]string{"RscDfn": r.definition, "Node": r.node}
}

func replicaOutcome(w *model.World, r replicaRef, timedOut bool) v1.ApiCallRc {
	if r.snapshots {
		return snapshotOutcome(w, r)
	}
	name := describe.ResourceName(r.definition, r.node)
	res, ok := w.Resources.Get(r.definition, r.node)
	if !ok {
		return v1.ApiCallRc{RetCode: v1.Deleted, Message: "Removed " + name + ".", ObjRefs: objRefsOf(r)}
	}
	if !w.Online(r.node) {
		return offlineOutcome(w, r, res)
	}
	st, _ := w.ResourceStatus.Get(r.definition, r.node)
	waitsForOfflineDisk := replica.OfflineSoleDisk(w, res) != ""
	switch p := progressOf(w, r); {
	case p == model.ProgressFailed && st != nil && st.Problem != nil:
		rc := *st.Problem
		rc.Message = "On node '" + r.node + "': " + rc.Message
		rc.ObjRefs = objRefsOf(r)
		return rc
	case p == model.ProgressReady && !waitsForOfflineDisk:
		return v1.ApiCallRc{
			RetCode: v1.Modified,
			Message: "Node '" + r.node + "' has applied the change to resource '" + r.definition + "'.",
			ObjRefs: objRefsOf(r),
		}
	}
	cause := "waiting for the report of the last step"
	fix := "It continues in the background; see 'resource list -r " + r.definition + "'."
	if d, has := w.Definitions.Get(r.definition); ok && has {
		e := explain.Replica(w, d, res)
		cause = cmp.Or(e.Missing, cause)
		if res.Stopping {
			fix = "It continues in the background. " + e.Correction
		}
	}
	rc := v1.ApiCallRc{
		RetCode:    v1.WarnNoEffect,
		Message:    "The change to " + name + " is still in progress.",
		Cause:      cause,
		Correction: fix,
		ObjRefs:    inProgress(objRefsOf(r)),
	}
	deletionBlocked := res.Deleting != nil &&
		(res.Stopping || len(desired.Initiators(w, res)) > 0 || isDeletionBlocked(w, r))
	if !timedOut && !deletionBlocked && !waitsForOfflineDisk {
		rc.Message = "The change to " + name + " was interrupted."
	}
	return rc
}

// snapshotOutcome returns the message that describes a node's progress with its snapshots of a resource.
func snapshotOutcome(w *model.World, r replicaRef) v1.ApiCallRc {
	if !w.Online(r.node) {
		return offlineOutcome(w, r, nil)
	}
	st, _ := w.SnapshotStatus.Get(r.definition, r.node)
	switch p := progressOf(w, r); {
	case p == model.ProgressFailed && st != nil && st.Problem != nil:
		rc := *st.Problem
		rc.Message = "On node '" + r.node + "': " + rc.Message
		rc.ObjRefs = objRefsOf(r)
		return rc
	case p == model.ProgressReady, p == model.ProgressDeleted:
		return v1.ApiCallRc{
			RetCode: v1.Modified,
			Message: "Node '" + r.node + "' has applied the change to the snapshots of resource '" +
				r.definition + "'.",
			ObjRefs: objRefsOf(r),
		}
	}
	return v1.ApiCallRc{
		RetCode: v1.WarnNoEffect,
		Message: "The change to the snapshots of resource '" + r.definition + "' on node '" + r.node +
			"' is still in progress.",
		Correction: "It continues in the background; see 'explain resource " + r.definition + "'.",
		ObjRefs:    inProgress(objRefsOf(r)),
	}
}

func inProgress(refs map[string]string) map[string]string {
	refs[v1.RefInProgress] = "true"
	return refs
}

// offlineOutcome returns the message for a change to a replica, or to the snapshots on a node, whose
// satellite is offline.
func offlineOutcome(w *model.World, r replicaRef, res *model.Resource) v1.ApiCallRc {
	name := describe.ResourceName(r.definition, r.node)
	rc := v1.ApiCallRc{
		RetCode:    v1.WarnNotConnected,
		Message:    "No active connection to satellite '" + r.node + "'.",
		Cause:      describe.OfflineReason(w, r.node),
		Details:    "The change to " + name + " is saved and will be applied when the satellite reconnects.",
		Correction: "Check the node with 'explain node " + r.node + "'. The controller reconnects automatically.",
		ObjRefs:    objRefsOf(r),
	}
	if d, ok := w.Definitions.Get(r.definition); ok && res != nil && membership.IsDeletionDeferred(res) {
		e := explain.Replica(w, d, res)
		rc.Details = "The deletion of " + name + " is saved but deferred: " + e.Reason + "."
		rc.Correction = e.Correction
	}
	return rc
}

func nodeOutcome(w *model.World, n string) v1.ApiCallRc {
	if w.Online(n) {
		rc := v1.ApiCallRc{
			RetCode: v1.Modified,
			Message: "Satellite of node '" + n + "' is online.",
			ObjRefs: map[string]string{"Node": n},
		}
		if st, ok := w.NodeStatus.Get(n); ok && st.Host != nil {
			rc.Details = render.LeftoversWarning(st.Host.Leftovers)
		}
		return rc
	}
	if st, ok := w.NodeStatus.Get(n); !ok || st.State == model.ConnConnected {
		return v1.ApiCallRc{
			RetCode: v1.WarnNotConnected,
			Message: "The satellite of node '" + n + "' has not responded yet; the controller is still connecting.",
			Cause:   describe.OfflineReason(w, n),
			Correction: "Check 'node list' in a moment. If the node remains offline, check its address and port, " +
				"and that no firewall blocks the connection.",
			ObjRefs: map[string]string{"Node": n},
		}
	}
	return v1.ApiCallRc{RetCode: v1.WarnNotConnected, Message: "No active connection to satellite '" + n + "'.",
		Cause:      describe.OfflineReason(w, n),
		Correction: describe.OfflineCorrection(w, n),
		ObjRefs:    map[string]string{"Node": n}}
}

func poolOutcome(w *model.World, p [2]string) []v1.ApiCallRc {
	pool, ok := w.Pools.Get(p[0], p[1])
	if !ok || pool.Diskless() {
		return nil
	}
	obj := map[string]string{"Node": p[0], "StorPoolDfn": p[1]}
	if !w.Online(p[0]) {
		return []v1.ApiCallRc{{
			RetCode:    v1.WarnNotConnected,
			Message:    "No active connection to satellite '" + p[0] + "'; the storage pool was not checked.",
			Cause:      describe.OfflineReason(w, p[0]),
			Correction: describe.OfflineCorrection(w, p[0]) + " The pool will then be checked.",
			ObjRefs:    obj,
		}}
	}
	st, ok := w.PoolStatus.Get(p[0], p[1])
	switch {
	case !ok:
		return []v1.ApiCallRc{{
			RetCode: v1.WarnNoEffect,
			Message: "The storage pool has not been checked yet.",
			ObjRefs: obj,
		}}
	case st.Problem != nil:
		rc := *st.Problem
		// The pool is kept, so that the user can repair the underlying storage. A missing volume group remains an
		// error, by which XOSTOR recognizes a diskless host.
		if strings.HasSuffix(rc.Message, "' not found") {
			rc.Details = "The storage pool stays registered. Delete it if the volume group will not be created."
		} else {
			rc.RetCode = rc.RetCode&^v1.MaskBitsType | v1.MaskWarn
		}
		rc.ObjRefs = obj
		return []v1.ApiCallRc{rc}
	}
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Message: fmt.Sprintf("Node '%s' has checked storage pool '%s': %s of %s KiB are free.",
			p[0], p[1], fmt.Sprint(st.FreeKiB), fmt.Sprint(st.TotalKiB)),
		ObjRefs: obj,
	}}
}
