package controller

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// ListVolumes lists what the driver has made.
func (s *Server) ListVolumes(ctx context.Context, r *csi.ListVolumesRequest) (*csi.ListVolumesResponse, error) {
	all, err := s.cfg.Client.ResourceDefinitions.List(ctx, client.WithVolumeDefinitions())
	if err != nil {
		return nil, failed(err, "list the volumes")
	}
	var entries []*csi.ListVolumesResponse_Entry
	for _, rd := range all {
		for _, vd := range rd.VolumeDefinitions {
			if (rd.Props[propDone] != "" || rd.Props[propOld] != "") && (numberOf(vd) == 0 || vd.Props[propMember] != "") {
				entries = append(entries, &csi.ListVolumesResponse_Entry{Volume: shown(rd.Name, vd)})
			}
		}
	}
	slices.SortFunc(entries, func(a, b *csi.ListVolumesResponse_Entry) int {
		return cmp.Compare(a.GetVolume().GetVolumeId(), b.GetVolume().GetVolumeId())
	})
	page, next, err := paged(entries, r.GetStartingToken(), r.GetMaxEntries())
	if err != nil {
		return nil, err
	}
	return &csi.ListVolumesResponse{Entries: page, NextToken: next}, nil
}

func shown(resource string, vd v1.VolumeDefinition) *csi.Volume {
	return &csi.Volume{VolumeId: handle.Join(resource, numberOf(vd)), CapacityBytes: vd.SizeKiB * 1024}
}

func numberOf(vd v1.VolumeDefinition) int32 { return *cmp.Or(vd.VolumeNumber, new(int32)) }

// paged gives the part of a list that begins at a token, and the token of the next one.
func paged[T any](list []T, token string, limit int32) ([]T, string, error) {
	start := 0
	if token != "" {
		n, err := strconv.Atoi(token)
		if err != nil || n < 0 || n > len(list) {
			return nil, "", status.Errorf(codes.Aborted, "the starting token %q is not one of this list; begin again without a token", token)
		}
		start = n
	}
	if limit < 0 {
		return nil, "", status.Error(codes.InvalidArgument, "the number of entries is negative")
	}
	if limit == 0 || start+int(limit) >= len(list) {
		return list[start:], "", nil
	}
	end := start + int(limit)
	return list[start:end], strconv.Itoa(end), nil
}

// ControllerGetVolume tells what is known of a volume.
func (s *Server) ControllerGetVolume(ctx context.Context, r *csi.ControllerGetVolumeRequest) (*csi.ControllerGetVolumeResponse, error) {
	rd, err := s.volume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	return &csi.ControllerGetVolumeResponse{Volume: shown(rd.Name, rd.VolumeDefinitions[0]), Status: &csi.ControllerGetVolumeResponse_VolumeStatus{}}, nil
}

// volume gives the resource of a handle, with the handle's volume definition alone.
func (s *Server) volume(ctx context.Context, id string) (v1.ResourceDefinition, error) {
	resource, number := handle.Split(id)
	rd, err := s.withVolumes(ctx, resource)
	rd.VolumeDefinitions = slices.DeleteFunc(rd.VolumeDefinitions, func(vd v1.VolumeDefinition) bool { return numberOf(vd) != number })
	if err == nil && len(rd.VolumeDefinitions) == 0 {
		return rd, status.Errorf(codes.NotFound, "volume %s was deleted", id)
	}
	return rd, err
}

func (s *Server) withVolumes(ctx context.Context, id string) (v1.ResourceDefinition, error) {
	if id == "" {
		return v1.ResourceDefinition{}, status.Error(codes.InvalidArgument, "the volume's id is missing")
	}
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if err != nil {
		return rd, failed(err, "look for volume %s", id)
	}
	rd.VolumeDefinitions, err = s.cfg.Client.VolumeDefinitions.List(ctx, id)
	if err != nil {
		return rd, failed(err, "look for volume %s", id)
	}
	return rd, nil
}

// ValidateVolumeCapabilities tells whether a volume can be used in a way.
func (s *Server) ValidateVolumeCapabilities(ctx context.Context, r *csi.ValidateVolumeCapabilitiesRequest) (*csi.ValidateVolumeCapabilitiesResponse, error) {
	if r.GetVolumeId() != "" && len(r.GetVolumeCapabilities()) == 0 {
		return nil, status.Error(codes.InvalidArgument, "volume capabilities are missing")
	}
	rd, err := s.volume(ctx, r.GetVolumeId())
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
		VolumeContext: r.GetVolumeContext(), VolumeCapabilities: r.GetVolumeCapabilities(), Parameters: r.GetParameters()}}, nil
}

// ControllerExpandVolume grows a volume; the node then grows its file system.
func (s *Server) ControllerExpandVolume(ctx context.Context, r *csi.ControllerExpandVolumeRequest) (*csi.ControllerExpandVolumeResponse, error) {
	if r.GetVolumeId() != "" && r.GetCapacityRange() == nil {
		return nil, status.Error(codes.InvalidArgument, "the new size is missing")
	}
	rd, err := s.volume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	release, err := s.busy.Take(rd.Name)
	if err != nil {
		return nil, err
	}
	defer release()
	vd := rd.VolumeDefinitions[0]
	size, err := sizeKiB(r.GetCapacityRange(), vd.Props[propFS])
	if err != nil {
		return nil, err
	}
	if size > vd.SizeKiB {
		if _, err := s.cfg.Client.VolumeDefinitions.Modify(ctx, rd.Name, numberOf(vd), v1.VolumeDefinitionModify{SizeKiB: &size}); err != nil {
			return nil, failed(err, "grow volume %s", rd.Name)
		}
	}
	return &csi.ControllerExpandVolumeResponse{CapacityBytes: max(size, vd.SizeKiB) * 1024,
		NodeExpansionRequired: r.GetVolumeCapability().GetBlock() == nil && vd.Props[propFS] != "" && !shared(r.GetVolumeCapability())}, nil
}
