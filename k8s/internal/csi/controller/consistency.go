package controller

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/serve"
)

// The claims of a consistency group, its members, are volumes of one resource, so that DRBD preserves the
// write order across all of them.
const (
	// propMember is set on each volume definition of a group and holds the name that Kubernetes requested.
	propMember = "Aux/csi-volume-name"
	// propOrigin is set on the resource of a restored group and holds the source resource and snapshot.
	propOrigin = "Aux/csi-restored-from"
	// propAttached, followed by NODE/NUMBER, is set on the resource of a group while that member is attached
	// to that node.
	propAttached = "Aux/csi-attached/"
	// groupLabel is the label of a claim that names its consistency group.
	groupLabel = handle.Driver + "/consistency-group"
	// maxMemberNumber is the upper bound for the derived volume numbers of members.
	maxMemberNumber = 32000
)

var consistencyGroupName = regexp.MustCompile(`^cg-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

func isConsistencyGroup(resource string) bool { return consistencyGroupName.MatchString(resource) }

// withConsistencyGroup redirects a volume spec to the resource of the claim's consistency group, if the claim
// belongs to a group.
func (s *Server) withConsistencyGroup(ctx context.Context, spec volumeSpec, requestedName string) (volumeSpec, error) {
	group := ""
	if s.cfg.ConsistencyGroups && spec.class.ClaimName != "" {
		var err error
		if group, err = s.cfg.Kube.ConsistencyGroup(ctx, spec.class.ClaimNamespace, spec.class.ClaimName); err != nil {
			return spec, status.Errorf(codes.Unavailable, "cannot get the claim's consistency group: %v", err)
		}
	}
	// The error can be ignored here, because an invalid ID is rejected later, when the snapshot is looked up.
	from, _ := handle.ParseSnapshot(spec.source.GetSnapshot().GetSnapshotId())
	switch {
	case group == "" && isConsistencyGroup(spec.id):
		return spec, status.Errorf(codes.InvalidArgument, "the name %s is reserved for consistency groups", spec.id)
	case isConsistencyGroup(handle.Resource(spec.source.GetVolume().GetVolumeId())), spec.source != nil &&
		(group != "") != isConsistencyGroup(from.Resource):
		return spec, status.Error(codes.InvalidArgument,
			"a consistency group can only be copied in its entirety: take a VolumeGroupSnapshot of it, "+
				"and restore its snapshots to claims with a new label linstor.csi.linbit.com/consistency-group")
	case group == "":
		return spec, nil
	case spec.shared:
		return spec, status.Error(codes.InvalidArgument,
			"a file system with the access mode ReadWriteMany cannot be in a consistency group; "+
				"remove the claim's label")
	}
	spec.id, spec.memberName, spec.number = handle.ConsistencyGroup(spec.class.ClaimNamespace, group),
		requestedName, from.Number
	if spec.source != nil {
		spec.origin = from.Resource + "/" + from.Name
	}
	return spec, nil
}

// ensureMember creates a volume in its consistency group, and creates the group if this is its first member.
// It sets the volume number in spec and returns the size in KiB.
func (s *Server) ensureMember(ctx context.Context, spec *volumeSpec) (int64, error) {
	rd, err := s.getDefinitionWithVolumes(ctx, spec.id)
	if err != nil && status.Code(err) != codes.NotFound {
		return 0, err
	}
	complete := rd.Props[propCompleted] != ""
	switch {
	case err != nil: // the group does not exist yet
	case rd.Props[propOrigin] != spec.origin && (spec.origin != "" || !complete):
		return 0, status.Errorf(codes.FailedPrecondition,
			"consistency group %s was created from a different source; restore all claims from one group snapshot, "+
				"with a new value of the claim label %s", spec.id, groupLabel)
	// A group that linstor-csi created (propStarted is not set) has a different generated "sc-" name for the
	// same class, so that mismatch is accepted.
	case rd.ResourceGroupName != spec.class.Group &&
		(rd.Props[propStarted] != "" || !strings.HasPrefix(spec.class.Group, "sc-")):
		return 0, status.Errorf(codes.InvalidArgument,
			"consistency group %s was created with a different storage class; use the same class for all its claims",
			spec.id)
	}
	if spec.source == nil {
		spec.number = memberNumber(rd.VolumeDefinitions, spec.memberName)
	}
	if !complete {
		if _, err := s.ensureVolume(ctx, *spec); err != nil {
			return 0, err
		}
	}
	isAdded := complete && spec.source == nil
	size, err := s.provisionMember(ctx, *spec, isAdded)
	if err != nil {
		return 0, s.rollBackMember(ctx, *spec, isAdded && !hasVolume(rd, spec.number), err)
	}
	return size, nil
}

// provisionMember provides the claim's volume in a complete group, and returns its size in KiB. isAdded is set if
// the volume was not created together with the group.
func (s *Server) provisionMember(ctx context.Context, spec volumeSpec, isAdded bool) (int64, error) {
	if isAdded {
		if err := s.createEmpty(ctx, spec, true); err != nil {
			return 0, err
		}
		if err := s.awaitReplicas(ctx, spec); err != nil {
			return 0, err
		}
	}
	if err := s.assignMember(ctx, spec); err != nil {
		return 0, err
	}
	return s.ensureSize(ctx, spec)
}

// rollBackMember deletes the volume of a member whose creation has failed with a final code, and returns the error
// to report. It does so only if this request has defined the volume (isNew): an earlier request may have returned it
// to Kubernetes. It never deletes the resource, which the other members use.
func (s *Server) rollBackMember(ctx context.Context, spec volumeSpec, isNew bool, cause error) error {
	if serve.IsInProgress(status.Code(cause)) {
		return cause
	}
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, spec.id, spec.number)
	switch owner := vd.Props[propMember]; {
	case client.IsNotFound(err), owner != "" && owner != spec.memberName:
		return cause
	case err != nil, owner == "", !isNew:
		return inProgress(cause)
	}
	if _, err := s.cfg.Client.VolumeDefinitions.Delete(ctx, spec.id, spec.number); err != nil {
		s.cfg.Log.Warn("failed to delete an incomplete volume",
			"volume", handle.Join(spec.id, spec.number), "error", err)
		return inProgress(cause)
	}
	return cause
}

func hasVolume(rd v1.ResourceDefinition, number int32) bool {
	return slices.ContainsFunc(rd.VolumeDefinitions, func(vd v1.VolumeDefinition) bool {
		return numberOf(vd) == number
	})
}

// memberNumber derives the volume number of a new member from its name. With sequential numbers, a new member
// could get the handle of a deleted member. If Kubernetes then repeated that deletion, it would delete the
// new member.
func memberNumber(have []v1.VolumeDefinition, member string) int32 {
	taken := map[int32]bool{}
	for _, vd := range have {
		if vd.Props[propMember] == member {
			return numberOf(vd)
		}
		taken[numberOf(vd)] = true
	}
	n := 1 + int32(crc32.ChecksumIEEE([]byte(member))%maxMemberNumber)
	for taken[n] {
		n++
	}
	return n
}

// assignMember assigns a volume of a consistency group to the claim, unless it already belongs to another
// claim.
func (s *Server) assignMember(ctx context.Context, spec volumeSpec) error {
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, spec.id, spec.number)
	switch owner := vd.Props[propMember]; {
	case err != nil: // returned below
	case owner == "":
		_, err = s.cfg.Client.VolumeDefinitions.Modify(ctx, spec.id, spec.number,
			v1.VolumeDefinitionModify{OverrideProps: map[string]string{propMember: spec.memberName}})
	case owner != spec.memberName:
		return status.Errorf(codes.AlreadyExists,
			"the snapshot was already restored in this consistency group as %s; "+
				"use a new value of the claim label %s", owner, groupLabel)
	}
	if err != nil {
		return rpcError(err, "cannot assign volume %d of consistency group %s to the claim", spec.number, spec.id)
	}
	return nil
}

// clearSourceProps removes the member names and attachments that a newly restored group inherited from its
// source.
func (s *Server) clearSourceProps(ctx context.Context, spec volumeSpec) error {
	rd, err := s.getDefinitionWithVolumes(ctx, spec.id)
	if err != nil {
		return err
	}
	for _, vd := range rd.VolumeDefinitions {
		if _, err := s.cfg.Client.VolumeDefinitions.Modify(ctx, spec.id, numberOf(vd),
			v1.VolumeDefinitionModify{DeleteProps: []string{propMember}}); err != nil {
			return rpcError(err, "cannot prepare the volumes of consistency group %s", spec.id)
		}
	}
	_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, spec.id, v1.ResourceDefinitionModify{
		OverrideProps:    map[string]string{propOrigin: spec.origin},
		DeleteNamespaces: []string{strings.TrimSuffix(propAttached, "/")},
	})
	if err != nil {
		return rpcError(err, "cannot prepare consistency group %s", spec.id)
	}
	return nil
}

// deleteMember deletes one volume of a resource. If it is the last member, deleteMember deletes nothing and
// returns true, and the caller must delete the resource. Restored volumes that were never assigned to a claim
// do not count as members.
func (s *Server) deleteMember(ctx context.Context, resource string, number int32) (last bool, err error) {
	rd, err := s.getDefinitionWithVolumes(ctx, resource)
	if err != nil {
		return false, err
	}
	if !hasVolume(rd, number) {
		return false, s.confirmAbsence(ctx, "volume "+handle.Join(resource, number))
	}
	if !slices.ContainsFunc(rd.VolumeDefinitions, func(vd v1.VolumeDefinition) bool {
		return numberOf(vd) != number && (vd.Props[propMember] != "" || rd.Props[propOrigin] == "")
	}) {
		return true, nil
	}
	if _, err := s.cfg.Client.VolumeDefinitions.Delete(ctx, resource, number); err != nil && !client.IsNotFound(err) {
		return false, rpcError(err, "cannot delete volume %d of consistency group %s", number, resource)
	}
	return false, nil
}

// recordAttachment records whether a member of a group is attached to a node. It reports whether any member
// is attached there afterwards, because the members share the node's replica.
func (s *Server) recordAttachment(
	ctx context.Context, resource string, number int32, node string, attached bool,
) (anyAttached bool, err error) {
	if !isConsistencyGroup(resource) || node == "" {
		return false, nil
	}
	prefix := propAttached + node + "/"
	change := v1.ResourceDefinitionModify{DeleteProps: []string{prefix + fmt.Sprint(number)}}
	if attached {
		change = v1.ResourceDefinitionModify{OverrideProps: map[string]string{prefix + fmt.Sprint(number): "true"}}
	}
	var rd v1.ResourceDefinition
	if _, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, resource, change); err == nil {
		rd, err = s.cfg.Client.ResourceDefinitions.Get(ctx, resource)
	}
	if err != nil && !client.IsNotFound(err) {
		return false, rpcError(err, "cannot record the attachments of consistency group %s", resource)
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(rd.Props)), func(key string) bool {
		return strings.HasPrefix(key, prefix)
	}), nil
}

// splitByVolume returns one snapshot value for each CSI volume in a snapshot. The first volume definition of
// each value is that CSI volume.
func splitByVolume(snap v1.Snapshot) []v1.Snapshot {
	if !isConsistencyGroup(snap.ResourceName) {
		return []v1.Snapshot{snap}
	}
	var out []v1.Snapshot
	for definition := range slices.Chunk(snap.VolumeDefinitions, 1) {
		snap.VolumeDefinitions = definition
		out = append(out, snap)
	}
	return out
}

// sourceVolumeID returns the handle of the source volume for an element returned by splitByVolume.
func sourceVolumeID(snap v1.Snapshot) string {
	if len(snap.VolumeDefinitions) == 0 {
		return snap.ResourceName
	}
	return handle.Join(snap.ResourceName, snap.VolumeDefinitions[0].VolumeNumber)
}
