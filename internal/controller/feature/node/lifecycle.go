package node

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, ok := tx.Nodes.Get(r.Param("node"))
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(describe.NodeName(r.Param("node")), "Node", r.Param("node"))}, nil
	}
	replicas := slices.Collect(tx.ResourcesOn(n.Name))
	if err := checkReplicas(tx.World, n, replicas); err != nil {
		return nil, err
	}
	if err := checkSnapshots(tx.World, n); err != nil {
		return nil, err
	}
	deleted := apicall.Deleted(describe.NodeName(n.Name), n.UUID, "Node", n.Name)
	if tx.Online(n.Name) {
		trash.PurgeOn(tx, n.Name)
	}
	if len(slices.Collect(tx.ResourcesOn(n.Name))) == 0 && !trash.IsPurgingOn(tx.World, n.Name) {
		tx.DeleteNode(n.Name)
		return []v1.ApiCallRc{deleted}, nil
	}
	// The node is deleted together with its last replica.
	next := *n
	now := tx.Now
	next.Deleting = &now
	tx.PutNode(&next)
	var diskful []*model.Resource
	for _, res := range replicas {
		replica.Delete(tx, res)
		if res.Diskless == model.Diskful {
			diskful = append(diskful, res)
		}
	}
	if len(diskful) > 0 {
		deleted.Details += fmt.Sprintf("\nIts replicas of %s are also deleted.", formatNames(diskful))
		deleted.Correction = "Use 'resource-group adjust' to create replicas on other nodes if fewer remain than the " +
			"resource groups require."
	}
	return []v1.ApiCallRc{deleted}, nil
}

// Leave deletes a node whose satellite is released immediately. The node must be empty, because the satellite
// can no longer take down any resources.
func Leave(tx *model.Tx, name string) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, name)
	if err != nil {
		return nil, err
	}
	if replicas := slices.Collect(tx.ResourcesOn(n.Name)); len(replicas) > 0 {
		return nil, apierror.New(v1.FailExistsVolume,
			"Node '%s' still has %d resource(s) and cannot leave the cluster.", n.Name, len(replicas)).
			Because("resources on it: %s", formatNames(replicas)).
			Fix("Delete or move them first ('node evacuate %s').", n.Name).Ref("Node", n.Name)
	}
	if err := checkSnapshots(tx.World, n); err != nil {
		return nil, err
	}
	var pools []model.Location
	for p := range tx.Pools.Under(n.Name) {
		pools = append(pools, p.Location())
	}
	if err := trash.Vacate(tx, pools...); err != nil {
		return nil, err
	}
	tx.DeleteNode(n.Name)
	return []v1.ApiCallRc{apicall.Deleted(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, nil
}

// checkReplicas rejects the deletion of a node if one of its replicas is in use or is the last UpToDate
// replica, or if its satellite is offline and cannot take its replicas down.
func checkReplicas(w *model.World, n *model.Node, replicas []*model.Resource) error {
	var inUse, lastUpToDate []*model.Resource
	for _, res := range replicas {
		switch {
		case res.Deleting != nil: // on its way out
		case replica.IsInUse(w, res) || len(desired.Initiators(w, res)) > 0:
			inUse = append(inUse, res)
		case isLastUpToDate(w, res):
			lastUpToDate = append(lastUpToDate, res)
		}
	}
	switch {
	case len(inUse) > 0:
		return apierror.New(v1.FailInUse, "Node '%s' is in use and cannot be deleted.", n.Name).
			Because("resources in use on it: %s", formatNames(inUse)).
			Fix("Unmount them or stop the applications that use them, "+
				"or move them to other nodes first ('node evacuate %s').", n.Name).Ref("Node", n.Name)
	case len(lastUpToDate) > 0:
		return apierror.New(v1.FailExistsVolume,
			"Node '%s' has the last UpToDate replica of %d resource(s) and cannot be deleted.",
			n.Name, len(lastUpToDate)).
			Because("no other node is known to have all data of %s", formatNames(lastUpToDate)).
			Fix("Delete or move them first ('node evacuate %s'), "+
				"or use 'node lost %s' if the host is permanently lost.", n.Name, n.Name).
			Ref("Node", n.Name)
	case len(replicas) > 0 && !w.Online(n.Name):
		return apierror.New(v1.FailNotConnected, "Node '%s' is offline and has %d resource(s).", n.Name, len(replicas)).
			Because("its satellite cannot take them down: %s", describe.OfflineReason(w, n.Name)).
			Fix("Start the satellite, or use 'node lost %s' if the host is permanently lost.",
				n.Name).Ref("Node", n.Name)
	}
	return nil
}

// isLastUpToDate reports whether no other replica is known to have all data of res. Without DRBD, every
// replica has its own data.
func isLastUpToDate(w *model.World, res *model.Resource) bool {
	return res.Diskless == model.Diskful && len(res.Volumes) > 0 &&
		replica.OtherUpToDate(w, res.Definition, res.Node) == nil
}

func checkSnapshots(w *model.World, n *model.Node) error {
	snapshots := snapshotting.OnNode(w, n.Name)
	if len(snapshots) == 0 {
		return nil
	}
	fix := "Move them with 'node evacuate %[1]s', or delete them on this node with 'snapshot delete -n %[1]s " +
		"RESOURCE SNAPSHOT'; 'snapshot list -n %[1]s' shows them. " +
		"If the host is permanently lost, use 'node lost %[1]s'."
	if n.Evacuating {
		fix = "Wait until 'operation list --states running' shows no snapshot move. Snapshots that 'snapshot list " +
			"-n %[1]s' still shows may be the only copy: restore the ones that you need, then use 'snapshot delete " +
			"-n %[1]s RESOURCE SNAPSHOT'."
	}
	return apierror.New(v1.FailExistsSnapshot, "Node '%s' still has %d snapshots and cannot be deleted.",
		n.Name, len(snapshots)).
		Because("one of them is %s", describe.SnapshotName(snapshots[0].Definition, snapshots[0].Name)).
		Fix(fix, n.Name).Ref("Node", n.Name)
}

// formatNames formats the names of the first few resources for a message.
func formatNames(rs []*model.Resource) string {
	const maxNames = 8
	var out []string
	for _, r := range rs[:min(len(rs), maxNames)] {
		out = append(out, "'"+r.Definition+"'")
	}
	if len(rs) > maxNames {
		out = append(out, "…")
	}
	return strings.Join(out, ", ")
}

// removeLost removes a permanently lost node and everything on it from the database. It changes nothing on
// the host.
func removeLost(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, ok := tx.Nodes.Get(r.Param("node"))
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(describe.NodeName(r.Param("node")), "Node", r.Param("node"))}, nil
	}
	if tx.Online(n.Name) {
		return nil, apierror.New(v1.FailExistsNodeConnection, "Node '%s' is online and cannot be declared lost.",
			n.Name).
			Because("its satellite is connected").
			Fix("Use 'node delete %s', or stop the satellite first if you really want to discard the records of its "+
				"resources.", n.Name)
	}
	var lostReplicas []*model.Resource
	for res := range tx.ResourcesOn(n.Name) {
		if replica.IsInUse(tx.World, res) {
			return nil, apierror.New(v1.FailInUse, "Node '%s' is running and cannot be declared lost.", n.Name).
				Because("its satellite is offline, but its peers see that it uses resource '%s'", res.Definition).
				Fix("Start the satellite, or power the host off and repeat the command.").Ref("Node", n.Name)
		}
		lostReplicas = append(lostReplicas, res)
	}
	for _, res := range lostReplicas {
		tx.DeleteResource(res.Definition, res.Node)
	}
	warnLostSnapshots(tx, n.Name)
	snapshotting.ForgetNode(tx, n.Name)
	uuid := n.UUID
	tx.DeleteNode(n.Name)
	rc := apicall.Deleted(describe.NodeName(n.Name), uuid, "Node", n.Name)
	if len(lostReplicas) > 0 {
		rc.Correction = "The volumes on the host were not changed; wipe them manually before the host joins a " +
			"cluster again."
	}
	return append([]v1.ApiCallRc{rc}, warnDataLoss(tx.Base(), lostReplicas)...), nil
}

// evacuate excludes a node from placement and starts moving its replicas to other nodes. A background task
// continues the work.
func evacuate(tx *model.Tx, r *route.Request, in *v1.NodeEvacuate) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	if in != nil {
		for _, t := range append(slices.Clone(in.Target), in.DoNotTarget...) {
			if _, err := apicall.FindNode(tx.World, t); err != nil {
				return nil, err
			}
		}
	}
	var targets, excluded []string
	if in != nil {
		targets, excluded = in.Target, in.DoNotTarget
	}
	if n.Evicted {
		return nil, apierror.New(v1.FailInvalidRequest, "Node '%s' is evicted and cannot be evacuated.", n.Name).
			Because("its replicas have already been placed on other nodes").
			Fix("Use 'node restore %s' first, or 'node lost %s'.", n.Name, n.Name).Ref("Node", n.Name)
	}
	out := []v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}
	out = append(out, redundancy.StartEvacuation(tx, n, targets, excluded)...)
	evacuateSnapshots(tx, n.Name)
	return out, nil
}

// evict evicts an offline node without waiting for automatic eviction.
func evict(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	if tx.Online(n.Name) {
		return nil, apierror.New(v1.FailInUse, "Node '%s' is online and cannot be evicted.", n.Name).
			Because("its satellite is connected").Fix("Use 'node evacuate %s' to move its resources to other nodes.",
			n.Name).Ref("Node", n.Name)
	}
	if !n.Type.HasSatellite() {
		return nil, apierror.New(v1.FailInvalidNodeType, "Node '%s' has no satellite and cannot be evicted.", n.Name).
			Because("its type is %s", n.Type).Fix("There is nothing to evict.").Ref("Node", n.Name)
	}
	if n.Evicted {
		return []v1.ApiCallRc{apicall.Info(v1.InfoNoop, "Node '"+n.Name+"' is already evicted.")}, nil
	}
	if redundancy.HasDRBDConnection(tx.World, n.Name) {
		return nil, apierror.New(v1.FailInUse, "Node '%s' is still replicating and cannot be evicted.", n.Name).
			Because("its satellite is offline, but other nodes have a DRBD connection to it").
			Fix("Start the satellite, or power the host off and repeat the command.").Ref("Node", n.Name)
	}
	redundancy.Evict(tx, n)
	return []v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, nil
}

// restore returns an evicted or evacuated node to service.
func restore(tx *model.Tx, r *route.Request, in *v1.NodeRestore) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	if !n.Evacuating && !n.Evicted {
		return nil, apierror.New(v1.FailInvalidRequest, "Node '%s' is neither evicted nor evacuated.", n.Name).
			Because("only evicted and evacuated nodes are excluded from placement").Fix("There is nothing to restore.")
	}
	redundancy.Restore(tx, n)
	if in != nil && in.DeleteResources {
		deleteReplicas(tx, n.Name)
	}
	if in != nil && in.DeleteSnapshots {
		deleteSnapshots(tx, n.Name)
	}
	return []v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, nil
}

// deleteReplicas marks the replicas on a node for deletion, except for the last diskful replica and the last
// UpToDate replica of a resource.
func deleteReplicas(tx *model.Tx, node string) {
	for _, res := range slices.Collect(tx.ResourcesOn(node)) {
		others := 0
		for o := range tx.Resources.Under(res.Definition) {
			remains := o.Diskless == model.Diskful && o.Deleting == nil && !replica.IsRemovingDisk(o)
			if o.Node != res.Node && remains && replica.HoldSameData(tx.World, res, o) {
				others++
			}
		}
		isLast := others == 0 ||
			(replica.IsUpToDate(tx.World, res) && replica.OtherUpToDate(tx.World, res.Definition, node) == nil)
		if isLast && res.Diskless == model.Diskful {
			continue
		}
		replica.Delete(tx, res)
	}
}
