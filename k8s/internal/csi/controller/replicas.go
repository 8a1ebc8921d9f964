package controller

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

const defaultReplicaTimeout = 45 * time.Second

// awaitReplicas waits until the satellites have created the replicas, and fails if one could not. When a request is
// retried, the replicas are already placed, so placement succeeds regardless of their state. A replica that is still
// gaining its disk would be missing from the volume's topology.
//
// The wait is limited, because a node that fails meanwhile must not block the claim.
func (s *Server) awaitReplicas(ctx context.Context, spec volumeSpec) error {
	giveUp := time.After(s.replicaTimeout(ctx))
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		replicas, err := s.cfg.Client.Resources.View(ctx, client.Filter("resources", spec.id))
		if err != nil {
			return rpcError(err, "cannot list the replicas of volume %s", spec.id)
		}
		if err := creationError(spec, replicas); err != nil {
			return err
		}
		i := slices.IndexFunc(replicas, isBeingCreated)
		if i < 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return rpcError(ctx.Err(), "cannot wait for the replicas of volume %s", spec.id)
		case <-giveUp:
			s.cfg.Log.Warn("a new replica is not ready yet", "volume", spec.id, "node", replicas[i].NodeName)
			return nil
		case <-tick.C:
		}
	}
}

// replicaTimeout leaves time to complete the request. Otherwise every retry would wait until its deadline.
func (s *Server) replicaTimeout(ctx context.Context) time.Duration {
	timeout := cmp.Or(s.cfg.ReplicaTimeout, defaultReplicaTimeout)
	if deadline, ok := ctx.Deadline(); ok {
		return min(timeout, time.Until(deadline)*3/4)
	}
	return timeout
}

func isBeingCreated(r v1.ResourceWithVolumes) bool {
	return r.CreateTimestamp == 0 || slices.Contains(r.Flags, "DISK_ADD_REQUESTED")
}

// creationError returns an error if a satellite could not create a replica or its file system.
func creationError(spec volumeSpec, replicas []v1.ResourceWithVolumes) error {
	isError := func(rc v1.ApiCallRc) bool { return rc.RetCode.IsError() }
	for _, r := range replicas {
		for _, v := range r.Volumes {
			if v.VolumeNumber == spec.number && slices.ContainsFunc(v.Reports, isError) {
				// This code causes the volume to be rolled back, and lets Kubernetes choose another node.
				return status.Errorf(codes.ResourceExhausted, "volume %s cannot be created on node %s: %s",
					spec.id, r.NodeName, (&client.APIError{RCs: v.Reports}).Detailed())
			}
		}
	}
	return nil
}

// checkFirstSync postpones growing a copy until its new replicas have the data. The storage controller would refuse,
// and that would roll the volume back, so a copy whose sync outlasts a request would never be completed.
func (s *Server) checkFirstSync(ctx context.Context, spec volumeSpec) error {
	disks, err := s.listDiskful(ctx, spec.id)
	if err != nil {
		return err
	}
	isOffline := func(r v1.ResourceWithVolumes) bool { return r.State == nil }
	i := slices.IndexFunc(disks, isSyncing)
	if i < 0 || slices.ContainsFunc(disks, isOffline) { // starting again avoids a failed node
		return nil
	}
	return status.Errorf(codes.Unavailable,
		"volume %s grows to the size of the claim when node %s has received its data", spec.id, disks[i].NodeName)
}

func isSyncing(r v1.ResourceWithVolumes) bool {
	return slices.ContainsFunc(r.Volumes, func(v v1.Volume) bool {
		return v.State != nil &&
			(v.State.DiskState == "Inconsistent" || strings.HasPrefix(v.State.DiskState, "SyncTarget"))
	})
}
