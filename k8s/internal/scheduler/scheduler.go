// Package scheduler filters and scores nodes by how well they can access the volumes of a pod.
//
// The package performs no I/O.
package scheduler

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// MaxScore is the score of a node that has an UpToDate replica of every volume.
const MaxScore = 10

// Cluster is the state reported by the storage controller.
type Cluster struct {
	Nodes []v1.Node
	// Volumes holds the replicas of each of the pod's volumes.
	Volumes [][]v1.ResourceWithVolumes
	// TopologyPrefix is the key prefix of the storage node properties that form the topology. DistanceKeys
	// are the topology keys that define the distance between nodes, narrowest first.
	TopologyPrefix string
	DistanceKeys   []string
}

// UnfitReason returns why the volumes cannot currently be used on a node, or "" if they can.
func (c Cluster) UnfitReason(node string) string {
	n := c.node(node)
	switch {
	case n == nil:
		return "the node is not in the storage cluster"
	case n.ConnectionStatus != "ONLINE":
		return strings.TrimSpace(fmt.Sprintf("the node's satellite is %s: %s", n.ConnectionStatus, n.ConnectionReason))
	}
	for _, replicas := range c.Volumes {
		if disks := diskfulReplicas(replicas); len(disks) > 0 && !supportsRemoteAccess(replicas) &&
			!slices.ContainsFunc(disks,
				func(r v1.ResourceWithVolumes) bool { return strings.EqualFold(r.NodeName, node) }) {
			return fmt.Sprintf("volume %s is not replicated and its data is on node %s",
				disks[0].Name, disks[0].NodeName)
		}
	}
	return ""
}

// Score rates how close a node is to the pod's data, from 0 to MaxScore. Each volume is rated by its closest
// replica that has current data, and the result is the average.
func (c Cluster) Score(node string) int64 {
	n := c.node(node)
	if n == nil || len(c.Volumes) == 0 {
		return 0
	}
	segments, sum := topology.Of(*n, c.TopologyPrefix, nil), 0
	for _, replicas := range c.Volumes {
		best := 0
		for _, r := range diskfulReplicas(replicas) {
			if hasCurrentData(r) {
				best = max(best, c.proximity(segments, r.NodeName))
			}
		}
		sum += best
	}
	return int64(sum / len(c.Volumes))
}

// proximity rates how close the node with the given topology segments is to replicaNode. The same host scores
// MaxScore. Each wider topology level, such as rack or zone, scores less, and no common level scores 0.
func (c Cluster) proximity(segments access.Segments, replicaNode string) int {
	n := c.node(replicaNode)
	if n == nil {
		return 0
	}
	replicaSegments := topology.Of(*n, c.TopologyPrefix, nil)
	for i, key := range append([]string{access.HostnameKey}, c.DistanceKeys...) {
		if v, ok := replicaSegments[key]; ok && segments[key] == v {
			return MaxScore - i*MaxScore/(len(c.DistanceKeys)+1)
		}
	}
	return 0
}

func (c Cluster) node(name string) *v1.Node {
	i := slices.IndexFunc(c.Nodes, func(n v1.Node) bool { return strings.EqualFold(n.Name, name) })
	if i < 0 {
		return nil
	}
	return &c.Nodes[i]
}

func diskfulReplicas(replicas []v1.ResourceWithVolumes) []v1.ResourceWithVolumes {
	var out []v1.ResourceWithVolumes
	for _, r := range replicas {
		if topology.HasDisk(r.Resource) {
			out = append(out, r)
		}
	}
	return out
}

// hasCurrentData reports whether a replica has all the data. A replica without DRBD always does.
func hasCurrentData(r v1.ResourceWithVolumes) bool {
	if r.LayerObject == nil || r.LayerObject.DRBD == nil {
		return true
	}
	return !slices.ContainsFunc(r.Volumes, func(v v1.Volume) bool {
		return v.State == nil || v.State.DiskState != "UpToDate"
	})
}

// supportsRemoteAccess reports whether nodes without a replica can use the volume.
func supportsRemoteAccess(replicas []v1.ResourceWithVolumes) bool {
	return slices.ContainsFunc(replicas, func(r v1.ResourceWithVolumes) bool {
		return r.LayerObject != nil && (r.LayerObject.DRBD != nil || r.LayerObject.NVMe != nil)
	})
}
