package plan

import (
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
	safe := map[string]bool{}
	for _, r := range replicas {
		if strings.EqualFold(r.NodeName, node) || !replicated(r) || r.State == nil {
			continue
		}
		if r.LayerObject.DRBD.Connections[node].Connected {
			return fmt.Errorf("it still replicates volume %s with node %s; shut the machine down", r.Name, r.NodeName)
		}
		safe[r.Name] = safe[r.Name] || class.UpToDate(r) && !r.State.NoQuorum
	}
	for _, r := range replicas {
		if strings.EqualFold(r.NodeName, node) && replicated(r) && topology.HasDisk(r.Resource) && !safe[r.Name] {
			return onlyCopy("the newest data of volume "+r.Name, node)
		}
	}
	return nil
}

// Dispensable is nil if forgetting an offline node loses no volume and no snapshot.
func Dispensable(replicas []api.ResourceWithVolumes, snapshots []api.Snapshot, node string) error {
	for _, r := range replicas {
		if strings.EqualFold(r.NodeName, node) && !replicated(r) && topology.HasDisk(r.Resource) {
			return onlyCopy("volume "+r.Name, node)
		}
	}
	for _, s := range snapshots {
		if len(s.Nodes) == 1 && strings.EqualFold(s.Nodes[0], node) {
			return onlyCopy("snapshot "+s.Name+" of volume "+s.ResourceName, node)
		}
	}
	return Replaceable(replicas, node)
}

func replicated(r api.ResourceWithVolumes) bool {
	return r.LayerObject != nil && r.LayerObject.DRBD != nil
}

func onlyCopy(what, node string) error {
	return fmt.Errorf("it may have the only copy of %s; bring the node back, or give its data up with 'linstor node lost %s'", what, node)
}
