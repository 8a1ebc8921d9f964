package node

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/maintenance"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func remove(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n, ok := tx.Nodes.Get(r.Param("node"))
	if !ok {
		return []v1.ApiCallRc{apicall.Missing(describe.NodeName(r.Param("node")), "Node", r.Param("node"))}, nil
	}
	held := slices.Collect(tx.ResourcesOn(n.Name))
	if err := checkHeld(tx.World, n, held); err != nil {
		return nil, err
	}
	if err := checkSnapshots(tx.World, n); err != nil {
		return nil, err
	}
	gone := apicall.Deleted(describe.NodeName(n.Name), n.UUID, "Node", n.Name)
	if len(held) == 0 {
		tx.DeleteNode(n.Name)
		return []v1.ApiCallRc{gone}, nil
	}
	// The node goes with the last of its resources.
	next := *n
	now := tx.Now
	next.Deleting = &now
	tx.PutNode(&next)
	var copies []*model.Resource
	for _, res := range held {
		replica.Delete(tx, res)
		if res.Diskless == model.Diskful {
			copies = append(copies, res)
		}
	}
	if len(copies) > 0 {
		gone.Details += fmt.Sprintf("\nIts copies of %s are deleted too.", names(copies))
		gone.Correction = "'resource-group adjust' creates copies elsewhere where the resource groups want more than are left."
	}
	return []v1.ApiCallRc{gone}, nil
}

// Leave removes a node whose satellite is let go at once, and could not take down anything
// any more.
func Leave(tx *model.Tx, name string) ([]v1.ApiCallRc, error) {
	n, err := Find(tx.World, name)
	if err != nil {
		return nil, err
	}
	if held := slices.Collect(tx.ResourcesOn(n.Name)); len(held) > 0 {
		return nil, apierror.New(v1.FailExistsVolume, "Node '%s' still holds %d resources and does not leave the cluster.", n.Name, len(held)).
			Because("resources on it: %s", names(held)).
			Fix("Delete or move them first ('node evacuate %s').", n.Name).Ref("Node", n.Name)
	}
	if err := checkSnapshots(tx.World, n); err != nil {
		return nil, err
	}
	tx.DeleteNode(n.Name)
	return []v1.ApiCallRc{apicall.Deleted(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, nil
}

// checkHeld refuses to delete a node with a resource that somebody uses or that is the last
// good copy of its data, and one whose satellite cannot take its resources down.
func checkHeld(w *model.World, n *model.Node, held []*model.Resource) error {
	var used, last []*model.Resource
	for _, res := range held {
		switch {
		case res.Deleting != nil:
		case replica.IsInUse(w, res) || len(desired.Initiators(w, res)) > 0:
			used = append(used, res)
		case lastGood(w, res):
			last = append(last, res)
		}
	}
	switch {
	case len(used) > 0:
		return apierror.New(v1.FailInUse, "Node '%s' is in use and is not deleted.", n.Name).
			Because("resources in use on it: %s", names(used)).
			Fix("Unmount them or stop what uses them, or move them away first ('node evacuate %s').", n.Name).Ref("Node", n.Name)
	case len(last) > 0:
		return apierror.New(v1.FailExistsVolume, "Node '%s' holds the last good copy of %d resources and is not deleted.", n.Name, len(last)).
			Because("no other node is known to have all data of %s", names(last)).
			Fix("Delete or move them first ('node evacuate %s'), or use 'node lost %s' if the host will never come back.", n.Name, n.Name).
			Ref("Node", n.Name)
	case len(held) > 0 && !w.Online(n.Name):
		return apierror.New(v1.FailNotConnected, "Node '%s' is offline and holds %d resources.", n.Name, len(held)).
			Because("its satellite cannot take them down: %s", describe.OfflineReason(w, n.Name)).
			Fix("Start the satellite, or use 'node lost %s' if the host will never come back.", n.Name).Ref("Node", n.Name)
	}
	return nil
}

// lastGood tells whether no other copy of a replica's data is known to be complete. Without
// DRBD every replica has data of its own.
func lastGood(w *model.World, res *model.Resource) bool {
	return res.Diskless == model.Diskful && len(res.Volumes) > 0 && replica.OtherUpToDate(w, res.Definition, res.Node) == nil
}

func checkSnapshots(w *model.World, n *model.Node) error {
	kept := snapshotting.OnNode(w, n.Name)
	if len(kept) == 0 {
		return nil
	}
	return apierror.New(v1.FailExistsSnapshot, "Node '%s' still holds %d snapshots and is not deleted.", n.Name, len(kept)).
		Because("one of them is %s", describe.SnapshotName(kept[0].Definition, kept[0].Name)).
		Fix("Delete them on this node alone with 'snapshot delete -n %[1]s RESOURCE SNAPSHOT' ('snapshot list -n %[1]s' shows them), or use 'node lost %[1]s' if the host will never come back.", n.Name).
		Ref("Node", n.Name)
}

// names lists the first few resources.
func names(rs []*model.Resource) string {
	const most = 8
	var out []string
	for _, r := range rs[:min(len(rs), most)] {
		out = append(out, "'"+r.Definition+"'")
	}
	if len(rs) > most {
		out = append(out, "…")
	}
	return strings.Join(out, ", ")
}

// lost forgets a node that will never come back, with all that was on it. Nothing
// on the host is touched.
func lost(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n, ok := tx.Nodes.Get(r.Param("node"))
	if !ok {
		return []v1.ApiCallRc{apicall.Missing(describe.NodeName(r.Param("node")), "Node", r.Param("node"))}, nil
	}
	if tx.Online(n.Name) {
		return nil, apierror.New(v1.FailExistsNodeConnection, "Node '%s' is online and not lost.", n.Name).
			Because("its satellite is connected").
			Fix("Use 'node delete %s', or stop the satellite if you really want to forget what is on it.", n.Name)
	}
	var forgotten []*model.Resource
	for res := range tx.ResourcesOn(n.Name) {
		forgotten = append(forgotten, res)
	}
	for _, res := range forgotten {
		tx.DeleteResource(res.Definition, res.Node)
	}
	warnLostSnapshots(tx, n.Name)
	snapshotting.ForgetNode(tx, n.Name)
	uuid := n.UUID
	tx.DeleteNode(n.Name)
	rc := apicall.Deleted(describe.NodeName(n.Name), uuid, "Node", n.Name)
	if len(forgotten) > 0 {
		rc.Correction = "The volumes on the host were not touched; wipe them by hand before the host joins a cluster again."
	}
	return append([]v1.ApiCallRc{rc}, withoutCopy(tx.Base(), forgotten)...), nil
}

// lastSeenGood tells whether a node said last that its copy has all data.
func lastSeenGood(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	return ok && len(st.Volumes) > 0 && !slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool { return v.DiskState != drbd.DiskUpToDate })
}

// withoutCopy warns of the resources whose last good copy went with a node.
func withoutCopy(w *model.World, forgotten []*model.Resource) []v1.ApiCallRc {
	var names []string
	for _, res := range forgotten {
		left := res.Diskless != model.Diskful || res.EBSInitiator
		for o := range w.Resources.Under(res.Definition) {
			stays := o.Node != res.Node && o.Diskless == model.Diskful && o.Deleting == nil
			good := o.DRBD == nil || lastSeenGood(w, o)
			left = left || stays && good && replica.SameData(w, res, o)
		}
		if !left {
			names = append(names, "'"+res.Definition+"'")
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []v1.ApiCallRc{{RetCode: v1.WarnNotFound | v1.MaskNode | v1.MaskDelete,
		Message:    "No good copy of the data is left of " + strings.Join(names, ", ") + ".",
		Cause:      "The only replica that was known to have all data was on this node.",
		Correction: "If the host or its disks can be read after all, save the volumes there before anything is wiped. Otherwise restore a backup."}}
}

// evacuate marks a node so that no new replica is placed on it, and begins to move
// away what is there; a task goes on with it.
func evacuate(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n, err := Find(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	in, _ := r.Body.(*v1.NodeEvacuate)
	if in != nil {
		for _, t := range append(slices.Clone(in.Target), in.DoNotTarget...) {
			if _, err := Find(tx.World, t); err != nil {
				return nil, err
			}
		}
	}
	var targets, others []string
	if in != nil {
		targets, others = in.Target, in.DoNotTarget
	}
	if n.Evicted {
		return nil, apierror.New(v1.FailInvalidRequest, "Node '%s' is evicted and cannot be evacuated.", n.Name).
			Because("it was given up, and its replicas are placed elsewhere already").
			Fix("Use 'node restore %s' first, or 'node lost %s'.", n.Name, n.Name).Ref("Node", n.Name)
	}
	out := []v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}
	warnStayingSnapshots(tx, n.Name)
	return append(out, maintenance.StartEvacuation(tx, n, targets, others)...), nil
}

// evict gives a node up that is offline, without waiting for the automatism.
func evict(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n, err := Find(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	if tx.Online(n.Name) {
		return nil, apierror.New(v1.FailInUse, "Node '%s' is online and is not evicted.", n.Name).
			Because("its satellite is connected").Fix("Use 'node evacuate %s' to move its resources away.", n.Name).Ref("Node", n.Name)
	}
	if !n.Type.HasSatellite() {
		return nil, apierror.New(v1.FailInvalidNodeType, "Node '%s' has no satellite and cannot be evicted.", n.Name).
			Because("its type is %s", n.Type).Fix("There is nothing to evict.").Ref("Node", n.Name)
	}
	if n.Evicted {
		return []v1.ApiCallRc{apicall.Info(v1.InfoNoop, "Node '"+n.Name+"' is evicted already.")}, nil
	}
	maintenance.Evict(tx, n)
	return []v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, nil
}

// restore takes a node back that was evicted or evacuated.
func restore(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n, err := Find(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	if !n.Evacuating && !n.Evicted {
		return nil, apierror.New(v1.FailInvalidRequest, "Node '%s' is neither evicted nor evacuated.", n.Name).
			Because("only such a node is kept from getting replicas").Fix("There is nothing to restore.")
	}
	in, _ := r.Body.(*v1.NodeRestore)
	maintenance.Restore(tx, n)
	if in != nil && in.DeleteResources {
		deleteAll(tx, n.Name)
	}
	return []v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, nil
}

// deleteAll marks the node's replicas for deletion, but never the last diskful one nor
// the last copy that is up to date.
func deleteAll(tx *model.Tx, node string) {
	for _, res := range slices.Collect(tx.ResourcesOn(node)) {
		others := 0
		for o := range tx.Resources.Under(res.Definition) {
			stays := o.Diskless == model.Diskful && o.Deleting == nil && !replica.IsRemovingDisk(o)
			if o.Node != res.Node && stays && replica.SameData(tx.World, res, o) {
				others++
			}
		}
		last := others == 0 || replica.IsUpToDate(tx.World, res) && replica.OtherUpToDate(tx.World, res.Definition, node) == nil
		if last && res.Diskless == model.Diskful {
			continue
		}
		replica.Delete(tx, res)
	}
}
