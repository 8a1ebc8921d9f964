package controller

import (
	"context"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// anyGroup is the resource group that every cluster has.
const anyGroup = "DfltRscGrp"

// GetCapacity answers how much space there is for volumes that can be used in a
// topology, and how large one may be. The controller reckons it as when it places one.
func (s *Server) GetCapacity(ctx context.Context, r *csi.GetCapacityRequest) (*csi.GetCapacityResponse, error) {
	c, err := class.Parse(s.cfg.Class, r.GetParameters())
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "storage class: %v", err)
	}
	ns, err := s.nodes(ctx)
	if err != nil {
		return nil, err
	}
	there := access.Segments(r.GetAccessibleTopology().GetSegments())
	var from []string
	for _, n := range ns {
		if slices.ContainsFunc(ns, func(user host) bool {
			return there.Within(user.segments) && c.Access.Reaches(user.segments, n.segments)
		}) {
			from = append(from, n.name)
		}
	}
	if len(from) == 0 {
		return &csi.GetCapacityResponse{}, nil
	}
	f := *c.NewGroup().SelectFilter
	f.NodeNameList, f.PlaceCount = from, new(v1.FlexInt(1))
	info, err := s.cfg.Client.ResourceGroups.QuerySizeInfo(ctx, anyGroup, v1.QuerySizeInfoRequest{SelectFilter: &f})
	if err != nil {
		return nil, failed(err, "ask for the free space")
	}
	if info.SpaceInfo == nil {
		return &csi.GetCapacityResponse{}, nil
	}
	available, largest := info.SpaceInfo.AvailableSizeInKiB, info.SpaceInfo.MaxVlmSizeInKiB
	if c.OverProvision > 0 {
		limit, err := s.unreserved(ctx, c, from)
		if err != nil {
			return nil, err
		}
		available, largest = min(available, limit), min(largest, limit)
	}
	return &csi.GetCapacityResponse{AvailableCapacity: available * 1024, MaximumVolumeSize: wrapperspb.Int64(largest * 1024)}, nil
}

// unreserved is the size of a class's pools on some nodes, times overProvision, less the size of their volumes, in KiB.
func (s *Server) unreserved(ctx context.Context, c class.Class, on []string) (int64, error) {
	only := []client.Option{client.Filter("nodes", on...), client.Filter("storage_pools", c.Filter.StoragePoolList...), client.Cached()}
	pools, err := s.cfg.Client.StoragePools.View(ctx, only...)
	if err != nil {
		return 0, failed(err, "list the storage pools")
	}
	replicas, err := s.cfg.Client.Resources.View(ctx, only...)
	if err != nil {
		return 0, failed(err, "list the replicas")
	}
	definitions, err := s.cfg.Client.ResourceDefinitions.List(ctx, client.WithVolumeDefinitions())
	if err != nil {
		return 0, failed(err, "list the volumes")
	}
	left, sizes := int64(0), map[string]int64{}
	for _, rd := range definitions {
		for _, vd := range rd.VolumeDefinitions {
			sizes[rd.Name] += vd.SizeKiB
		}
	}
	for _, p := range pools {
		if p.ProviderKind != v1.ProviderKindDiskless && p.TotalCapacity != nil {
			left += int64(float64(*p.TotalCapacity) * c.OverProvision)
		}
	}
	for _, r := range replicas {
		if topology.HasDisk(r.Resource) {
			left -= sizes[r.Name]
		}
	}
	return max(left, 0), nil
}
