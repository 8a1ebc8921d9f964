package controller

import (
	"context"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// defaultGroup is the resource group that exists in every cluster.
const defaultGroup = "DfltRscGrp"

// GetCapacity returns the space available for volumes that are accessible from a topology, and the maximum
// volume size. The storage controller computes both with the rules that it uses for placement.
func (s *Server) GetCapacity(ctx context.Context, r *csi.GetCapacityRequest) (*csi.GetCapacityResponse, error) {
	c, err := class.Parse(s.cfg.Class, r.GetParameters())
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "storage class: %v", err)
	}
	nodes, err := s.listNodes(ctx)
	if err != nil {
		return nil, err
	}
	requested := access.Segments(r.GetAccessibleTopology().GetSegments())
	var nodeNames []string
	for _, n := range nodes {
		if slices.ContainsFunc(nodes, func(consumer nodeInfo) bool {
			return requested.SubsetOf(consumer.segments) && c.Access.Allows(consumer.segments, n.segments)
		}) {
			nodeNames = append(nodeNames, n.name)
		}
	}
	if len(nodeNames) == 0 {
		return &csi.GetCapacityResponse{}, nil
	}
	f := *c.NewGroup().SelectFilter
	f.NodeNameList, f.PlaceCount = nodeNames, new(v1.FlexInt(1))
	info, err := s.cfg.Client.ResourceGroups.QuerySizeInfo(ctx, defaultGroup, v1.QuerySizeInfoRequest{SelectFilter: &f})
	if err != nil {
		return nil, rpcError(err, "cannot query the free space")
	}
	if info.SpaceInfo == nil {
		return &csi.GetCapacityResponse{}, nil
	}
	available, largest := info.SpaceInfo.AvailableSizeInKiB, info.SpaceInfo.MaxVlmSizeInKiB
	if c.OverProvision > 0 {
		limit, err := s.unreservedKiB(ctx, c, nodeNames)
		if err != nil {
			return nil, err
		}
		available, largest = min(available, limit), min(largest, limit)
	}
	return &csi.GetCapacityResponse{
		AvailableCapacity: available * 1024,
		MaximumVolumeSize: wrapperspb.Int64(largest * 1024),
	}, nil
}

// unreservedKiB returns the size of the class's pools on the given nodes, multiplied by the class's
// OverProvision factor, minus the size of the volumes in those pools.
func (s *Server) unreservedKiB(ctx context.Context, c class.Class, nodeNames []string) (int64, error) {
	filters := []client.Option{client.Filter("nodes", nodeNames...),
		client.Filter("storage_pools", c.Filter.StoragePoolList...), client.Cached()}
	pools, err := s.cfg.Client.StoragePools.View(ctx, filters...)
	if err != nil {
		return 0, rpcError(err, "cannot list the storage pools")
	}
	replicas, err := s.cfg.Client.Resources.View(ctx, filters...)
	if err != nil {
		return 0, rpcError(err, "cannot list the replicas")
	}
	definitions, err := s.cfg.Client.ResourceDefinitions.List(ctx, client.WithVolumeDefinitions())
	if err != nil {
		return 0, rpcError(err, "cannot list the volumes")
	}
	remaining, sizes := int64(0), map[string]int64{}
	for _, rd := range definitions {
		for _, vd := range rd.VolumeDefinitions {
			sizes[rd.Name] += vd.SizeKiB
		}
	}
	for _, p := range pools {
		if p.ProviderKind != v1.ProviderKindDiskless && p.TotalCapacity != nil {
			remaining += int64(float64(*p.TotalCapacity) * c.OverProvision)
		}
	}
	for _, r := range replicas {
		if topology.HasDisk(r.Resource) {
			remaining -= sizes[r.Name]
		}
	}
	return max(remaining, 0), nil
}
