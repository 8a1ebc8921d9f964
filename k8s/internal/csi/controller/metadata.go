package controller

import (
	"cmp"
	"context"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// blocksPerMessage keeps a message far below gRPC's limit.
const blocksPerMessage = 4096

// GetMetadataAllocated streams the ranges of a snapshot that hold data.
func (s *Server) GetMetadataAllocated(
	r *csi.GetMetadataAllocatedRequest, stream csi.SnapshotMetadata_GetMetadataAllocatedServer,
) error {
	extents, err := s.extents(stream.Context(), r.GetSnapshotId(), "")
	if err != nil {
		return err
	}
	return sendBlocks(extents, r.GetStartingOffset(), r.GetMaxResults(), func(blocks []*csi.BlockMetadata) error {
		return stream.Send(&csi.GetMetadataAllocatedResponse{
			BlockMetadataType:   csi.BlockMetadataType_VARIABLE_LENGTH,
			VolumeCapacityBytes: extents.SizeBytes,
			BlockMetadata:       blocks,
		})
	})
}

// GetMetadataDelta streams the ranges in which two snapshots of a volume differ.
func (s *Server) GetMetadataDelta(
	r *csi.GetMetadataDeltaRequest, stream csi.SnapshotMetadata_GetMetadataDeltaServer,
) error {
	if r.GetBaseSnapshotId() == "" {
		return status.Error(codes.InvalidArgument, "base snapshot ID is missing")
	}
	extents, err := s.extents(stream.Context(), r.GetTargetSnapshotId(), r.GetBaseSnapshotId())
	if err != nil {
		return err
	}
	return sendBlocks(extents, r.GetStartingOffset(), r.GetMaxResults(), func(blocks []*csi.BlockMetadata) error {
		return stream.Send(&csi.GetMetadataDeltaResponse{
			BlockMetadataType:   csi.BlockMetadataType_VARIABLE_LENGTH,
			VolumeCapacityBytes: extents.SizeBytes,
			BlockMetadata:       blocks,
		})
	})
}

func (s *Server) extents(ctx context.Context, id, baseID string) (out v1.SnapshotExtents, err error) {
	if id == "" {
		return out, status.Error(codes.InvalidArgument, "snapshot ID is missing")
	}
	snap, err := s.findSnapshot(ctx, id)
	if err != nil {
		return out, err
	}
	var options []client.Option
	if baseID != "" {
		base, err := s.findSnapshot(ctx, baseID)
		if err != nil {
			return out, err
		}
		if sourceVolumeID(base) != sourceVolumeID(snap) {
			return out, status.Errorf(codes.InvalidArgument, "the snapshots belong to different volumes, %s and %s",
				sourceVolumeID(base), sourceVolumeID(snap))
		}
		options = append(options, client.Query("base", base.Name))
	}
	_, number := handle.Split(sourceVolumeID(snap))
	if out, err = s.cfg.Client.Snapshots.Extents(ctx, snap.ResourceName, snap.Name, number, options...); err != nil {
		return out, rpcError(err, "cannot read the block metadata of snapshot %s", id)
	}
	return out, nil
}

// sendBlocks sends the extents that end after the offset from. It always sends at least one message, which
// carries the size of the volume.
func sendBlocks(all v1.SnapshotExtents, from int64, limit int32, send func([]*csi.BlockMetadata) error) error {
	if limit < 0 {
		return status.Error(codes.InvalidArgument, "max_results is negative")
	}
	if from < 0 || from > all.SizeBytes {
		return status.Errorf(codes.OutOfRange, "starting_offset %d is outside the volume of %d bytes",
			from, all.SizeBytes)
	}
	var blocks []*csi.BlockMetadata
	for _, e := range all.Extents {
		if e.Offset+e.Length <= from {
			continue
		}
		if len(blocks) == min(cmp.Or(int(limit), blocksPerMessage), blocksPerMessage) {
			if err := send(blocks); err != nil {
				return err
			}
			blocks = nil
		}
		blocks = append(blocks, &csi.BlockMetadata{ByteOffset: e.Offset, SizeBytes: e.Length})
	}
	return send(blocks)
}
