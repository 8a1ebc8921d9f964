package controller

import (
	"context"
	"maps"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/serve"
)

// volumeSpec describes the volume that a CreateVolume request asks for.
type volumeSpec struct {
	id            string
	class         class.Class
	capacityRange *csi.CapacityRange
	sizeKiB       int64
	fs            string
	source        *csi.VolumeContentSource
	topology      *csi.TopologyRequirement
	// shared is set if several nodes use the file system at the same time.
	shared bool
	// changes holds the parameters of the volume attributes class, if any.
	changes class.Changes
	// memberName is the requested name of a volume in a consistency group. For such a volume, id is the
	// resource of the group and number is the volume number. origin is the snapshot from which the group is
	// restored, if any.
	memberName, origin string
	number             int32
}

// CreateVolume creates a volume that is empty or has the content of a snapshot or of another volume.
func (s *Server) CreateVolume(ctx context.Context, r *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	spec, err := s.parseVolumeSpec(r)
	if err == nil {
		spec, err = s.withConsistencyGroup(ctx, spec, r.GetName())
	}
	if err != nil {
		return nil, err
	}
	if spec.class, err = s.withGroupSettings(ctx, spec.class); err != nil {
		return nil, err
	}
	if spec.topology, err = s.topologyForCopy(ctx, spec); err != nil {
		return nil, err
	}
	if err := checkChanges(spec.id, spec.changes, spec.isReplicated()); err != nil {
		return nil, err
	}
	for _, problem := range spec.class.Ineffective(spec.fs) {
		s.cfg.Log.Warn("storage class parameter has no effect", "volume", spec.id, "problem", problem)
	}
	release, err := s.busy.Acquire(spec.id)
	if err != nil {
		return nil, err
	}
	defer release()
	var size int64
	if spec.memberName != "" {
		size, err = s.ensureMember(ctx, &spec)
	} else if err = s.checkNameAvailable(ctx, spec, r.GetName()); err == nil {
		size, err = s.ensureVolume(ctx, spec)
	}
	if err != nil {
		return nil, err
	}
	out, err := s.finishVolume(ctx, spec, size, len(r.GetMutableParameters()) > 0)
	return out, inProgress(err)
}

// inProgress marks the error of a request that has left a volume behind. After a final code, the provisioner would
// forget the volume if its claim is deleted.
func inProgress(err error) error {
	if err == nil || serve.IsInProgress(status.Code(err)) {
		return err
	}
	return status.Error(codes.Unavailable, status.Convert(err).Message())
}

// finishVolume applies the volume attributes class to a complete volume, and describes the volume. size is in KiB.
func (s *Server) finishVolume(
	ctx context.Context, spec volumeSpec, size int64, hasChanges bool,
) (*csi.CreateVolumeResponse, error) {
	if hasChanges {
		rd, err := s.getDefinitionWithVolumes(ctx, spec.id)
		if err == nil {
			err = s.applyChanges(ctx, rd, spec.changes)
		}
		if err != nil {
			return nil, err
		}
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, spec.id)
	if err != nil {
		return nil, rpcError(err, "cannot list the replicas of volume %s", spec.id)
	}
	nodes, err := s.listNodes(ctx)
	if err != nil {
		return nil, err
	}
	out := &csi.Volume{
		VolumeId:      handle.Join(spec.id, spec.number),
		CapacityBytes: size * 1024,
		VolumeContext: volumeContext(spec.class),
		ContentSource: spec.source,
	}
	if spec.shared {
		s.addShareContext(spec, out.VolumeContext)
		return &csi.CreateVolumeResponse{Volume: out}, nil // every node can reach the NFS server
	}
	for _, seg := range spec.class.Access.VolumeTopologies(nodes.diskfulTopology(replicas)) {
		out.AccessibleTopology = append(out.AccessibleTopology, &csi.Topology{Segments: seg})
	}
	return &csi.CreateVolumeResponse{Volume: out}, nil
}

func (s *Server) parseVolumeSpec(r *csi.CreateVolumeRequest) (volumeSpec, error) {
	spec := volumeSpec{
		capacityRange: r.GetCapacityRange(),
		source:        r.GetVolumeContentSource(),
		topology:      r.GetAccessibilityRequirements(),
	}
	if r.GetName() == "" {
		return spec, status.Error(codes.InvalidArgument, "volume name is missing")
	}
	var err error
	if spec.changes, err = class.ParseChanges(r.GetMutableParameters()); err != nil {
		return spec, status.Errorf(codes.InvalidArgument, "volume attributes class: %v", err)
	}
	if spec.fs, err = s.fileSystem(r.GetVolumeCapabilities()); err != nil {
		return spec, err
	}
	spec.shared = isShared(r.GetVolumeCapabilities()...)
	if spec.class, err = class.Parse(s.cfg.Class, r.GetParameters()); err != nil {
		return spec, status.Errorf(codes.InvalidArgument, "storage class: %v", err)
	}
	if spec.sizeKiB, err = sizeKiB(spec.capacityRange, spec.fs); err != nil {
		return spec, err
	}
	spec.id = handle.VolumeName(r.GetName())
	if claim := spec.class.ClaimNamespace + "-" + spec.class.ClaimName; spec.class.NameByClaim &&
		handle.IsValidName(claim) {
		spec.id = claim
	}
	return spec, nil
}

// ensureVolume creates the volume, or completes a partially created volume, and returns its size in KiB.
func (s *Server) ensureVolume(ctx context.Context, spec volumeSpec) (int64, error) {
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, spec.id)
	if err != nil && !client.IsNotFound(err) {
		return 0, rpcError(err, "cannot get volume %s", spec.id)
	}
	if err == nil && rd.Props[propCompleted] != "" {
		return s.checkExisting(ctx, spec, rd)
	}
	if err == nil && rd.Props[propStarted] == "" {
		return 0, status.Errorf(codes.AlreadyExists,
			"resource %s already exists and was not created for this claim, so its data is left untouched; "+
				"delete the resource and its snapshots if they are no longer needed, or choose another name", spec.id)
	}
	size, err := s.provision(ctx, spec, err == nil)
	if err == nil && spec.origin != "" {
		err = s.clearSourceProps(ctx, spec)
	}
	if err == nil {
		err = s.markComplete(ctx, spec)
	}
	if err != nil {
		return 0, s.rollBack(ctx, spec, err)
	}
	return size, nil
}

// checkExisting verifies that an existing volume matches the request, and returns its size in KiB.
func (s *Server) checkExisting(ctx context.Context, spec volumeSpec, rd v1.ResourceDefinition) (int64, error) {
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, spec.id, 0)
	if err != nil {
		return 0, rpcError(err, "cannot get volume %s", spec.id)
	}
	isGenerated := func(group string) bool { return strings.HasPrefix(group, "sc-") }
	switch {
	case !satisfiesRange(vd.SizeKiB, spec.capacityRange, spec.fs):
		return 0, status.Errorf(codes.AlreadyExists, "volume %s already exists with %d KiB, but %d KiB were requested",
			spec.id, vd.SizeKiB, spec.sizeKiB)
	case vd.Props[propFS] != spec.fs && vd.Props[propFS] != "":
		return 0, status.Errorf(codes.AlreadyExists,
			"volume %s already exists with the file system %q, but %q was requested",
			spec.id, vd.Props[propFS], spec.fs)
	case rd.ResourceGroupName != spec.class.Group &&
		(!isGenerated(rd.ResourceGroupName) || !isGenerated(spec.class.Group)):
		return 0, status.Errorf(codes.AlreadyExists,
			"volume %s already exists in the resource group %s, but %s was requested",
			spec.id, rd.ResourceGroupName, spec.class.Group)
	}
	return vd.SizeKiB, nil
}

// markComplete records that the volume is complete. Only complete volumes are returned to Kubernetes.
func (s *Server) markComplete(ctx context.Context, spec volumeSpec) error {
	props := map[string]string{propCompleted: "holdfast-csi/" + s.cfg.Version}
	if spec.class.ClaimName != "" {
		props[propClaim], props[propClaimNamespace] = spec.class.ClaimName, spec.class.ClaimNamespace
	}
	maps.Copy(props, spec.class.IOLimits)
	_, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, spec.id, v1.ResourceDefinitionModify{OverrideProps: props})
	if err != nil {
		return rpcError(err, "cannot complete volume %s", spec.id)
	}
	return nil
}

// rollBack deletes a volume whose creation has failed with a final code, and returns the error to report. The volume
// was never returned to Kubernetes, so it holds no data. After a transient error it is kept for the retry.
func (s *Server) rollBack(ctx context.Context, spec volumeSpec, cause error) error {
	if serve.IsInProgress(status.Code(cause)) {
		return cause
	}
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, spec.id)
	switch {
	case client.IsNotFound(err), err == nil && rd.Props[propStarted] == "":
		return cause
	case err != nil, rd.Props[propCompleted] != "":
		return inProgress(cause)
	}
	if _, err := s.cfg.Client.ResourceDefinitions.Delete(ctx, spec.id); err != nil {
		s.cfg.Log.Warn("failed to delete an incomplete volume", "volume", spec.id, "error", err)
		return inProgress(cause)
	}
	s.deleteGroupIfUnused(ctx, rd.ResourceGroupName)
	return cause
}

// defineInGroup creates or updates the resource group, and then calls define to create the resource
// definition in it.
func (s *Server) defineInGroup(ctx context.Context, spec volumeSpec, define func(props map[string]string) error) error {
	s.groupMu.Lock()
	defer s.groupMu.Unlock()
	g, err := s.cfg.Client.ResourceGroups.Get(ctx, spec.class.Group)
	switch {
	case client.IsNotFound(err):
		_, err = s.cfg.Client.ResourceGroups.Create(ctx, spec.class.NewGroup())
		if client.HasCode(err, v1.FailExistsResourceGroup) {
			err = nil
		}
	case err == nil:
		var changes *v1.ResourceGroupModify
		if changes, err = spec.class.GroupChanges(g); err != nil {
			return status.Errorf(codes.InvalidArgument, "storage class: %v", err)
		}
		if changes != nil {
			_, err = s.cfg.Client.ResourceGroups.Modify(ctx, spec.class.Group, *changes)
		}
	}
	if err != nil {
		return rpcError(err, "cannot prepare resource group %s", spec.class.Group)
	}
	props := map[string]string{propStarted: "holdfast-csi/" + s.cfg.Version}
	if spec.origin != "" {
		props[propOrigin] = spec.origin
	}
	if spec.class.ClaimName != "" {
		props[propClaim], props[propClaimNamespace] = spec.class.ClaimName, spec.class.ClaimNamespace
	}
	return define(props)
}

// deleteGroupIfUnused deletes a resource group that the driver created, if the group is empty and the trash
// does not need it.
func (s *Server) deleteGroupIfUnused(ctx context.Context, name string) {
	if !strings.HasPrefix(name, "sc-") || s.keepGroupForTrash(ctx, name) {
		return
	}
	s.groupMu.Lock()
	defer s.groupMu.Unlock()
	if _, err := s.cfg.Client.ResourceGroups.Delete(ctx, name); err != nil {
		s.cfg.Log.Debug("resource group was not deleted", "group", name, "error", err)
	}
}
