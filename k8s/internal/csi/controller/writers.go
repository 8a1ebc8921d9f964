package controller

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

const twoPrimaries = "DrbdOptions/Net/allow-two-primaries"

// twoWriters lets a second node write to a raw volume, for a virtual machine that migrates.
func (s *Server) twoWriters(ctx context.Context, id, node string) error {
	if err := s.oneMachine(ctx, id); err != nil {
		return err
	}
	users, err := s.users(ctx, handle.Resource(id))
	if err != nil {
		return err
	}
	if len(users) > 1 && !slices.Contains(users, node) {
		return status.Errorf(codes.FailedPrecondition, "volume %s is in use on the nodes %s, and DRBD allows no third writer", id, strings.Join(users, " and "))
	}
	_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, handle.Resource(id), v1.ResourceDefinitionModify{OverrideProps: map[string]string{twoPrimaries: "yes"}})
	if err != nil {
		return failed(err, "let two nodes write to volume %s", id)
	}
	return nil
}

// oneMachine refuses a volume that unrelated pods would write to at once.
func (s *Server) oneMachine(ctx context.Context, id string) error {
	if s.cfg.SharedBlocks {
		return nil
	}
	var users []string
	volumes, err := s.cfg.Kube.Volumes(ctx, id)
	if len(volumes) > 0 && volumes[0].Claim != "" {
		users, err = s.cfg.Kube.Users(ctx, volumes[0].Namespace, volumes[0].Claim)
	}
	if err != nil {
		return status.Errorf(codes.Unavailable, "find out who uses volume %s: %v", id, err)
	}
	if len(users) > 1 {
		return status.Errorf(codes.FailedPrecondition, "raw volume %s is used by %s, whose writes would destroy its data; only the pods of one virtual machine may share it, so use volumeMode Filesystem", id, strings.Join(users, " and "))
	}
	return nil
}

// users lists the nodes that have a resource in use.
func (s *Server) users(ctx context.Context, resource string) ([]string, error) {
	replicas, err := s.cfg.Client.Resources.List(ctx, resource)
	if err != nil {
		return nil, failed(err, "list the replicas of volume %s", resource)
	}
	var out []string
	for _, r := range replicas {
		if r.State != nil && r.State.InUse != nil && *r.State.InUse {
			out = append(out, r.NodeName)
		}
	}
	return out, nil
}

// oneWriter forbids two writers again when no more than one node uses the volume.
func (s *Server) oneWriter(ctx context.Context, id string) error {
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if client.IsNotFound(err) || err == nil && rd.Props[twoPrimaries] == "" {
		return nil
	}
	if err != nil {
		return failed(err, "look for volume %s", id)
	}
	if users, err := s.users(ctx, id); err != nil || len(users) > 1 {
		return err
	}
	_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, id, v1.ResourceDefinitionModify{DeleteProps: []string{twoPrimaries}})
	if err != nil {
		return failed(err, "let only one node write to volume %s", id)
	}
	return nil
}
