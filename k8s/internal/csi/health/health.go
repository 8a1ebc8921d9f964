// Package health turns what the storage controller knows into the health of CSI volumes and nodes.
//
// The package is pure.
package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

type entry = csi.VolumeHealth_VolumeHealthEntry

// Volume judges a volume by all its replicas. A healthy volume has no entries.
func Volume(id string, replicas []v1.ResourceWithVolumes) *csi.VolumeHealth {
	var problems []string
	usable := false
	for _, r := range replicas {
		why := cmp.Or(blocked(r), degraded(r))
		usable = usable || why == "" && topology.HasDisk(r.Resource)
		if why != "" && !slices.Contains(r.Flags, "INACTIVE") {
			problems = append(problems, "node "+r.NodeName+": "+why)
		}
	}
	switch {
	case !usable:
		return report(id, csi.VolumeHealthErrorType_INACCESSIBLE, "NoUsableReplica", cmp.Or(strings.Join(problems, "; "), "it has no replica"))
	case len(problems) > 0:
		return report(id, csi.VolumeHealthErrorType_DEGRADED, "ReplicaUnhealthy", strings.Join(problems, "; "))
	}
	return &csi.VolumeHealth{VolumeId: id}
}

// OnNode judges a volume as the pods of one node have it.
func OnNode(id, node string, replicas []v1.ResourceWithVolumes) *csi.VolumeHealth {
	for _, r := range replicas {
		if why := blocked(r); why != "" && strings.EqualFold(r.NodeName, node) {
			return report(id, csi.VolumeHealthErrorType_INACCESSIBLE, "IOBlocked", "node "+node+": "+why)
		}
	}
	return Volume(id, replicas)
}

func report(id string, status csi.VolumeHealthErrorType, reason, message string) *csi.VolumeHealth {
	message += "; see 'linstor explain resource " + handle.Resource(id) + "'"
	return &csi.VolumeHealth{VolumeId: id, HealthStatuses: []*entry{{Status: status, Reason: reason, Message: message}}}
}

func blocked(r v1.ResourceWithVolumes) string {
	switch {
	case r.State == nil:
		return ""
	case r.State.NoQuorum:
		return "no quorum"
	case slices.ContainsFunc(r.State.Suspended, func(why string) bool { return why != "user" }): // a snapshot suspends as user
		return "I/O is suspended"
	}
	return ""
}

func degraded(r v1.ResourceWithVolumes) string {
	switch {
	case r.State == nil:
		return "the satellite does not report"
	case topology.HasDisk(r.Resource) && r.LayerObject != nil && r.LayerObject.DRBD != nil && !class.UpToDate(r):
		return "the replica is not up to date"
	}
	return ""
}

// Node judges the storage of a node: its satellite and its pools.
func Node(n v1.Node, pools []v1.StoragePool) []*csi.NodeGetStorageHealthResponse_StorageBackendHealth {
	type backend = csi.NodeGetStorageHealthResponse_StorageBackendHealth
	if n.ConnectionStatus != "ONLINE" {
		return []*backend{{Status: csi.StorageHealthErrorType_STORAGE_UNREACHABLE, Reason: "SatelliteNotOnline",
			Message: strings.TrimSpace("the satellite is " + n.ConnectionStatus + " " + n.ConnectionReason)}}
	}
	var problems []string
	for _, p := range pools {
		for _, rc := range p.Reports {
			if rc.RetCode.IsError() {
				problems = append(problems, rc.Message+" "+rc.Correction)
			}
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return []*backend{{Status: csi.StorageHealthErrorType_STORAGE_DEGRADED, Reason: "StoragePoolError", Message: strings.Join(problems, " ")}}
}
