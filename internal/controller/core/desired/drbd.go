package desired

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys that are used in the DRBD part of an instruction.
const (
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
	local := s.nodeEntry(self, membership.IsDiskless(r))
	local.VolumeOptions = s.volumeOptions(self)
	out.Nodes = append(out.Nodes, local)
	down := IsDown(r)
	if !down {
		out.SkipDisk, out.MayKeepDisk = hasSkipDisk(self), membership.MayRetainDisk(r)
	}
	out.RemainingPeers, out.UnreliablePeers = remainingPeers(w, d, r), r.DRBD.UnreliablePeers
	for _, v := range r.Volumes {
		if vd, ok := d.Volume(v.Number); ok && !isVolumeWithheld(vd, r, v) {
			volume := drbdVolume(w, d, vd, r, v)
			volume.Adding = v.HotAdd != ""
			out.Volumes = append(out.Volumes, volume)
		}
	}
	if down {
		// A resource that is being taken down does not need its peers. Omitting them ensures that a change to
		// a peer does not change this instruction and delay it.
		return out
	}
	s.setSections(out, self)
	addQuorumGuards(w, d, r, out)
	proxied := false
	for o := range w.Resources.Under(d.Name) {
		if o == r || model.Key(o.Node) == model.Key(r.Node) || !membership.IsInPeerConfig(o) {
			continue
		}
		peer := s.replica(o)
		out.Nodes = append(out.Nodes, s.nodeEntry(peer, membership.IsDisklessForPeer(r, o)))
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
	out.MaxConnectionPingTimeoutTenths = s.maxConnectionPingTimeout()
	addRepairRequests(w, r, out)
	out.SwitchTLS = tlsSwitch(w, d, r)
	out.Scrub, out.MarksDiffer = scrubTask(w, d.RunningScrub(), r.Node), w.ReplicasMayDiffer(d)
	if !proxied {
		out.Proxy = nil
	}
	slices.SortFunc(out.Nodes, func(a, b link.DRBDNode) int { return compareNames(a.Name, b.Name) })
	return out
}

// unreachableQuorum is the highest value of DRBD's option quorum. A diskless node with it has quorum only while it is
// connected to an UpToDate disk that has quorum, and a disk never has.
const unreachableQuorum = "32"

// addQuorumGuards keeps a node from using a disk that may be stale where DRBD's own count would allow that.
func addQuorumGuards(w *model.World, d *model.Definition, r *model.Resource, out *link.DRBD) {
	i := slices.IndexFunc(out.Options, func(o link.DRBDOption) bool { return o.Name == "quorum" })
	lone := membership.LoneDisks(w, d.Name)
	missesLoneDisk := slices.ContainsFunc(lone, func(disk *model.Resource) bool { return disk.Inactive })
	if !membership.IsDiskless(r) {
		out.AwaitPeers = peersToAwait(w, d, r)
		out.IsBehind = len(out.AwaitPeers) > 0 && len(lone) > 0 && !r.RanAlone
		// DRBD does not miss the vote of a lone disk that was created while this disk was inactive.
		if missesLoneDisk && i >= 0 && out.Options[i].Value == drbd.QuorumMajority {
			out.Options[i].Value = unreachableQuorum
		}
		return
	}
	// DRBD does not ask a disk that awaits its peer before it promotes a diskless node.
	mayMeetWaitingDisk := (r.DRBD.Client || len(lone) > 0) && len(peersToAwait(w, d, r)) > 1
	// A volume that is being added has no UpToDate disk yet, and a disk that is being attached counts for itself.
	isAdding := slices.ContainsFunc(out.Volumes, func(v link.DRBDVolume) bool { return v.Adding })
	// Stale data is worse than a short interruption, and while the lone disk is inactive, nothing is in use.
	mayMeetOlderDisk := mayMeetWaitingDisk && len(lone) > 0
	isChanging := isAdding || (r.Toggle != model.ToggleNone && !mayMeetOlderDisk)
	if i < 0 || (isChanging && !missesLoneDisk) {
		return
	}
	// Only the metadata of the other disks records the vote of an inactive disk.
	missesVote := out.Options[i].Value == drbd.QuorumMajority && len(membership.InactiveVoters(w, d.Name)) > 0
	if mayMeetWaitingDisk || missesVote {
		out.Options[i].Value = unreachableQuorum
	}
}

// peersToAwait returns the disks that may be ahead. A user who has set the quorum option has decided otherwise.
func peersToAwait(w *model.World, d *model.Definition, r *model.Resource) (ids []int) {
	if d.Props[model.KeyQuorum] != drbd.QuorumOff {
		return nil
	}
	if _, isSet := w.UserQuorum(d); isSet {
		return nil
	}
	for o := range w.Resources.Under(d.Name) {
		n, ok := w.Nodes.Get(o.Node)
		isBehind := o.Inactive && !o.RanAlone && ok && !n.Evicted
		isDiskfulPeer := o.Node != r.Node && o.DRBD != nil && !membership.IsDisklessForAllPeers(o)
		mayBeAhead := isDiskfulPeer && !isBehind
		if mayBeAhead && !membership.IsLeaving(o) {
			ids = append(ids, o.DRBD.NodeID)
		}
	}
	return ids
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

// isVolumeWithheld reports whether a newly added volume must be left out of a replica's instruction for now.
func isVolumeWithheld(vd model.VolumeDefinition, r *model.Resource, v model.Volume) bool {
	return v.HotAdd == model.HotAddQueued && vd.Deleting == nil && !membership.IsLeaving(r)
}

// initializeMode returns the value of link.DRBDVolume.Initialize.
func initializeMode(w *model.World, r *model.Resource, v model.Volume) string {
	if v.HotAdd != model.HotAddInitialize {
		return ""
	}
	if SyncsAddedVolume(w, r.Definition, v.Number) {
		return string(drbd.StartFull)
	}
	return string(drbd.StartSkip)
}

// SyncsAddedVolume reports whether a volume that is being added to a running resource gets an initial sync.
func SyncsAddedVolume(w *model.World, definition string, number int) bool {
	for r := range w.Resources.Under(definition) {
		if v, _ := r.Volume(number); v.HotAdd != "" && v.Start == string(drbd.StartFull) {
			return true
		}
	}
	return false
}

// HasWithheldVolume reports whether a newly added volume is still omitted from the instruction of r.
func HasWithheldVolume(w *model.World, r *model.Resource) bool {
	d, ok := w.Definitions.Get(r.Definition)
	return ok && slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, ok := d.Volume(v.Number)
		return ok && isVolumeWithheld(vd, r, v)
	})
}

// nodeEntry returns the DRBD node entry for a replica.
func (s *scope) nodeEntry(m *replica, diskless bool) link.DRBDNode {
	n := link.DRBDNode{Name: m.r.Node, Uname: m.r.Node, NodeID: m.r.DRBD.NodeID, Diskless: diskless,
		Client: diskless && !m.r.DRBD.HasVote()}
	if len(m.r.DRBD.Ports) > 0 {
		n.Port = m.r.DRBD.Ports[0]
	}
	if m.node == nil {
		return n
	}
	n.Name = m.node.Name
	n.Uname = m.node.HostName()
	n.Address, n.OutsideAddress = m.address()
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
	out = metadataLayout(r, v, vd)
	if HasExactSize(w, d) {
		out.ExactKiB = NetKiB(vd, out)
	}
	if membership.IsDiskless(r) {
		return out
	}
	out.Start, out.Day0, out.Random = startMode(vd, r, v), Day0(vd), winnerGI(v.UUID, r.DeletionCount)
	out.KeepsData, out.Initialize = v.From != nil, initializeMode(w, r, v)
	out.Day0Bitmap = v.Day0Bitmap
	out.ReportNeverSynced = vd.SourceLost
	if v.From != nil {
		out.OldMetadata = v.From.OldMetadata
	}
	// An earlier removal of this disk was canceled, and it is unknown how much it destroyed. The peers have
	// all the data, so the metadata is created again.
	out.Reinitialize = r.Toggle == model.ToggleAdding && r.DiskRemovalCount > 0 && out.Start == string(drbd.StartFull)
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
		IsLeader: resize.Coordinator != "" && model.Key(resize.Coordinator) == model.Key(r.Node)}
	if IsZeroFilled(w, r.Node, v.Pool, r.Stack) {
		out.ZeroToKiB = resize.PreviousEndKiB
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
		if n := NetKiB(vd, metadataLayout(r, v, vd)); out == 0 || n < out {
			out = n
		}
	}
	if out == 0 {
		return vd.RequiredKiB()
	}
	return out
}

// metadataLayout returns the part of the instruction that describes the metadata layout of a volume.
func metadataLayout(r *model.Resource, v model.Volume, vd model.VolumeDefinition) link.DRBDVolume {
	out := link.DRBDVolume{Number: v.Number, Minor: vd.Minor, PeerSlots: r.DRBD.PeerSlots,
		BitmapBlockKiB: vd.BitmapBlockKiB}
	for _, p := range v.Parts {
		out.ExternalMeta = out.ExternalMeta || p.Suffix == capability.DRBDMetaSuffix
	}
	return out
}

// BackingKiB returns the size that the backing device on a replica's node must have for a DRBD device of
// netKiB.
func BackingKiB(vd model.VolumeDefinition, r *model.Resource, netKiB int64) int64 {
	v, _ := r.Volume(vd.Number)
	gross, err := drbd.GrossKiB(netKiB, drbd.LayoutOf(metadataLayout(r, v, vd)))
	if err != nil {
		return netKiB
	}
	return gross
}

// NetKiB returns the size of the DRBD device for a volume definition. If the definition specifies the gross
// size, the replica's internal metadata is subtracted.
func NetKiB(vd model.VolumeDefinition, v link.DRBDVolume) int64 {
	if !vd.Gross || v.ExternalMeta {
		return vd.RequiredKiB()
	}
	net, err := drbd.NetKiB(vd.SizeKiB, drbd.LayoutOf(v))
	if err != nil {
		return 0
	}
	return net
}

// HasExactSize reports whether the property DrbdOptions/ExactSize is in effect for a definition.
func HasExactSize(w *model.World, d *model.Definition) bool {
	s := w.Scope(d)
	v, _ := prop.Get(KeyExactSize, s.ResourceDefinition, s.ResourceGroup)
	return prop.IsTrue(v)
}

// ExactKiB returns the size of a replica's DRBD device while the property DrbdOptions/ExactSize is in effect.
func ExactKiB(vd model.VolumeDefinition, r *model.Resource, v model.Volume) int64 {
	return NetKiB(vd, metadataLayout(r, v, vd))
}

// startMode returns how new metadata is initialized. The winner is the replica whose initial content is
// declared UpToDate.
//
// The winner normally starts with the same generation identifier as the replicas that skip the initial sync.
// If it were created late with a generation of its own while its peers are already in use, the result would
// be a split brain.
//
// The exception is a winner that is recreated after a canceled deletion, because the peers must not mistake
// its empty disk for the previous disk. It gets a full resync if the volume has had data, and a generation of
// its own otherwise.
func startMode(vd model.VolumeDefinition, r *model.Resource, v model.Volume) string {
	switch {
	case v.HotAdd != "", vd.Initialized && r.Toggle == model.ToggleAdding:
		return string(drbd.StartFull)
	case v.Start != string(drbd.StartWinner):
		return v.Start
	case r.DeletionCount == 0:
		return string(drbd.StartSkip)
	case vd.Initialized:
		return string(drbd.StartFull)
	}
	return v.Start
}

// Day0 returns the generation identifier that the first replicas of a volume share.
func Day0(vd model.VolumeDefinition) string { return vd.Props[keyCurrentGI] }

// StartsWithDay0 reports whether new metadata of the volume would be UpToDate, with the generation that the first
// replicas share.
func StartsWithDay0(vd model.VolumeDefinition, r *model.Resource, v model.Volume) bool {
	return startMode(vd, r, v) == string(drbd.StartSkip)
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
	p, ok := w.Pools.Get(node, pool)
	isZeroFilled := ok && !p.Diskless() && capability.Of(p.Kind).Has(capability.ZeroFilled)
	return isZeroFilled && IsPlain(stack)
}

// WipesNewVolumes reports whether a node overwrites the new volumes of a pool with zeros.
func WipesNewVolumes(w *model.World, node, pool string) bool {
	p, ok := w.Pools.Get(node, pool)
	if !ok || p.Kind != v1.ProviderKindLvm {
		return false
	}
	value, _ := prop.Get(prop.KeyWipeNewVolumes, w.PoolScope(p).PoolOptions()...)
	return !prop.IsFalse(value)
}

// IsPlain reports whether there is no layer between DRBD and the storage.
func IsPlain(stack []v1.LayerType) bool {
	return !slices.ContainsFunc(stack, func(l v1.LayerType) bool {
		return l != v1.LayerTypeDrbd && l != v1.LayerTypeStorage
	})
}

// IsDown reports whether the instruction of a DRBD replica keeps its resource down.
func IsDown(r *model.Resource) bool {
	return membership.IsLeaving(r) || r.Inactive || membership.IsJoining(r)
}
