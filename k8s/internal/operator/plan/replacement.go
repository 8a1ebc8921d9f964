package plan

import (
	"cmp"
	"fmt"
	"strings"

	api "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// CheckReplaceable returns nil if the replicated volumes of an offline node can continue without it: no peer
// is connected to the node, and each volume has an UpToDate replica with quorum on another node. replicas
// holds all replicas of the node's volumes.
func CheckReplaceable(replicas []api.ResourceWithVolumes, node string) error {
	return cmp.Or(CheckDisconnected(replicas, node), onlyCopyError(describeSoleUpToDateReplica(replicas, node), node))
}

// CheckDisconnected returns nil if no peer is connected to a node.
func CheckDisconnected(replicas []api.ResourceWithVolumes, node string) error {
	for _, r := range replicas {
		if isReportingPeer(r, node) && r.LayerObject.DRBD.Connections[node].Connected {
			return fmt.Errorf("it still replicates volume %s with node %s; shut down the node", r.Name, r.NodeName)
		}
	}
	return nil
}

// CheckSafeToDeclareLost returns nil if declaring an offline node lost would lose no volume and no snapshot.
func CheckSafeToDeclareLost(replicas []api.ResourceWithVolumes, snapshots []api.Snapshot, node string) error {
	if err := onlyCopyError(describeUnreplicatedData(replicas, snapshots, node), node); err != nil {
		return err
	}
	return CheckReplaceable(replicas, node)
}

// CheckDeletable returns nil if removing a node, which may still be running, would lose no data and take no
// volume away from a pod.
func CheckDeletable(replicas []api.ResourceWithVolumes, snapshots []api.Snapshot, node string) error {
	for _, r := range replicas {
		inUse := r.State != nil && r.State.InUse != nil && *r.State.InUse
		if strings.EqualFold(r.NodeName, node) && inUse {
			return fmt.Errorf("volume %s is in use on it; move its pod with 'kubectl drain %s'", r.Name, node)
		}
	}
	if data := cmp.Or(describeUnreplicatedData(replicas, snapshots, node),
		describeSoleUpToDateReplica(replicas, node)); data != "" {
		return fmt.Errorf("it may have the only copy of %s; move or delete that data, "+
			"or shut down the node and discard its data with 'linstor node lost %s'", data, node)
	}
	return nil
}

// describeSoleUpToDateReplica describes a replicated volume on the node that has no UpToDate replica with quorum on
// another node. It returns "" if there is none.
func describeSoleUpToDateReplica(replicas []api.ResourceWithVolumes, node string) string {
	safe := map[string]bool{}
	for _, r := range replicas {
		if isReportingPeer(r, node) && class.IsUpToDate(r) && !r.State.NoQuorum {
			safe[r.Name] = true
		}
	}
	for _, r := range replicas {
		diskfulOnNode := strings.EqualFold(r.NodeName, node) && topology.HasDisk(r.Resource)
		if diskfulOnNode && isReplicated(r) && !safe[r.Name] {
			return "the newest data of volume " + r.Name
		}
	}
	return ""
}

// describeUnreplicatedData describes an unreplicated volume or a snapshot that exists only on the node. It returns ""
// if there is none.
func describeUnreplicatedData(replicas []api.ResourceWithVolumes, snapshots []api.Snapshot, node string) string {
	for _, r := range replicas {
		if strings.EqualFold(r.NodeName, node) && !isReplicated(r) && topology.HasDisk(r.Resource) {
			return "volume " + r.Name
		}
	}
	for _, s := range snapshots {
		if len(s.Nodes) == 1 && strings.EqualFold(s.Nodes[0], node) {
			return "snapshot " + s.Name + " of volume " + s.ResourceName
		}
	}
	return ""
}

func isReplicated(r api.ResourceWithVolumes) bool {
	return r.LayerObject != nil && r.LayerObject.DRBD != nil
}

// isReportingPeer reports whether r is a DRBD replica on a node other than node, and its state is known.
func isReportingPeer(r api.ResourceWithVolumes, node string) bool {
	return !strings.EqualFold(r.NodeName, node) && isReplicated(r) && r.State != nil
}

func onlyCopyError(data, node string) error {
	if data == "" {
		return nil
	}
	return fmt.Errorf("it may have the only copy of %s; bring the node back online, "+
		"or discard its data with 'linstor node lost %s'", data, node)
}
