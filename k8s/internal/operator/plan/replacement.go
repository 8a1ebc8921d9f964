package plan

import (
	"cmp"
	"fmt"
	"strings"

	api "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// Replaceable is nil if the replicated volumes of an offline node can go on without it: no peer is
// connected to it, and each volume has an up-to-date replica with quorum elsewhere. replicas are all
// replicas of the node's volumes.
func Replaceable(replicas []api.ResourceWithVolumes, node string) error {
	for _, r := range replicas {
		if !strings.EqualFold(r.NodeName, node) && replicated(r) && r.State != nil && r.LayerObject.DRBD.Connections[node].Connected {
			return fmt.Errorf("it still replicates volume %s with node %s; shut the machine down", r.Name, r.NodeName)
		}
	}
	return onlyCopy(newestData(replicas, node), node)
}

// Dispensable is nil if forgetting an offline node loses no volume and no snapshot.
func Dispensable(replicas []api.ResourceWithVolumes, snapshots []api.Snapshot, node string) error {
	if err := onlyCopy(singleCopy(replicas, snapshots, node), node); err != nil {
		return err
	}
	return Replaceable(replicas, node)
}

// Deletable is nil if forgetting a node, which may still run, loses no data and takes no volume from a pod.
func Deletable(replicas []api.ResourceWithVolumes, snapshots []api.Snapshot, node string) error {
	for _, r := range replicas {
		if strings.EqualFold(r.NodeName, node) && r.State != nil && r.State.InUse != nil && *r.State.InUse {
			return fmt.Errorf("volume %s is in use there; move its pod with 'kubectl drain %s'", r.Name, node)
		}
	}
	if what := cmp.Or(singleCopy(replicas, snapshots, node), newestData(replicas, node)); what != "" {
		return fmt.Errorf("it may have the only copy of %s; move or delete that, or shut the machine down and give its data up with 'linstor node lost %s'", what, node)
	}
	return nil
}

// newestData names a replicated volume of the node that has no up-to-date replica with quorum elsewhere; empty for none.
func newestData(replicas []api.ResourceWithVolumes, node string) string {
	safe := map[string]bool{}
	for _, r := range replicas {
		if !strings.EqualFold(r.NodeName, node) && replicated(r) && r.State != nil && class.IsUpToDate(r) && !r.State.NoQuorum {
			safe[r.Name] = true
		}
	}
	for _, r := range replicas {
		if strings.EqualFold(r.NodeName, node) && replicated(r) && topology.HasDisk(r.Resource) && !safe[r.Name] {
			return "the newest data of volume " + r.Name
		}
	}
	return ""
}

// singleCopy names a volume without replication or a snapshot that only the node has; empty for none.
func singleCopy(replicas []api.ResourceWithVolumes, snapshots []api.Snapshot, node string) string {
	for _, r := range replicas {
		if strings.EqualFold(r.NodeName, node) && !replicated(r) && topology.HasDisk(r.Resource) {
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

func replicated(r api.ResourceWithVolumes) bool {
	return r.LayerObject != nil && r.LayerObject.DRBD != nil
}

func onlyCopy(what, node string) error {
	if what == "" {
		return nil
	}
	return fmt.Errorf("it may have the only copy of %s; bring the node back, or give its data up with 'linstor node lost %s'", what, node)
}
