package controller

import (
	"context"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// order is a volume that is wanted.
type order struct {
	id      string
	class   class.Class
	size    *csi.CapacityRange
	sizeKiB int64
	fs      string
	source  *csi.VolumeContentSource
	where   *csi.TopologyRequirement
	// shared tells that several nodes shall use its file system at once.
	shared bool
	// changes are those of the volume attributes class, if there is one.
	changes class.Changes
	// member is the requested name of a volume in a consistency group, whose resource is id; number is its
	// volume number, and origin the snapshot that the group is restored from.
	member, origin string
	number         int32
}

// CreateVolume makes a volume, empty or with the content of a snapshot or another volume.
func (s *Server) CreateVolume(ctx context.Context, r *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	o, err := s.order(r)
	if err == nil {
		o, err = s.withGroup(ctx, o, r.GetName())
	}
	if err != nil {
		return nil, err
	}
	if o.class, err = s.withGroupSettings(ctx, o.class); err != nil {
		return nil, err
	}
	release, err := s.busy.Take(o.id)
	if err != nil {
		return nil, err
	}
	defer release()
	var size int64
	if o.member != "" {
		size, err = s.ensureMember(ctx, &o)
	} else if err = s.nameIsFree(ctx, o, r.GetName()); err == nil {
		size, err = s.ensure(ctx, o)
	}
	if err != nil {
		return nil, err
	}
	if len(r.GetMutableParameters()) > 0 {
		rd, err := s.withVolumes(ctx, o.id)
		if err == nil {
			err = s.change(ctx, rd, o.changes)
		}
		if err != nil {
			return nil, err
		}
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, o.id)
	if err != nil {
		return nil, failed(err, "list the replicas of volume %s", o.id)
	}
	nodes, err := s.nodes(ctx)
	if err != nil {
		return nil, err
	}
	out := &csi.Volume{VolumeId: handle.Join(o.id, o.number), CapacityBytes: size * 1024, VolumeContext: volumeContext(o.class), ContentSource: o.source}
	if o.shared {
		s.shareContext(o, out.VolumeContext)
		return &csi.CreateVolumeResponse{Volume: out}, nil // every node reaches the server
	}
	for _, seg := range o.class.Access.Accessible(nodes.of(replicas)) {
		out.AccessibleTopology = append(out.AccessibleTopology, &csi.Topology{Segments: seg})
	}
	return &csi.CreateVolumeResponse{Volume: out}, nil
}

func (s *Server) order(r *csi.CreateVolumeRequest) (order, error) {
	o := order{size: r.GetCapacityRange(), source: r.GetVolumeContentSource(), where: r.GetAccessibilityRequirements()}
	if r.GetName() == "" {
		return o, status.Error(codes.InvalidArgument, "the volume's name is missing")
	}
	var err error
	if o.changes, err = class.ParseChanges(r.GetMutableParameters()); err != nil {
		return o, status.Errorf(codes.InvalidArgument, "volume attributes class: %v", err)
	}
	if o.fs, err = s.fileSystem(r.GetVolumeCapabilities()); err != nil {
		return o, err
	}
	o.shared = shared(r.GetVolumeCapabilities()...)
	if o.class, err = class.Parse(s.cfg.Class, r.GetParameters()); err != nil {
		return o, status.Errorf(codes.InvalidArgument, "storage class: %v", err)
	}
	if o.sizeKiB, err = sizeKiB(o.size, o.fs); err != nil {
		return o, err
	}
	o.id = handle.Volume(r.GetName())
	if claim := o.class.ClaimNamespace + "-" + o.class.ClaimName; o.class.NameByClaim && handle.Valid(claim) {
		o.id = claim
	}
	return o, nil
}

// ensure makes the volume or what it still lacks, and answers its size in KiB.
func (s *Server) ensure(ctx context.Context, o order) (int64, error) {
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, o.id)
	if err != nil && !client.IsNotFound(err) {
		return 0, failed(err, "look for volume %s", o.id)
	}
	if err == nil && rd.Props[propDone] != "" {
		return s.compare(ctx, o, rd)
	}
	if err == nil && rd.Props[propBegun] == "" {
		return 0, status.Errorf(codes.AlreadyExists, "resource %s is there and was not made for this claim, so its data is left alone; delete the resource with its snapshots if nobody needs it, or choose another name", o.id)
	}
	size, err := s.fill(ctx, o, err == nil)
	if err == nil && o.origin != "" {
		err = s.disown(ctx, o)
	}
	if err == nil {
		err = s.finish(ctx, o)
	}
	if err != nil {
		s.takeBack(ctx, o, err)
		return 0, err
	}
	return size, nil
}

// compare tells whether a volume that is there is the one that is asked for.
func (s *Server) compare(ctx context.Context, o order, rd v1.ResourceDefinition) (int64, error) {
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, o.id, 0)
	if err != nil {
		return 0, failed(err, "look at volume %s", o.id)
	}
	made := func(group string) bool { return strings.HasPrefix(group, "sc-") }
	switch {
	case !fits(vd.SizeKiB, o.size, o.fs):
		return 0, status.Errorf(codes.AlreadyExists, "volume %s is there with %d KiB, and %d KiB are asked for", o.id, vd.SizeKiB, o.sizeKiB)
	case vd.Props[propFS] != o.fs && vd.Props[propFS] != "":
		return 0, status.Errorf(codes.AlreadyExists, "volume %s is there with the file system %q, and %q is asked for", o.id, vd.Props[propFS], o.fs)
	case rd.ResourceGroupName != o.class.Group && !(made(rd.ResourceGroupName) && made(o.class.Group)):
		return 0, status.Errorf(codes.AlreadyExists, "volume %s is there in the resource group %s, and %s is asked for", o.id, rd.ResourceGroupName, o.class.Group)
	}
	return vd.SizeKiB, nil
}

// finish notes that the volume is complete: only then is it handed out.
func (s *Server) finish(ctx context.Context, o order) error {
	props := map[string]string{propDone: "holdfast-csi/" + s.cfg.Version}
	if o.class.ClaimName != "" {
		props[propClaim], props[propClaimSpace] = o.class.ClaimName, o.class.ClaimNamespace
	}
	for k, v := range o.class.Limits {
		props[k] = v
	}
	_, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, o.id, v1.ResourceDefinitionModify{OverrideProps: props})
	if err != nil {
		return failed(err, "complete volume %s", o.id)
	}
	return nil
}

// takeBack removes a volume that cannot be made. It has never been handed out, so there
// is no data in it. After errors that another try may mend it stays, to go on from.
func (s *Server) takeBack(ctx context.Context, o order, cause error) {
	switch status.Code(cause) {
	case codes.ResourceExhausted, codes.InvalidArgument, codes.NotFound, codes.OutOfRange, codes.AlreadyExists:
	default:
		return
	}
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, o.id)
	if err != nil || rd.Props[propBegun] == "" || rd.Props[propDone] != "" {
		return
	}
	if _, err := s.cfg.Client.ResourceDefinitions.Delete(ctx, o.id); err != nil {
		s.cfg.Log.Warn("a volume that could not be made was not removed", "volume", o.id, "error", err)
		return
	}
	s.dropGroup(ctx, rd.ResourceGroupName)
}

// begin makes the resource group complete, and then the definition in it.
func (s *Server) begin(ctx context.Context, o order, define func(props map[string]string) error) error {
	s.groups.Lock()
	defer s.groups.Unlock()
	g, err := s.cfg.Client.ResourceGroups.Get(ctx, o.class.Group)
	switch {
	case client.IsNotFound(err):
		_, err = s.cfg.Client.ResourceGroups.Create(ctx, o.class.NewGroup())
		if client.HasCode(err, v1.FailExistsResourceGroup) {
			err = nil
		}
	case err == nil:
		var lacks *v1.ResourceGroupModify
		if lacks, err = o.class.Complete(g); err != nil {
			return status.Errorf(codes.InvalidArgument, "storage class: %v", err)
		}
		if lacks != nil {
			_, err = s.cfg.Client.ResourceGroups.Modify(ctx, o.class.Group, *lacks)
		}
	}
	if err != nil {
		return failed(err, "prepare resource group %s", o.class.Group)
	}
	props := map[string]string{propBegun: "holdfast-csi/" + s.cfg.Version}
	if o.origin != "" {
		props[propOrigin] = o.origin
	}
	if o.class.ClaimName != "" {
		props[propClaim], props[propClaimSpace] = o.class.ClaimName, o.class.ClaimNamespace
	}
	return define(props)
}

// dropGroup removes a group that the driver has made, if nothing is in it any more.
func (s *Server) dropGroup(ctx context.Context, name string) {
	if !strings.HasPrefix(name, "sc-") {
		return
	}
	s.groups.Lock()
	defer s.groups.Unlock()
	if _, err := s.cfg.Client.ResourceGroups.Delete(ctx, name); err != nil {
		s.cfg.Log.Debug("the resource group stays", "group", name, "why", err)
	}
}
