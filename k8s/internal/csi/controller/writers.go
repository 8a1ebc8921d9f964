package controller

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

const propTwoPrimaries = "DrbdOptions/Net/allow-two-primaries"

// allowTwoPrimaries allows a second node to write to a raw block volume, for the live migration of a virtual
// machine.
func (s *Server) allowTwoPrimaries(ctx context.Context, id, node string) error {
	if err := s.checkSingleConsumer(ctx, id); err != nil {
		return err
	}
	nodesInUse, err := s.nodesInUse(ctx, handle.Resource(id))
	if err != nil {
		return err
	}
	if len(nodesInUse) > 1 && !slices.Contains(nodesInUse, node) {
		return status.Errorf(codes.FailedPrecondition,
			"volume %s is in use on the nodes %s, and DRBD does not allow a third writer",
			id, strings.Join(nodesInUse, " and "))
	}
	_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, handle.Resource(id),
		v1.ResourceDefinitionModify{OverrideProps: map[string]string{propTwoPrimaries: "yes"}})
	if err != nil {
		return rpcError(err, "cannot allow two primaries for volume %s", id)
	}
	return nil
}

// checkSingleConsumer rejects a volume that unrelated pods would write to at the same time.
func (s *Server) checkSingleConsumer(ctx context.Context, id string) error {
	if s.cfg.SkipRWXBlockValidation {
		return nil
	}
	var writers []string
	volumes, err := s.cfg.Kube.Volumes(ctx, id)
	if len(volumes) > 0 && volumes[0].Claim != "" {
		writers, err = s.cfg.Kube.Writers(ctx, volumes[0].Namespace, volumes[0].Claim)
	}
	if err != nil {
		return status.Errorf(codes.Unavailable, "cannot determine which pods use volume %s: %v", id, err)
	}
	if len(writers) > 1 {
		return status.Errorf(codes.FailedPrecondition,
			"raw volume %s is used by %s, whose concurrent writes would corrupt its data; only the pods of one "+
				"virtual machine may share it, so use volumeMode Filesystem", id, strings.Join(writers, " and "))
	}
	return nil
}

// nodesInUse returns the nodes on which a resource is in use.
func (s *Server) nodesInUse(ctx context.Context, resource string) ([]string, error) {
	replicas, err := s.cfg.Client.Resources.List(ctx, resource)
	if err != nil {
		return nil, rpcError(err, "cannot list the replicas of volume %s", resource)
	}
	var out []string
	for _, r := range replicas {
		if r.State != nil && r.State.InUse != nil && *r.State.InUse {
			out = append(out, r.NodeName)
		}
	}
	return out, nil
}

// disallowTwoPrimaries removes allow-two-primaries once at most one node uses the volume.
func (s *Server) disallowTwoPrimaries(ctx context.Context, id string) error {
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if client.IsNotFound(err) || (err == nil && rd.Props[propTwoPrimaries] == "") {
		return nil
	}
	if err != nil {
		return rpcError(err, "cannot get volume %s", id)
	}
	if nodesInUse, err := s.nodesInUse(ctx, id); err != nil || len(nodesInUse) > 1 {
		return err
	}
	_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, id,
		v1.ResourceDefinitionModify{DeleteProps: []string{propTwoPrimaries}})
	if err != nil {
		return rpcError(err, "cannot disallow two primaries for volume %s", id)
	}
	return nil
}
