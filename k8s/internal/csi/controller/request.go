package controller

import (
	"cmp"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
)

// DefaultFS is the file system of claims that name none.
const DefaultFS = "ext4"

// fileSystem gives the file system that the capabilities ask for, "" for a raw device.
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
			return "", status.Error(codes.InvalidArgument, "a volume capability says neither mount nor block")
		}
		if err := s.mode(c); err != nil {
			return "", err
		}
	}
	if block && fs != "" {
		return "", status.Error(codes.InvalidArgument, "a volume is used either with a file system or as a raw device, not both")
	}
	if err := class.CheckFileSystem(fs); err != nil {
		return "", status.Error(codes.InvalidArgument, err.Error())
	}
	return fs, nil
}

// mode checks who may use the volume at the same time.
func (s *Server) mode(c *csi.VolumeCapability) error {
	switch m := c.GetAccessMode().GetMode(); m {
	case csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER, csi.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER,
		csi.VolumeCapability_AccessMode_SINGLE_NODE_MULTI_WRITER, csi.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY,
		csi.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY:
		return nil
	case csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER:
		if c.GetBlock() != nil && (s.cfg.SharedBlocks || s.cfg.Kube != nil) {
			return nil
		}
		if c.GetBlock() != nil {
			return status.Error(codes.InvalidArgument, "access mode ReadWriteMany: writes of two nodes at once destroy data unless the pods take turns, as a virtual machine that moves does; allow it with --disable-rwx-block-validation")
		}
		if s.cfg.NFSNamespace != "" {
			return nil
		}
		return status.Error(codes.InvalidArgument, "access mode ReadWriteMany: a file system can be mounted on one node at a time, and no NFS servers are run here; use ReadWriteOnce, or enable nfsServer in the LinstorCluster")
	default:
		return status.Errorf(codes.InvalidArgument, "access mode %s is not supported; use ReadWriteOnce, ReadWriteOncePod or ReadOnlyMany", m)
	}
}

// sizeKiB is the size to make: what is required, in whole KiB, and enough for the file
// system.
func sizeKiB(r *csi.CapacityRange, fs string) (int64, error) {
	if r.GetRequiredBytes() < 0 || r.GetLimitBytes() < 0 {
		return 0, status.Error(codes.InvalidArgument, "a size is negative")
	}
	size := max(r.GetRequiredBytes()/1024, class.MinimumKiB(fs))
	if r.GetRequiredBytes() > size*1024 {
		size++
	}
	if limit := r.GetLimitBytes(); limit > 0 && size*1024 > limit {
		return 0, status.Errorf(codes.OutOfRange, "the volume needs %d bytes, more than its limit of %d", size*1024, limit)
	}
	return size, nil
}

// fits tells whether an existing size is what a request asks for.
func fits(have int64, r *csi.CapacityRange, fs string) bool {
	want, err := sizeKiB(r, fs)
	return err == nil && have >= want && (have == want || r.GetLimitBytes() > 0 && have*1024 <= r.GetLimitBytes())
}

// volumeContext is what the node needs to know of the class when it mounts the volume.
func volumeContext(c class.Class) map[string]string {
	return map[string]string{
		ContextMarker: "true", ContextMountOptions: c.MountOpts, ContextXFSCommands: c.XFSCommands,
		contextAccess: c.Access.String(),
	}
}

// Keys of a persistent volume's attributes and of an attachment's metadata.
const (
	ContextMarker       = "linstor.csi.linbit.com/uses-volume-context"
	ContextMountOptions = "linstor.csi.linbit.com/mount-options"
	ContextXFSCommands  = "linstor.csi.linbit.com/post-mount-xfs-opts"
	ContextDevice       = "linstor.csi.linbit.com/device-path"
	contextAccess       = "linstor.csi.linbit.com/remote-access-policy"
	contextPublished    = "linstor.csi.linbit.com/uses-publish-context"
)

// Properties of the objects that the driver makes.
const (
	// propBegun is on volumes that the driver is making or has made.
	propBegun = "Aux/csi-provisioning-begun-by"
	// propDone is on volumes that are complete, and have been handed out.
	propDone = "Aux/csi-provisioning-completed-by"
	// propOld is on complete volumes of early drivers, which have no propDone.
	propOld = "Aux/csi-volume-annotations"
	// propDeleted is on volumes of which only snapshots are left.
	propDeleted    = "Aux/csi-volume-deleted"
	propClaim      = "Aux/csi.storage.k8s.io/pvc/name"
	propClaimSpace = "Aux/csi.storage.k8s.io/pvc/namespace"
	propFS         = "FileSystem/Type"
	propMkfs       = "FileSystem/MkfsParams"
)
