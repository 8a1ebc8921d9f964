package controller

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// ListVolumes lists the volumes that the driver has created.
func (s *Server) ListVolumes(ctx context.Context, r *csi.ListVolumesRequest) (*csi.ListVolumesResponse, error) {
	all, err := s.cfg.Client.ResourceDefinitions.List(ctx, client.WithVolumeDefinitions())
	if err != nil {
		return nil, rpcError(err, "cannot list the volumes")
	}
	var entries []*csi.ListVolumesResponse_Entry
	for _, rd := range all {
		complete := rd.Props[propCompleted] != "" || rd.Props[propLegacy] != ""
		for _, vd := range rd.VolumeDefinitions {
			if complete && (numberOf(vd) == 0 || vd.Props[propMember] != "") {
				entries = append(entries, &csi.ListVolumesResponse_Entry{Volume: volumeToCSI(rd.Name, vd)})
			}
		}
	}
	slices.SortFunc(entries, func(a, b *csi.ListVolumesResponse_Entry) int {
		return cmp.Compare(a.GetVolume().GetVolumeId(), b.GetVolume().GetVolumeId())
	})
	page, next, err := paginate(entries, r.GetStartingToken(), r.GetMaxEntries())
	if err != nil {
		return nil, err
	}
	return &csi.ListVolumesResponse{Entries: page, NextToken: next}, nil
}

func volumeToCSI(resource string, vd v1.VolumeDefinition) *csi.Volume {
	return &csi.Volume{VolumeId: handle.Join(resource, numberOf(vd)), CapacityBytes: vd.SizeKiB * 1024}
}

func numberOf(vd v1.VolumeDefinition) int32 { return *cmp.Or(vd.VolumeNumber, new(int32)) }

// paginate returns the page of a list that starts at token, and the token of the next page.
func paginate[T any](list []T, token string, limit int32) ([]T, string, error) {
	start := 0
	if token != "" {
		n, err := strconv.Atoi(token)
		if err != nil || n < 0 || n > len(list) {
			return nil, "", status.Errorf(codes.Aborted,
				"invalid starting token %q; restart the listing without a token", token)
		}
		start = n
	}
	if limit < 0 {
		return nil, "", status.Error(codes.InvalidArgument, "max_entries is negative")
	}
	if limit == 0 || start+int(limit) >= len(list) {
		return list[start:], "", nil
	}
	end := start + int(limit)
	return list[start:end], strconv.Itoa(end), nil
}

// ControllerGetVolume returns the state of a volume.
func (s *Server) ControllerGetVolume(
	ctx context.Context, r *csi.ControllerGetVolumeRequest,
) (*csi.ControllerGetVolumeResponse, error) {
	rd, err := s.getVolume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	return &csi.ControllerGetVolumeResponse{
		Volume: volumeToCSI(rd.Name, rd.VolumeDefinitions[0]),
		Status: &csi.ControllerGetVolumeResponse_VolumeStatus{},
	}, nil
}

// getVolume returns the resource definition of a handle, with only the volume definition that the handle
// refers to.
func (s *Server) getVolume(ctx context.Context, id string) (v1.ResourceDefinition, error) {
	resource, number := handle.Split(id)
	rd, err := s.getDefinitionWithVolumes(ctx, resource)
	rd.VolumeDefinitions = slices.DeleteFunc(rd.VolumeDefinitions, func(vd v1.VolumeDefinition) bool {
		return numberOf(vd) != number
	})
	if err == nil && len(rd.VolumeDefinitions) == 0 {
		return rd, status.Errorf(codes.NotFound, "volume %s was deleted", id)
	}
	return rd, err
}

func (s *Server) getDefinitionWithVolumes(ctx context.Context, id string) (v1.ResourceDefinition, error) {
	if id == "" {
		return v1.ResourceDefinition{}, status.Error(codes.InvalidArgument, "volume ID is missing")
	}
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if err != nil {
		return rd, rpcError(err, "cannot get volume %s", id)
	}
	rd.VolumeDefinitions, err = s.cfg.Client.VolumeDefinitions.List(ctx, id)
	if err != nil {
		return rd, rpcError(err, "cannot get volume %s", id)
	}
	return rd, nil
}

// ValidateVolumeCapabilities reports whether a volume supports the given capabilities.
func (s *Server) ValidateVolumeCapabilities(
	ctx context.Context, r *csi.ValidateVolumeCapabilitiesRequest,
) (*csi.ValidateVolumeCapabilitiesResponse, error) {
	if r.GetVolumeId() != "" && len(r.GetVolumeCapabilities()) == 0 {
		return nil, status.Error(codes.InvalidArgument, "volume capabilities are missing")
	}
	rd, err := s.getVolume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	fs, err := s.fileSystem(r.GetVolumeCapabilities())
	if have := rd.VolumeDefinitions[0].Props[propFS]; err == nil && have != fs {
		err = status.Errorf(codes.InvalidArgument, "the volume has the file system %q, not %q", have, fs)
	}
	if err != nil {
		return &csi.ValidateVolumeCapabilitiesResponse{Message: status.Convert(err).Message()}, nil
	}
	return &csi.ValidateVolumeCapabilitiesResponse{Confirmed: &csi.ValidateVolumeCapabilitiesResponse_Confirmed{
		VolumeContext:      r.GetVolumeContext(),
		VolumeCapabilities: r.GetVolumeCapabilities(),
		Parameters:         r.GetParameters(),
	}}, nil
}

// ControllerExpandVolume grows a volume. The node service grows its file system afterwards.
func (s *Server) ControllerExpandVolume(
	ctx context.Context, r *csi.ControllerExpandVolumeRequest,
) (*csi.ControllerExpandVolumeResponse, error) {
	if r.GetVolumeId() != "" && r.GetCapacityRange() == nil {
		return nil, status.Error(codes.InvalidArgument, "capacity range is missing")
	}
	rd, err := s.getVolume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	release, err := s.busy.Acquire(rd.Name)
	if err != nil {
		return nil, err
	}
	defer release()
	vd := rd.VolumeDefinitions[0]
	size, err := sizeKiB(r.GetCapacityRange(), vd.Props[propFS])
	if err != nil {
		return nil, err
	}
	size = max(size, vd.SizeKiB)
	if err := s.grow(ctx, rd.Name, numberOf(vd), size); err != nil {
		return nil, err
	}
	return &csi.ControllerExpandVolumeResponse{
		CapacityBytes: size * 1024,
		NodeExpansionRequired: r.GetVolumeCapability().GetBlock() == nil && vd.Props[propFS] != "" &&
			!isShared(r.GetVolumeCapability()),
	}, nil
}

// grow waits until the replicas of a volume have a size. It is needed even if the volume definition already has
// that size, because an earlier request may have failed on a node.
func (s *Server) grow(ctx context.Context, resource string, number int32, sizeKiB int64) error {
	change := v1.VolumeDefinitionModify{SizeKiB: &sizeKiB}
	reply, err := s.cfg.Client.VolumeDefinitions.Modify(ctx, resource, number, change)
	if err != nil {
		return rpcError(err, "cannot grow volume %s", resource)
	}
	disks, err := s.listDiskful(ctx, resource)
	if err != nil {
		return err
	}
	pools := replicaPools(disks)
	for _, rc := range reply.RCs {
		// The controller only warns that it has saved the change for an offline node.
		isDeferred := rc.RetCode.IsWarning() && rc.RetCode.Number() == v1.WarnNotConnected.Number()
		if node := rc.ObjRefs["Node"]; isDeferred && pools[strings.ToLower(node)] != nil {
			return status.Errorf(codes.Unavailable, "volume %s grows when the satellite of node %s is online again. %s",
				resource, node, rc.Correction)
		}
	}
	return nil
}
