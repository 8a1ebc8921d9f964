package health

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// adjustForUnreplicated corrects the health of a resource whose disks have different data. They are not
// replicas of each other, so the resource is only as available as its worst disk.
func (h *Health) adjustForUnreplicated() {
	var buf [8]*model.Resource
	replicas := buf[:0]
	for _, m := range h.members {
		replicas = append(replicas, m.Resource)
	}
	h.Unreplicated = replica.UnreplicatedNodesAmong(replicas)
	if h.Unreplicated == nil || h.State == StateEmpty {
		return
	}
	for i, r := range h.Replicas {
		if r.state == ReplicaHealthy {
			h.Replicas[i].state = ReplicaUnreplicated
		}
	}
	h.Desired, h.Usable = 1, min(h.Usable, 1)
	switch h.State {
	case StateHealthy:
		h.State = StateUnreplicated
	case StateSyncing:
		h.State = StateCreating
	case StateDegraded:
		h.State = stateWithoutUsableReplica(*h)
	case StateUnreplicated, StatePending, StateCreating, StateUnavailable, StateUnknown, StateEmpty: // keeps its state
	}
}

func (f *Collector) addUnreplicated(d *model.Definition) {
	f.Add("unreplicated", d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertUnreplicated, Severity: v1.AlertWarning,
			Message: "The disks on different nodes are not replicated.",
			Cause:   "the layer list has no DRBD, so each node has different data and none of it is redundant",
			Correction: "Delete the disks that you do not use. For redundancy, clone the disk with the data: " +
				"'resource-definition clone RESOURCE NEW --node NODE --layer-list drbd,storage', then add replicas.",
			Command: "holdfast volume list -r " + d.Name}
	})
}
