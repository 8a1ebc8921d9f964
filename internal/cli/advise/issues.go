package advise

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// The kinds of issues.
const (
	singleReplica = "single-replica"
	splitBrain    = "pot-split-brain"
	disklessInUse = "diskless-in-use"
	tooFew        = "too-few-replicas"
	tooMany       = "too-many-replicas"
	noTiebreaker  = "no-tiebreaker"
	degraded      = "degraded"
)

type issue struct {
	kind     string
	Resource string `json:"resource"`
	Message  string `json:"what"`
	Fix      string `json:"fix"`
}

// replicas returns the diskful and the diskless replicas of a resource definition.
func (s clusterState) replicas(name string) (diskful, diskless []v1.ResourceWithVolumes) {
	for _, r := range s.resources {
		switch {
		case !cli.SameName(r.Name, name): // a replica of another resource
		case cli.HasFlag(r.Flags, "DISKLESS") || cli.HasFlag(r.Flags, "DRBD_DISKLESS"):
			diskless = append(diskless, r)
		default:
			diskful = append(diskful, r)
		}
	}
	return diskful, diskless
}

// placeCount returns the requested number of diskful replicas, or 0 if there is none.
func (s clusterState) placeCount(d v1.ResourceDefinition) int {
	if d.ReplicaCount > 0 {
		return int(d.ReplicaCount)
	}
	for _, g := range s.groups {
		if cli.SameName(g.Name, d.ResourceGroupName) && g.SelectFilter != nil && g.SelectFilter.PlaceCount != nil {
			return int(*g.SelectFilter.PlaceCount)
		}
	}
	return 0
}

func resourceIssues(prog string, s clusterState) []issue {
	var out []issue
	for _, d := range s.definitions {
		diskful, diskless := s.replicas(d.Name)
		desired := s.placeCount(d)
		switch {
		case isUnreplicated(diskful):
			// Without DRBD, the replica count cannot be corrected: deleting a disk would destroy its data,
			// and an added disk would be empty.
		case desired > 0 && len(diskful) == 0 && s.hasSnapshots(d.Name):
			out = append(out, issue{tooFew, d.Name, "Resource has only snapshots; new replicas would be empty.",
				fmt.Sprintf("%s snapshot list -r %s", prog, d.Name)})
		case desired > 0 && len(diskful) < desired:
			out = append(out, issue{tooFew, d.Name, fmt.Sprintf("Resource expected to have %d replicas, got only %d.",
				desired, len(diskful)),
				fmt.Sprintf("%s rd ap --place-count %d %s", prog, desired, d.Name)})
		case desired > 0 && len(diskful) > desired:
			out = append(out, issue{tooMany, d.Name, fmt.Sprintf("Resource should only have %d replicas, but has %d.",
				desired, len(diskful)),
				fmt.Sprintf("%s r d %s %s", prog, unusedNode(diskful), d.Name)})
		}
		if len(diskful) == 2 && len(diskless) == 0 {
			out = append(out, issue{noTiebreaker, d.Name,
				"Resource has 2 replicas but no tie-breaker, could lead to split brain.",
				fmt.Sprintf("%s rd ap --drbd-diskless --place-count 1 %s", prog, d.Name)})
		}
		out = append(out, s.disklessIssues(prog, d, diskless)...)
	}
	return out
}

func (s clusterState) hasSnapshots(name string) bool {
	return slices.ContainsFunc(s.snapshots, func(o v1.Snapshot) bool { return cli.SameName(o.ResourceName, name) })
}

// isUnreplicated reports whether the disks of a resource have no DRBD layer.
func isUnreplicated(diskful []v1.ResourceWithVolumes) bool {
	return slices.ContainsFunc(diskful, func(r v1.ResourceWithVolumes) bool {
		return r.LayerObject != nil && r.LayerObject.Type != v1.LayerTypeDrbd
	})
}

// unusedNode returns a node whose replica is not in use, or the last node if all replicas are in use.
func unusedNode(list []v1.ResourceWithVolumes) string {
	for _, r := range list {
		if !inUse(r) {
			return r.NodeName
		}
	}
	return list[len(list)-1].NodeName
}

func inUse(r v1.ResourceWithVolumes) bool {
	return r.State != nil && r.State.InUse != nil && *r.State.InUse
}

func (s clusterState) disklessIssues(prog string, d v1.ResourceDefinition, diskless []v1.ResourceWithVolumes) []issue {
	var out []issue
	for _, r := range diskless {
		if pool := s.poolFor(d, r.NodeName); inUse(r) && pool != "" {
			out = append(out, issue{disklessInUse, d.Name,
				fmt.Sprintf("Resource is in use on diskless node '%s', which has a matching storage pool.", r.NodeName),
				fmt.Sprintf("%s r td -s %s %s %s", prog, pool, r.NodeName, d.Name)})
		}
	}
	return out
}

// poolFor returns the name of a pool on node that the definition's replicas use on other nodes, or "".
func (s clusterState) poolFor(d v1.ResourceDefinition, node string) string {
	used := map[string]bool{}
	diskful, _ := s.replicas(d.Name)
	for _, r := range diskful {
		for _, v := range r.Volumes {
			used[v.StoragePoolName] = true
		}
	}
	for _, p := range s.pools {
		if cli.SameName(p.NodeName, node) && p.ProviderKind != v1.ProviderKindDiskless && used[p.StoragePoolName] {
			return p.StoragePoolName
		}
	}
	return ""
}

func maintenanceIssues(prog string, s clusterState, node string) []issue {
	var out []issue
	for _, d := range s.definitions {
		diskful, diskless := s.replicas(d.Name)
		isOnNode := func(r v1.ResourceWithVolumes) bool { return cli.SameName(r.NodeName, node) }
		if !slices.ContainsFunc(slices.Concat(diskful, diskless), isOnNode) {
			continue
		}
		before := len(out)
		switch {
		case isUnreplicated(diskful):
			out = append(out, issue{singleReplica, d.Name,
				fmt.Sprintf("Resource is not replicated; its data on node '%s' exists on no other node.", node),
				fmt.Sprintf("%s rd clone %s NEW --node %s --layer-list drbd,storage", prog, d.Name, node)})
		case len(diskful) == 1 && cli.SameName(diskful[0].NodeName, node):
			out = append(out, issue{singleReplica, d.Name, fmt.Sprintf("Resource has only one replica, on node '%s'.",
				node),
				fmt.Sprintf("%s rd ap --place-count 2 %s", prog, d.Name)})
		case len(diskful) == 2 && len(diskless) == 0:
			out = append(out, issue{splitBrain, d.Name,
				"Resource has two replicas and no tiebreaker, which could lead to split brain.",
				fmt.Sprintf("%s rd ap --drbd-diskless --place-count 1 %s", prog, d.Name)})
		case len(diskful) < 2 && len(diskless) < 2:
			out = append(out, issue{splitBrain, d.Name,
				"Resource has its only replica on another node, and no replica to fail over to.",
				fmt.Sprintf("%s rd ap --place-count 2 %s", prog, d.Name)})
		}
		isExplained := len(out) > before && out[before].kind == singleReplica
		if cause := s.stopped[d.Name]; cause != "" && !isExplained {
			out = append(out, issue{degraded, d.Name, fmt.Sprintf("Without '%s', I/O would stop: %s.", node, cause),
				fmt.Sprintf("%s doctor %s", prog, d.Name)})
		}
	}
	return out
}

// hasNode reports whether a node exists. Every satellite has at least its diskless pool.
func (s clusterState) hasNode(node string) bool {
	return slices.ContainsFunc(s.pools, func(p v1.StoragePool) bool { return cli.SameName(p.NodeName, node) })
}
