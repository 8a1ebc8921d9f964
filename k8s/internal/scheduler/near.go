// Package scheduler says how well a pod's volumes can be used from each node.
//
// The package is pure.
package scheduler

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// Best is the score of a node that has a good replica of every volume.
const Best = 10

// Cluster is what the storage controller tells.
type Cluster struct {
	Nodes []v1.Node
	// Volumes are the replicas of each of the pod's volumes.
	Volumes [][]v1.ResourceWithVolumes
	// Namespace is that of the node properties that are topology keys. Keys are those by which
	// nodes are near to each other, the nearest first.
	Namespace string
	Keys      []string
}

// Why says why the volumes cannot be used from a node now; empty if they can.
func (c Cluster) Why(node string) string {
	n := c.node(node)
	switch {
	case n == nil:
		return "the node is not in the storage cluster"
	case n.ConnectionStatus != "ONLINE":
		return strings.TrimSpace(fmt.Sprintf("the node's satellite is %s: %s", n.ConnectionStatus, n.ConnectionReason))
	}
	for _, replicas := range c.Volumes {
		if on := diskful(replicas); len(on) > 0 && !remote(replicas) && !slices.ContainsFunc(on, func(r v1.ResourceWithVolumes) bool { return strings.EqualFold(r.NodeName, node) }) {
			return fmt.Sprintf("volume %s is not replicated and its data is on node %s", on[0].Name, on[0].NodeName)
		}
	}
	return ""
}

// Score is from 0 to Best: how near the node is to the replicas, on average over the volumes.
func (c Cluster) Score(node string) int64 {
	n := c.node(node)
	if n == nil || len(c.Volumes) == 0 {
		return 0
	}
	here, sum := topology.Of(*n, c.Namespace, nil), 0
	for _, replicas := range c.Volumes {
		best := 0
		for _, r := range diskful(replicas) {
			if good(r) {
				best = max(best, c.near(here, r.NodeName))
			}
		}
		sum += best
	}
	return int64(sum / len(c.Volumes))
}

// near scores the way to a replica.
func (c Cluster) near(here access.Segments, replica string) int {
	n := c.node(replica)
	if n == nil {
		return 0
	}
	there := topology.Of(*n, c.Namespace, nil)
	for i, key := range append([]string{access.HostnameKey}, c.Keys...) {
		if v, ok := there[key]; ok && here[key] == v {
			return Best - i*Best/(len(c.Keys)+1)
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

func diskful(replicas []v1.ResourceWithVolumes) []v1.ResourceWithVolumes {
	var out []v1.ResourceWithVolumes
	for _, r := range replicas {
		if topology.HasDisk(r.Resource) {
			out = append(out, r)
		}
	}
	return out
}

// good tells whether a replica has all data; a volume without replication is always so.
func good(r v1.ResourceWithVolumes) bool {
	return !slices.ContainsFunc(r.Volumes, func(v v1.Volume) bool {
		return r.LayerObject != nil && r.LayerObject.DRBD != nil && (v.State == nil || v.State.DiskState != "UpToDate")
	})
}

// remote tells whether nodes without a replica can use the volume.
func remote(replicas []v1.ResourceWithVolumes) bool {
	return slices.ContainsFunc(replicas, func(r v1.ResourceWithVolumes) bool {
		return r.LayerObject != nil && (r.LayerObject.DRBD != nil || r.LayerObject.NVMe != nil)
	})
}
