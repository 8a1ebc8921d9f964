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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// The claims of a consistency group are volumes of one resource, so that DRBD keeps the order of writes
// across all of them.
const (
	// propMember is on the volume definitions of a group, with the name that Kubernetes has requested.
	propMember = "Aux/csi-volume-name"
	// propOrigin is on a group's resource that was restored, with the resource and the snapshot.
	propOrigin = "Aux/csi-restored-from"
	// propAttached, followed by NODE/NUMBER, is on a group's resource while that member is attached there.
	propAttached = "Aux/csi-attached/"
	// memberNumbers bounds the volume numbers of members.
	memberNumbers = 32000
)

var groupName = regexp.MustCompile(`^cg-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

func isGroup(resource string) bool { return groupName.MatchString(resource) }

// withGroup directs an order to the resource of its claim's consistency group, if the claim has one.
func (s *Server) withGroup(ctx context.Context, o order, requested string) (order, error) {
	group := ""
	if s.cfg.ConsistencyGroups && o.class.ClaimName != "" {
		var err error
		if group, err = s.cfg.Kube.ConsistencyGroup(ctx, o.class.ClaimNamespace, o.class.ClaimName); err != nil {
			return o, status.Errorf(codes.Unavailable, "look for the claim's consistency group: %v", err)
		}
	}
	from, _ := handle.ParseSnapshot(o.source.GetSnapshot().GetSnapshotId()) // a bad id is refused when it is looked up
	switch {
	case group == "" && isGroup(o.id):
		return o, status.Errorf(codes.InvalidArgument, "the name %s is reserved for consistency groups", o.id)
	case isGroup(handle.Resource(o.source.GetVolume().GetVolumeId())), o.source != nil && (group != "") != isGroup(from.Resource):
		return o, status.Error(codes.InvalidArgument, "a consistency group is copied as a whole: take a VolumeGroupSnapshot of it, and restore its snapshots to claims with a new label linstor.csi.linbit.com/consistency-group")
	case group == "":
		return o, nil
	case o.shared:
		return o, status.Error(codes.InvalidArgument, "a file system with the access mode ReadWriteMany cannot be in a consistency group; remove the claim's label")
	}
	o.id, o.member, o.number = handle.ConsistencyGroup(o.class.ClaimNamespace, group), requested, from.Number
	if o.source != nil {
		o.origin = from.Resource + "/" + from.Name
	}
	return o, nil
}

// ensureMember makes a volume in its group, and the group with its first member. It sets the order's
// volume number, and answers the size in KiB.
func (s *Server) ensureMember(ctx context.Context, o *order) (int64, error) {
	rd, err := s.withVolumes(ctx, o.id)
	if err != nil && status.Code(err) != codes.NotFound {
		return 0, err
	}
	complete := rd.Props[propDone] != ""
	switch {
	case err != nil:
	case rd.Props[propOrigin] != o.origin && (o.origin != "" || !complete):
		return 0, status.Errorf(codes.FailedPrecondition, "consistency group %s is made from a different source; restore all claims from one group snapshot, with a new label", o.id)
	case rd.ResourceGroupName != o.class.Group && (rd.Props[propBegun] != "" || !strings.HasPrefix(o.class.Group, "sc-")): // linstor-csi derives other names
		return 0, status.Errorf(codes.InvalidArgument, "consistency group %s was made with a different storage class; give all its claims the same class", o.id)
	}
	if o.source == nil {
		o.number = memberNumber(rd.VolumeDefinitions, o.member)
	}
	switch {
	case !complete:
		_, err = s.ensure(ctx, *o)
	case o.source == nil:
		err = s.empty(ctx, *o, true)
	}
	if err == nil {
		err = s.claimMember(ctx, *o)
	}
	if err != nil {
		return 0, err
	}
	return s.atLeast(ctx, *o)
}

// memberNumber derives a new member's number from its name. Counting would give it the handle of a
// deleted member, whose deletion Kubernetes may repeat.
func memberNumber(have []v1.VolumeDefinition, member string) int32 {
	taken := map[int32]bool{}
	for _, vd := range have {
		if vd.Props[propMember] == member {
			return numberOf(vd)
		}
		taken[numberOf(vd)] = true
	}
	n := 1 + int32(crc32.ChecksumIEEE([]byte(member))%memberNumbers)
	for taken[n] {
		n++
	}
	return n
}

// claimMember hands a restored volume to one claim.
func (s *Server) claimMember(ctx context.Context, o order) error {
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, o.id, o.number)
	switch owner := vd.Props[propMember]; {
	case err != nil:
	case owner == "":
		_, err = s.cfg.Client.VolumeDefinitions.Modify(ctx, o.id, o.number, v1.VolumeDefinitionModify{OverrideProps: map[string]string{propMember: o.member}})
	case owner != o.member:
		return status.Errorf(codes.AlreadyExists, "the snapshot was restored in this consistency group already, as %s; use a new label", owner)
	}
	if err != nil {
		return failed(err, "claim volume %d of consistency group %s", o.number, o.id)
	}
	return nil
}

// disown takes from a group that was just restored the names and attachments of its source.
func (s *Server) disown(ctx context.Context, o order) error {
	rd, err := s.withVolumes(ctx, o.id)
	if err != nil {
		return err
	}
	for _, vd := range rd.VolumeDefinitions {
		if _, err := s.cfg.Client.VolumeDefinitions.Modify(ctx, o.id, numberOf(vd), v1.VolumeDefinitionModify{DeleteProps: []string{propMember}}); err != nil {
			return failed(err, "prepare the volumes of consistency group %s", o.id)
		}
	}
	_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, o.id, v1.ResourceDefinitionModify{OverrideProps: map[string]string{propOrigin: o.origin},
		DeleteNamespaces: []string{strings.TrimSuffix(propAttached, "/")}})
	if err != nil {
		return failed(err, "prepare consistency group %s", o.id)
	}
	return nil
}

// deleteMember deletes one volume of a resource. last tells that the whole resource has to go instead;
// restored volumes that no claim has asked for go with it.
func (s *Server) deleteMember(ctx context.Context, resource string, number int32) (last bool, err error) {
	rd, err := s.withVolumes(ctx, resource)
	if err != nil || !slices.ContainsFunc(rd.VolumeDefinitions, func(vd v1.VolumeDefinition) bool { return numberOf(vd) == number }) {
		return false, err
	}
	if !slices.ContainsFunc(rd.VolumeDefinitions, func(vd v1.VolumeDefinition) bool {
		return numberOf(vd) != number && (vd.Props[propMember] != "" || rd.Props[propOrigin] == "")
	}) {
		return true, nil
	}
	if _, err := s.cfg.Client.VolumeDefinitions.Delete(ctx, resource, number); err != nil && !client.IsNotFound(err) {
		return false, failed(err, "delete volume %d of consistency group %s", number, resource)
	}
	return false, nil
}

// noteAttachment records that a member of a group is attached to a node or not, and tells whether
// any member is attached there then: they share the node's replica.
func (s *Server) noteAttachment(ctx context.Context, resource string, number int32, node string, attached bool) (needed bool, err error) {
	if !isGroup(resource) || node == "" {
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
		return false, failed(err, "note the attachments of consistency group %s", resource)
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(rd.Props)), func(key string) bool { return strings.HasPrefix(key, prefix) }), nil
}

// perVolume gives a snapshot once for each of its CSI volumes, with that volume's definition first.
func perVolume(snap v1.Snapshot) []v1.Snapshot {
	if !isGroup(snap.ResourceName) {
		return []v1.Snapshot{snap}
	}
	var out []v1.Snapshot
	for definition := range slices.Chunk(snap.VolumeDefinitions, 1) {
		snap.VolumeDefinitions = definition
		out = append(out, snap)
	}
	return out
}

// sourceOf is the handle of the volume that an element of perVolume was taken of.
func sourceOf(snap v1.Snapshot) string {
	if len(snap.VolumeDefinitions) == 0 {
		return snap.ResourceName
	}
	return handle.Join(snap.ResourceName, snap.VolumeDefinitions[0].VolumeNumber)
}
