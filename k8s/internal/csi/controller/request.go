package controller

import (
	"cmp"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
)

// DefaultFS is the file system of claims that do not specify a file system.
const DefaultFS = "ext4"

// fileSystem validates the capabilities and returns the file system that they request, or "" for a raw block
// volume.
func (s *Server) fileSystem(caps []*csi.VolumeCapability) (string, error) {
	if len(caps) == 0 {
		return "", status.Error(codes.InvalidArgument, "volume capabilities are missing")
	}
	fs, block := "", false
	for _, c := range caps {
		switch {
		case c.GetBlock() != nil:
			block = true
		case c.GetMount() != nil:
			fs = cmp.Or(c.GetMount().GetFsType(), DefaultFS)
		default:
			return "", status.Error(codes.InvalidArgument, "a volume capability specifies neither mount nor block")
		}
		if err := s.checkAccessMode(c); err != nil {
			return "", err
		}
	}
	if block && fs != "" {
		return "", status.Error(codes.InvalidArgument,
			"a volume is used either with a file system or as a raw device, not both")
	}
	if err := class.CheckFileSystem(fs); err != nil {
		return "", status.Error(codes.InvalidArgument, err.Error())
	}
	return fs, nil
}

// checkAccessMode returns an error if the access mode of a capability is not supported.
func (s *Server) checkAccessMode(c *csi.VolumeCapability) error {
	switch m := c.GetAccessMode().GetMode(); m {
	case csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER, csi.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER,
		csi.VolumeCapability_AccessMode_SINGLE_NODE_MULTI_WRITER,
		csi.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY,
		csi.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY:
		return nil
	case csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER:
		if c.GetBlock() != nil && (s.cfg.SkipRWXBlockValidation || s.cfg.Kube != nil) {
			return nil
		}
		if c.GetBlock() != nil {
			return status.Error(codes.InvalidArgument,
				"access mode ReadWriteMany: concurrent writes from two nodes corrupt data unless the pods coordinate, "+
					"as they do in the live migration of a virtual machine; "+
					"allow it with --disable-rwx-block-validation")
		}
		if s.cfg.NFSNamespace != "" {
			return nil
		}
		return status.Error(codes.InvalidArgument,
			"access mode ReadWriteMany: a file system can be mounted on only one node at a time, "+
				"and NFS servers are disabled; use ReadWriteOnce, or enable nfsServer in the LinstorCluster")
	default:
		return status.Errorf(codes.InvalidArgument,
			"access mode %s is not supported; use ReadWriteOnce, ReadWriteOncePod or ReadOnlyMany", m)
	}
}

// sizeKiB returns the size to create: the required size rounded up to KiB, but at least the minimum for the
// file system.
func sizeKiB(r *csi.CapacityRange, fs string) (int64, error) {
	if r.GetRequiredBytes() < 0 || r.GetLimitBytes() < 0 {
		return 0, status.Error(codes.InvalidArgument, "the capacity range is negative")
	}
	size := max(r.GetRequiredBytes()/1024, class.MinimumKiB(fs))
	if r.GetRequiredBytes() > size*1024 {
		size++
	}
	if limit := r.GetLimitBytes(); limit > 0 && size*1024 > limit {
		return 0, status.Errorf(codes.OutOfRange, "the volume needs %d bytes, more than its limit of %d",
			size*1024, limit)
	}
	return size, nil
}

// satisfiesRange reports whether the size of an existing volume satisfies a request.
func satisfiesRange(have int64, r *csi.CapacityRange, fs string) bool {
	want, err := sizeKiB(r, fs)
	if err != nil || have < want {
		return false
	}
	withinLimit := r.GetLimitBytes() > 0 && have*1024 <= r.GetLimitBytes()
	return have == want || withinLimit
}

// volumeContext returns the class settings that the node needs to mount the volume.
func volumeContext(c class.Class) map[string]string {
	return map[string]string{
		ContextMarker: "true", ContextMountOptions: c.MountOpts, ContextXFSCommands: c.XFSCommands,
		contextAccess: c.Access.String(),
	}
}

// Keys of the volume context and the publish context, which Kubernetes stores in the persistent volume and
// the volume attachment.
const (
	ContextMarker       = "linstor.csi.linbit.com/uses-volume-context"
	ContextMountOptions = "linstor.csi.linbit.com/mount-options"
	ContextXFSCommands  = "linstor.csi.linbit.com/post-mount-xfs-opts"
	ContextDevice       = "linstor.csi.linbit.com/device-path"
	contextAccess       = "linstor.csi.linbit.com/remote-access-policy"
	contextPublished    = "linstor.csi.linbit.com/uses-publish-context"
)

// Properties that the driver sets on the objects it creates.
const (
	// propStarted is set on volumes that the driver is creating or has created.
	propStarted = record.PropStarted
	// propCompleted is set on volumes that are complete and have been returned to Kubernetes.
	propCompleted = record.PropCompleted
	// propLegacy marks complete volumes of early driver versions, which did not set propCompleted.
	propLegacy = "Aux/csi-volume-annotations"
	// propDeleted is set on deleted volumes of which only snapshots remain.
	propDeleted          = record.PropDeleted
	propClaim            = v1.PropClaimName
	propClaimNamespace   = v1.PropClaimNamespace
	propDeleteProtection = "Holdfast/DeleteProtection"
	propFS               = "FileSystem/Type"
	propMkfs             = "FileSystem/MkfsParams"
)
