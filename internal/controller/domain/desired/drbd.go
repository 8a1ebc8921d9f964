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

// Keys of properties that DRBD's instruction is made of.
const (
	keyUname     = "NodeUname"
	keyCurrentGI = "DrbdCurrentGi"
	keySkipDisk  = "DrbdOptions/SkipDisk"

	// KeyExactSize makes DRBD's device exactly as large as the volume definition says.
	KeyExactSize = "DrbdOptions/ExactSize"
)

// drbdOf is what a node shall know of the replica's DRBD resource.
func drbdOf(w *model.World, d *model.Definition, r *model.Resource) *link.DRBD {
	if r.DRBD == nil || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return nil
	}
	s := newScope(w, d)
	me := s.replica(r)
	out := &link.DRBD{Secret: d.DRBD.Secret, Forget: forget(d, r)}
	local := s.member(me, membership.Diskless(r))
	local.VolumeOptions = s.volumeOptions(me)
	out.Nodes = append(out.Nodes, local)
	down := membership.Leaves(r) || r.Inactive || membership.Joining(r)
	if !down {
		out.SkipDisk, out.MayKeepDisk = skipDisk(me), membership.MayKeep(r)
	}
	out.RemainingPeers = staying(w, d, r)
	for _, v := range r.Volumes {
		if vd, ok := d.Volume(v.Number); ok && !tooEarly(w, d, vd, r, v) {
			out.Volumes = append(out.Volumes, drbdVolume(w, d, vd, r, v))
		}
	}
	if down {
		// Peers are of no matter to a resource that is taken down: what changes among
		// them must not hold it up.
		return out
	}
	s.sections(out, me)
	proxied := false
	for o := range w.Resources.Under(d.Name) {
		if o == r || model.Key(o.Node) == model.Key(r.Node) || !membership.Member(o) {
			continue
		}
		peer := s.replica(o)
		out.Nodes = append(out.Nodes, s.member(peer, membership.DisklessFor(r, o)))
		why := membership.Refuses(r, o)
		if why == membership.NoDisks {
			continue
		}
		c, ok := s.connection(me, peer)
		if why != membership.Connected {
			c, ok = keptApart(c, me, peer), true
		}
		if ok {
			out.Connections = append(out.Connections, c)
			proxied = proxied || c.Proxy
		}
	}
	rejoin(w, r, out)
	if !proxied {
		out.Proxy = nil
	}
	slices.SortFunc(out.Nodes, func(a, b link.DRBDNode) int { return compareNames(a.Name, b.Name) })
	return out
}

// HasMetadata tells whether a node has DRBD's metadata of a replica now, or is about to make it.
// That is on the disks of its volumes.
func HasMetadata(r *model.Resource) bool {
	return len(r.Volumes) > 0 && r.DRBD != nil && model.HasLayer(r.Stack, v1.LayerTypeDrbd) && !membership.Leaves(r) && !membership.Bare(r)
}

// forget has the orders to forget replicas that are gone for good.
func forget(d *model.Definition, r *model.Resource) map[int]int64 {
	if len(d.DRBD.Former) == 0 || !HasMetadata(r) {
		return nil
	}
	out := map[int]int64{}
	for _, f := range d.DRBD.Former {
		out[f.NodeID] = f.Order
	}
	return out
}

// tooEarly tells whether a replica without a disk has to do without a volume for now that was added to
// the resource. Where it is in use, the kernel would not let the first disk of that volume become up
// to date beside a diskless primary that has not seen its data. A replica whose disk has failed is no
// better.
func tooEarly(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume) bool {
	if r.DRBD == nil || v.Created || vd.Initialized || vd.Deleting != nil || r.Deleting != nil {
		return false
	}
	if !slices.ContainsFunc(d.Volumes, func(o model.VolumeDefinition) bool { return o.Initialized && o.Deleting == nil }) {
		return false
	}
	return membership.Bare(r) || skipDisk(newScope(w, d).replica(r))
}

// Withheld tells whether a replica is not told yet of a volume that was added.
func Withheld(w *model.World, r *model.Resource) bool {
	d, ok := w.Definitions.Get(r.Definition)
	return ok && slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, ok := d.Volume(v.Number)
		return ok && tooEarly(w, d, vd, r, v)
	})
}

// member is a replica as a member of the DRBD resource.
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

func skipDisk(m *replica) bool {
	return prop.Bool(keySkipDisk, false, m.props.PoolAndResourceOptions()...)
}

func drbdVolume(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume) link.DRBDVolume {
	out := link.DRBDVolume{Number: v.Number, Minor: vd.Minor}
	if membership.Bare(r) {
		return out
	}
	out = layout(r, v, vd)
	if ExactSize(w, d) {
		out.ExactKiB = NetKiB(vd, out)
	}
	if membership.Diskless(r) {
		return out
	}
	out.Start, out.Day0, out.Random = start(vd, r, v), vd.Props[keyCurrentGI], random(v.UUID, r.Deletions)
	out.KeepsData = v.From != nil
	// Nobody knows how far the removal has come, and peers have all data.
	out.Reinitialize = r.Toggle == model.ToggleAdding && r.Removals > 0 && out.Start == string(drbd.StartFull)
	out.Grow = grow(w, d, vd, r, v)
	return out
}

// grow is a node's part in a change of size, once the devices below DRBD have changed.
func grow(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume) *link.DRBDGrow {
	z := vd.Resize
	if z == nil || z.Step == link.GrowStorage || r.Inactive {
		return nil
	}
	out := &link.DRBDGrow{Step: z.Step, FromKiB: z.NetKiB, ToKiB: DeviceKiB(w, d, vd),
		IsLeader: z.Node != "" && model.Key(z.Node) == model.Key(r.Node)}
	if ZeroedNew(w, r.Node, v.Pool, r.Stack) {
		out.ZeroToKiB = z.EndKiB
	}
	return out
}

// DeviceKiB is the size of DRBD's device on all nodes. Where the definition has the gross size and the
// nodes' metadata differs in size, the smallest device counts.
func DeviceKiB(w *model.World, d *model.Definition, vd model.VolumeDefinition) int64 {
	out := int64(0)
	for r := range w.Resources.Under(d.Name) {
		v, has := r.Volume(vd.Number)
		if !has || r.DRBD == nil || r.Deleting != nil || membership.DisklessForAll(r) {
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

// layout is the part of the instruction that lays out a volume's metadata.
func layout(r *model.Resource, v model.Volume, vd model.VolumeDefinition) link.DRBDVolume {
	out := link.DRBDVolume{Number: v.Number, Minor: vd.Minor, Peers: r.DRBD.PeerSlots}
	for _, p := range v.Parts {
		out.ExternalMeta = out.ExternalMeta || p.Suffix == capability.DRBDMeta
	}
	return out
}

// LowerKiB is the size that the device below DRBD must have on a replica's node for a
// DRBD device of netKiB.
func LowerKiB(vd model.VolumeDefinition, r *model.Resource, netKiB int64) int64 {
	v, _ := r.Volume(vd.Number)
	gross, err := drbd.GrossKiB(netKiB, drbd.LayoutOf(layout(r, v, vd)))
	if err != nil {
		return netKiB
	}
	return gross
}

// NetKiB is the size of DRBD's device for a volume definition. Where the definition
// has the size of the storage, the metadata of the replica takes its part of it.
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

// ExactSize tells whether property ExactSize is in force for a definition.
func ExactSize(w *model.World, d *model.Definition) bool {
	s := w.Scope(d)
	v, _ := prop.Get(KeyExactSize, s.ResourceDefinition, s.ResourceGroup)
	return prop.IsTrue(v)
}

// ExactKiB is the size in KiB that a replica's DRBD device has while property ExactSize
// is in force.
func ExactKiB(vd model.VolumeDefinition, r *model.Resource, v model.Volume) int64 {
	return NetKiB(vd, layout(r, v, vd))
}

// start says how new metadata begins. The first up-to-date replica (the winner) begins like the
// replicas that are known to hold the same: if it is late, its peers may be in use before it appears,
// and a generation of its own would then be a split brain. Only where it is made anew after a deletion
// nobody must take it for what it was before. A volume that has had data takes it from its peers then,
// for the disk is empty.
func start(vd model.VolumeDefinition, r *model.Resource, v model.Volume) string {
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

// random makes the winner's first generation identifier: a new identifier for each volume and each
// time that it may be made anew, so that two volumes never look like the same data.
func random(uuid string, deletions int) string {
	for n := 0; ; n++ {
		sum := sha256.Sum256([]byte(uuid + "/" + strconv.Itoa(deletions) + "/" + strconv.Itoa(n)))
		// 4 marks metadata that was never used; the lowest bit is for the role.
		if id := binary.BigEndian.Uint64(sum[:]) &^ 1; id != 0 && id != uint64(drbd.JustCreated) {
			return fmt.Sprintf("%016X", id)
		}
	}
}

// ZeroedNew tells whether new storage of a pool reads as zeroes through the layers of
// a stack below DRBD.
func ZeroedNew(w *model.World, node, pool string, stack []v1.LayerType) bool {
	for _, l := range stack {
		if l != v1.LayerTypeDrbd && l != v1.LayerTypeStorage {
			return false
		}
	}
	p, ok := w.Pools.Get(node, pool)
	return ok && !p.Diskless() && capability.Of(p.Kind).Has(capability.ZeroFilled)
}
