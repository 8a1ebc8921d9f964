// Package health converts the state reported by the storage controller to the CSI health of volumes and
// nodes.
//
// The package performs no I/O.
package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

type entry = csi.VolumeHealth_VolumeHealthEntry

// Volume evaluates the health of a volume from all its replicas. A healthy volume has no entries.
func Volume(id string, replicas []v1.ResourceWithVolumes) *csi.VolumeHealth {
	var problems []string
	usable := false
	for _, r := range replicas {
		reason := cmp.Or(blockedReason(r), degradedReason(r))
		usable = usable || (reason == "" && topology.HasDisk(r.Resource))
		if reason != "" && !slices.Contains(r.Flags, "INACTIVE") {
			problems = append(problems, "node "+r.NodeName+": "+reason)
		}
	}
	switch {
	case !usable:
		return unhealthy(id, csi.VolumeHealthErrorType_INACCESSIBLE, "NoUsableReplica",
			cmp.Or(strings.Join(problems, "; "), "the volume has no replica"))
	case len(problems) > 0:
		return unhealthy(id, csi.VolumeHealthErrorType_DEGRADED, "ReplicaUnhealthy", strings.Join(problems, "; "))
	}
	return &csi.VolumeHealth{VolumeId: id}
}

// OnNode evaluates the health of a volume as seen by the pods on one node.
func OnNode(id, node string, replicas []v1.ResourceWithVolumes) *csi.VolumeHealth {
	for _, r := range replicas {
		if reason := blockedReason(r); reason != "" && strings.EqualFold(r.NodeName, node) {
			return unhealthy(id, csi.VolumeHealthErrorType_INACCESSIBLE, "IOBlocked", "node "+node+": "+reason)
		}
	}
	return Volume(id, replicas)
}

// FailedFileSystem returns the health of a volume whose file system has failed on a node.
func FailedFileSystem(id, node, failure string) *csi.VolumeHealth {
	return unhealthy(id, csi.VolumeHealthErrorType_INACCESSIBLE, "FileSystemFailed",
		"node "+node+": "+failure+"; delete the pods that use the volume, so that it is mounted again")
}

func unhealthy(id string, status csi.VolumeHealthErrorType, reason, message string) *csi.VolumeHealth {
	message += "; see 'linstor explain resource " + handle.Resource(id) + "'"
	return &csi.VolumeHealth{VolumeId: id, HealthStatuses: []*entry{{Status: status, Reason: reason, Message: message}}}
}

func blockedReason(r v1.ResourceWithVolumes) string {
	switch {
	case r.State == nil:
		return ""
	case r.State.NoQuorum:
		return "no quorum"
	// The reason "user" is ignored, because taking a snapshot briefly suspends I/O with that reason.
	case slices.ContainsFunc(r.State.Suspended, func(reason string) bool { return reason != "user" }):
		return "I/O is suspended"
	}
	return ""
}

func degradedReason(r v1.ResourceWithVolumes) string {
	switch {
	case r.State == nil:
		return "the satellite reports no state"
	case topology.HasDisk(r.Resource) && usesDRBD(r) && !class.IsUpToDate(r):
		return "the replica is not up to date"
	}
	return ""
}

// Node evaluates the health of a node's satellite and storage pools.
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
	return []*backend{{
		Status:  csi.StorageHealthErrorType_STORAGE_DEGRADED,
		Reason:  "StoragePoolError",
		Message: strings.Join(problems, " "),
	}}
}

func usesDRBD(r v1.ResourceWithVolumes) bool {
	return r.LayerObject != nil && r.LayerObject.DRBD != nil
}
