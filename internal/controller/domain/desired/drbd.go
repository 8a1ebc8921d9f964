package desired

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys that are used in the DRBD part of an instruction.
const (
	keyUname     = "NodeUname"
	keyCurrentGI = "DrbdCurrentGi"
	keySkipDisk  = "DrbdOptions/SkipDisk"

	// KeyExactSize makes the DRBD device exactly as large as its volume definition specifies.
	KeyExactSize = "DrbdOptions/ExactSize"
)

// drbdOf returns the DRBD part of a replica's instruction.
func drbdOf(w *model.World, d *model.Definition, r *model.Resource) *link.DRBD {
	if r.DRBD == nil || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return nil
	}
	s := newScope(w, d)
	self := s.replica(r)
	out := &link.DRBD{Secret: d.DRBD.Secret, Forget: peersToForget(d, r)}
	local := s.member(self, membership.IsDiskless(r))
	local.VolumeOptions = s.volumeOptions(self)
	out.Nodes = append(out.Nodes, local)
	down := membership.IsLeaving(r) || r.Inactive || membership.IsJoining(r)
	if !down {
		out.SkipDisk, out.MayKeepDisk = hasSkipDisk(self), membership.MayRetainDisk(r)
	}
	out.RemainingPeers = remainingPeers(w, d, r)
	for _, v := range r.Volumes {
		if vd, ok := d.Volume(v.Number); ok && !isVolumeWithheld(w, d, vd, r, v) {
			out.Volumes = append(out.Volumes, drbdVolume(w, d, vd, r, v))
		}
	}
	if down {
		// A resource that is being taken down does not need its peers, and changes among them must not delay
		// it.
		return out
	}
	s.setSections(out, self)
	proxied := false
	for o := range w.Resources.Under(d.Name) {
		if o == r || model.Key(o.Node) == model.Key(r.Node) || !membership.IsMember(o) {
			continue
		}
		peer := s.replica(o)
		out.Nodes = append(out.Nodes, s.member(peer, membership.IsDisklessForPeer(r, o)))
		reason := membership.IsolationReason(r, o)
		if reason == membership.NoDisks {
			continue
		}
		c, ok := s.connection(self, peer)
		if reason != membership.Connected {
			c, ok = isolatedConnection(c, self, peer), true
		}
		if ok {
			out.Connections = append(out.Connections, c)
			proxied = proxied || c.Proxy
		}
	}
	addRepairRequests(w, r, out)
	if !proxied {
		out.Proxy = nil
	}
	slices.SortFunc(out.Nodes, func(a, b link.DRBDNode) int { return compareNames(a.Name, b.Name) })
	return out
}

// HasMetadataOnNode reports whether the node currently has DRBD metadata for the replica or is about to
// create it. The metadata is stored on the disks of the replica's volumes.
func HasMetadataOnNode(r *model.Resource) bool {
	hasDRBDVolumes := len(r.Volumes) > 0 && r.DRBD != nil && model.HasLayer(r.Stack, v1.LayerTypeDrbd)
	return hasDRBDVolumes && !membership.IsLeaving(r) && !membership.IsFullyDiskless(r)
}

// peersToForget returns the requests to forget permanently removed replicas, as sequence numbers by node ID.
func peersToForget(d *model.Definition, r *model.Resource) map[int]int64 {
	if len(d.DRBD.FormerPeers) == 0 || !HasMetadataOnNode(r) {
		return nil
	}
	out := map[int]int64{}
	for _, f := range d.DRBD.FormerPeers {
		out[f.NodeID] = f.Sequence
	}
	return out
}

// isVolumeWithheld reports whether a newly added volume must be withheld from a diskless replica for now. If
// that replica is Primary, DRBD would not let the volume's first disk become UpToDate next to a diskless
// Primary that has not seen its data. The same applies to a replica whose disk has failed.
func isVolumeWithheld(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
) bool {
	isNew := !v.Created && !vd.Initialized
	deleting := vd.Deleting != nil || r.Deleting != nil
	if r.DRBD == nil || !isNew || deleting {
		return false
	}
	if !slices.ContainsFunc(d.Volumes, func(o model.VolumeDefinition) bool {
		return o.Initialized && o.Deleting == nil
	}) {
		return false
	}
	return membership.IsFullyDiskless(r) || hasSkipDisk(newScope(w, d).replica(r))
}

// HasWithheldVolume reports whether a newly added volume is still omitted from the instruction of r.
func HasWithheldVolume(w *model.World, r *model.Resource) bool {
	d, ok := w.Definitions.Get(r.Definition)
	return ok && slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, ok := d.Volume(v.Number)
		return ok && isVolumeWithheld(w, d, vd, r, v)
	})
}

// member returns the DRBD node entry for a replica.
func (s *scope) member(m *replica, diskless bool) link.DRBDNode {
	n := link.DRBDNode{Name: m.r.Node, Uname: m.r.Node, NodeID: m.r.DRBD.NodeID, Diskless: diskless,
		Client: diskless && m.r.DRBD.Client}
	if len(m.r.DRBD.Ports) > 0 {
		n.Port = m.r.DRBD.Ports[0]
	}
	if m.node == nil {
		return n
	}
	n.Name = m.node.Name
	n.Uname = m.node.Name
	if u := m.node.Props[keyUname]; u != "" {
		n.Uname = u
	}
	n.Address, n.Outside = m.address()
	return n
}

func hasSkipDisk(m *replica) bool {
	return prop.Bool(keySkipDisk, false, m.props.PoolAndResourceOptions()...)
}

func drbdVolume(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
) link.DRBDVolume {
	out := link.DRBDVolume{Number: v.Number, Minor: vd.Minor}
	if membership.IsFullyDiskless(r) {
		return out
	}
	out = layout(r, v, vd)
	if HasExactSize(w, d) {
		out.ExactKiB = NetKiB(vd, out)
	}
	if membership.IsDiskless(r) {
		return out
	}
	out.Start, out.Day0, out.Random = startMode(vd, r, v), vd.Props[keyCurrentGI], winnerGI(v.UUID, r.Deletions)
	out.KeepsData = v.From != nil
	// It is unknown how far the earlier removal got, and the peers have all the data.
	out.Reinitialize = r.Toggle == model.ToggleAdding && r.Removals > 0 && out.Start == string(drbd.StartFull)
	out.Grow = resizeStep(w, d, vd, r, v)
	return out
}

// resizeStep returns the node's part in a resize, once the devices below DRBD have been resized.
func resizeStep(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
) *link.DRBDGrow {
	resize := vd.Resize
	if resize == nil || resize.Step == link.GrowStorage || r.Inactive {
		return nil
	}
	out := &link.DRBDGrow{Step: resize.Step, FromKiB: resize.NetKiB, ToKiB: DeviceKiB(w, d, vd),
		IsLeader: resize.Node != "" && model.Key(resize.Node) == model.Key(r.Node)}
	if IsZeroFilled(w, r.Node, v.Pool, r.Stack) {
		out.ZeroToKiB = resize.EndKiB
	}
	return out
}

// DeviceKiB returns the size of the DRBD device on all nodes. If the definition specifies the gross size and
// the nodes' metadata differs in size, the smallest device determines the result.
func DeviceKiB(w *model.World, d *model.Definition, vd model.VolumeDefinition) int64 {
	out := int64(0)
	for r := range w.Resources.Under(d.Name) {
		v, has := r.Volume(vd.Number)
		diskful := r.DRBD != nil && !membership.IsDisklessForAllPeers(r)
		if !has || !diskful || r.Deleting != nil {
			continue
		}
		if n := NetKiB(vd, layout(r, v, vd)); out == 0 || n < out {
			out = n
		}
	}
	if out == 0 {
		return vd.SizeKiB
	}
	return out
}

// layout returns the part of the instruction that describes the metadata layout of a volume.
func layout(r *model.Resource, v model.Volume, vd model.VolumeDefinition) link.DRBDVolume {
	out := link.DRBDVolume{Number: v.Number, Minor: vd.Minor, Peers: r.DRBD.PeerSlots}
	for _, p := range v.Parts {
		out.ExternalMeta = out.ExternalMeta || p.Suffix == capability.DRBDMeta
	}
	return out
}

// BackingKiB returns the size that the backing device on a replica's node must have for a DRBD device of
// netKiB.
func BackingKiB(vd model.VolumeDefinition, r *model.Resource, netKiB int64) int64 {
	v, _ := r.Volume(vd.Number)
	gross, err := drbd.GrossKiB(netKiB, drbd.LayoutOf(layout(r, v, vd)))
	if err != nil {
		return netKiB
	}
	return gross
}

// NetKiB returns the size of the DRBD device for a volume definition. If the definition specifies the gross
// size, the replica's internal metadata is subtracted.
func NetKiB(vd model.VolumeDefinition, v link.DRBDVolume) int64 {
	if !vd.Gross || v.ExternalMeta {
		return vd.SizeKiB
	}
	net, err := drbd.NetKiB(vd.SizeKiB, drbd.LayoutOf(v))
	if err != nil {
		return 0
	}
	return net
}

// HasExactSize reports whether the HasExactSize property is in effect for a definition.
func HasExactSize(w *model.World, d *model.Definition) bool {
	s := w.Scope(d)
	v, _ := prop.Get(KeyExactSize, s.ResourceDefinition, s.ResourceGroup)
	return prop.IsTrue(v)
}

// ExactKiB returns the size of a replica's DRBD device while the HasExactSize property is in effect.
func ExactKiB(vd model.VolumeDefinition, r *model.Resource, v model.Volume) int64 {
	return NetKiB(vd, layout(r, v, vd))
}

// startMode returns how new metadata is initialized. The first UpToDate replica (the winner) is initialized
// like the replicas that are known to be identical to it: if it is created late, its peers may already be in
// use, and a generation of its own would cause a split brain. The exception is a winner that is recreated
// after a deletion, which peers must not mistake for its former self. If the volume has had data, the
// recreated winner resyncs from its peers, because its disk is empty.
func startMode(vd model.VolumeDefinition, r *model.Resource, v model.Volume) string {
	switch {
	case vd.Initialized && r.Toggle == model.ToggleAdding:
		return string(drbd.StartFull)
	case v.Start != string(drbd.StartWinner):
		return v.Start
	case r.Deletions == 0:
		return string(drbd.StartSkip)
	case vd.Initialized:
		return string(drbd.StartFull)
	}
	return v.Start
}

// winnerGI returns the winner's initial generation identifier. It differs for each volume and for each time
// the volume may be recreated, so that two volumes never appear to have the same data.
func winnerGI(uuid string, deletions int) string {
	for n := 0; ; n++ {
		sum := sha256.Sum256([]byte(uuid + "/" + strconv.Itoa(deletions) + "/" + strconv.Itoa(n)))
		// The value 4 marks metadata that was never used, and the lowest bit encodes the role.
		if id := binary.BigEndian.Uint64(sum[:]) &^ 1; id != 0 && id != uint64(drbd.JustCreated) {
			return fmt.Sprintf("%016X", id)
		}
	}
}

// IsZeroFilled reports whether newly allocated storage in a pool reads as zeros through the layers below
// DRBD.
func IsZeroFilled(w *model.World, node, pool string, stack []v1.LayerType) bool {
	for _, l := range stack {
		if l != v1.LayerTypeDrbd && l != v1.LayerTypeStorage {
			return false
		}
	}
	p, ok := w.Pools.Get(node, pool)
	return ok && !p.Diskless() && capability.Of(p.Kind).Has(capability.ZeroFilled)
}
