// Package replica adds, modifies and removes the replicas of a resource, and interprets their state: which
// replicas are UpToDate, which will remain, which are in use, and how they count toward DRBD quorum. The
// rules, the API handlers, background tasks and 'explain' all use this package, so that they never disagree
// about which replica may be removed.
//
// Invariant: an unknown state is treated as unsafe. A replica provides no redundancy if its node is offline
// or has not reported since its satellite restarted.
package replica

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Property keys that the workflows of replicated resources read and write.
const (
	KeyQuorum      = model.KeyQuorum
	KeyQuorumSetBy = model.KeyQuorumSetBy
	KeyTiebreaker  = "DrbdOptions/auto-add-quorum-tiebreaker"
	KeySkipDisk    = "DrbdOptions/SkipDisk"
	KeyMigrateFrom = model.KeyMigrateFrom
	KeyDiskfulBy   = "DiskfulBy"
	KeyPool        = model.KeyPool
)

// Values of the DiskfulBy property, which records what made a replica diskful.
const (
	ByUser          = "user"
	ByAutoPlacer    = "auto-placer"
	ByAutoDiskful   = "auto-diskful"
	ByMakeAvailable = "make-available"
)

// IsReplicated reports whether the replicas of a definition are connected by DRBD.
func IsReplicated(d *model.Definition) bool { return hasDRBD(d.Stack) }

// Replicas returns the DRBD replicas of a definition. The caller may modify the state while it iterates over
// the result.
func Replicas(w *model.World, definition string) []*model.Resource {
	var buf [8]*model.Resource
	all := w.Resources.AppendUnder(buf[:0], definition)
	return append([]*model.Resource(nil), slices.DeleteFunc(all, func(r *model.Resource) bool {
		return !model.HasLayer(r.Stack, v1.LayerTypeDrbd)
	})...)
}

// IsRemovingDisk reports whether the disk of r is being removed or its removal has been requested.
func IsRemovingDisk(r *model.Resource) bool {
	return r.Toggle == model.ToggleRemoveRequested || r.Toggle == model.ToggleRemoving
}

// IsAddingDisk reports whether a disk is being added to r or has been requested.
func IsAddingDisk(r *model.Resource) bool {
	return r.Toggle == model.ToggleAddRequested || r.Toggle == model.ToggleAdding
}

// NeedsMetadata reports whether r has DRBD metadata or will eventually have it.
func NeedsMetadata(r *model.Resource) bool {
	return model.HasLayer(r.Stack, v1.LayerTypeDrbd) && (r.Diskless == model.Diskful || r.Toggle != model.ToggleNone)
}

// HasActiveDisk reports whether r is diskful, active, and neither being deleted nor losing its disk.
func HasActiveDisk(r *model.Resource) bool {
	active := r.Deleting == nil && !r.Inactive
	return r.Diskless == model.Diskful && active && !IsRemovingDisk(r)
}

// VolumeDisks returns the replicas that have a disk for a replicated volume and are not being deleted. It
// includes inactive replicas.
func VolumeDisks(w *model.World, definition string, number int) []*model.Resource {
	return slices.DeleteFunc(Replicas(w, definition), func(r *model.Resource) bool {
		_, has := r.Volume(number)
		diskful := r.DRBD != nil && !membership.IsDiskless(r)
		return !has || !diskful || r.Deleting != nil
	})
}

// ActiveDisks returns the active replicas among VolumeDisks. A resize grows them immediately.
func ActiveDisks(w *model.World, definition string, number int) []*model.Resource {
	return slices.DeleteFunc(VolumeDisks(w, definition, number), func(r *model.Resource) bool { return r.Inactive })
}

// OfflineDiskfulNodes returns the offline nodes that have an active diskful replica of a resource.
func OfflineDiskfulNodes(w *model.World, definition string) []string {
	var out []string
	for _, r := range Replicas(w, definition) {
		active := r.Deleting == nil && !r.Inactive
		if active && !membership.IsDiskless(r) && !w.Online(r.Node) {
			out = append(out, r.Node)
		}
	}
	return out
}

// NetKiB returns the size of the DRBD device as reported by all active diskful replicas of a volume. It
// returns 0 if a replica reports no size or the sizes differ.
func NetKiB(w *model.World, definition string, number int) int64 {
	out := int64(0)
	for _, r := range ActiveDisks(w, definition, number) {
		st, _ := w.ResourceStatus.Get(definition, r.Node)
		vs, _ := st.Volume(number)
		kib := LayerKiB(vs, v1.LayerTypeDrbd)
		if kib == 0 || (out != 0 && kib != out) {
			return 0
		}
		out = kib
	}
	return out
}

// BackingKiB returns the reported size of the device below the DRBD layer.
func BackingKiB(r *model.Resource, vs model.VolumeStatus) int64 {
	for i, l := range r.Stack {
		if l == v1.LayerTypeDrbd && i+1 < len(r.Stack) {
			return LayerKiB(vs, r.Stack[i+1])
		}
	}
	return 0
}

// LayerKiB returns the reported size of the device that a layer provides.
func LayerKiB(vs model.VolumeStatus, layer v1.LayerType) int64 {
	for _, l := range vs.Layers {
		if l.Layer == layer && l.Suffix == "" {
			return l.UsableKiB
		}
	}
	return 0
}

// IsNodeVacating reports whether a node is evicted, is being evacuated or deleted, or does not exist. Such a
// node gets no new replicas, and its existing replicas are not expected to remain.
func IsNodeVacating(w *model.World, node string) bool {
	n, ok := w.Nodes.Get(node)
	if !ok {
		return true
	}
	return n.Evicted || n.Evacuating || n.Deleting != nil
}

// WillBeDiskful reports whether r will have a disk once all pending operations have completed.
func WillBeDiskful(w *model.World, r *model.Resource) bool {
	gettingDisk := IsAddingDisk(r) && r.Deleting == nil
	return (HasActiveDisk(r) || gettingDisk) && !IsNodeVacating(w, r.Node)
}

// EventualDiskfulCount returns the number of replicas that will have a disk once all pending operations have
// completed. It counts the targets of migrations but neither their sources nor failed disks.
func EventualDiskfulCount(w *model.World, definition string) int {
	rs := Replicas(w, definition)
	n := 0
	for _, r := range rs {
		if WillBeDiskful(w, r) && MigrationTarget(rs, r.Node) == nil && !HasFailedDisk(w, r) {
			n++
		}
	}
	return n
}

// MigrationTarget returns the replica to which the data on a node is being migrated, or nil.
func MigrationTarget(rs []*model.Resource, node string) *model.Resource {
	for _, r := range rs {
		if from := r.Props[KeyMigrateFrom]; from != "" && model.Key(from) == model.Key(node) && r.Deleting == nil {
			return r
		}
	}
	return nil
}

// IsInUse reports whether the device of r is known to be in use. If its satellite is offline, the peers know that.
func IsInUse(w *model.World, r *model.Resource) bool {
	if !w.Online(r.Node) {
		return isSeenAs(w, r, func(role string) bool { return role == drbd.RolePrimary })
	}
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	return ok && st.InUse != nil && *st.InUse
}

// MayBePrimary reports whether a replica whose satellite is offline may be in use: an online peer is
// connected to it and does not see it as Secondary.
func MayBePrimary(w *model.World, r *model.Resource) bool {
	return isSeenAs(w, r, func(role string) bool { return role != drbd.RoleSecondary })
}

// MayBeInUse reports whether r is in use according to its node, or may be according to its peers.
func MayBeInUse(w *model.World, r *model.Resource) bool { return IsInUse(w, r) || MayBePrimary(w, r) }

// isSeenAs reports whether an online peer is connected to r, and sees it in a matching role.
func isSeenAs(w *model.World, r *model.Resource, matches func(role string) bool) bool {
	for _, o := range Replicas(w, r.Definition) {
		st, ok := w.ResourceStatus.Get(o.Definition, o.Node)
		if !ok || st.DRBD == nil || !w.Online(o.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			if model.Key(l.Peer) == model.Key(r.Node) && l.State == drbd.Connected && matches(l.Role) {
				return true
			}
		}
	}
	return false
}

// IsOpen reports whether a replica is in use, or its node has refused to delete it for that reason.
func IsOpen(w *model.World, r *model.Resource) bool {
	st, ok := CurrentStatus(w, r)
	refused := ok && st.Problem != nil && st.Problem.RetCode.Number() == v1.FailInUse.Number()
	return refused || IsInUse(w, r)
}

// IsUpToDate reports whether all disks of r are currently known to be UpToDate, and their storage is not lost.
// Volumes without content do not count.
func IsUpToDate(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	reportIsFinal := ok && w.Online(r.Node) && st.Progress != model.ProgressWorking
	if !reportIsFinal || r.Diskless != model.Diskful || len(r.Volumes) == 0 {
		return false
	}
	return WasUpToDate(w, r)
}

// WasUpToDate is like IsUpToDate, but accepts the last report of a node that is offline or busy.
func WasUpToDate(w *model.World, r *model.Resource) bool {
	st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
	return HoldsData(w, r, st)
}

// HoldsData is WasUpToDate for a caller that has the report, which may be nil.
func HoldsData(w *model.World, r *model.Resource, st *model.ResourceStatus) (hasData bool) {
	for _, v := range r.Volumes {
		if vs, _ := st.Volume(v.Number); vs.DiskState == drbd.DiskUpToDate && vs.StorageFault == "" {
			hasData = true
		} else if HasContent(w, r.Definition, v.Number) {
			return false
		}
	}
	return hasData
}

// OtherUpToDate returns an UpToDate replica with an active disk on a node other than the given node, or nil.
// As long as such a replica exists, the replica on the given node may be removed; see also Doubt.
//
// A peer does not qualify if the node reports being disconnected from it, because the peer may have missed
// writes regardless of its own disk state. The exception is a node whose own disks are Inconsistent: such a
// node has no writes of its own, since DRBD writes to an Inconsistent disk only data that a peer also has.
func OtherUpToDate(w *model.World, definition, node string) *model.Resource {
	inconsistent := isAllInconsistent(w, definition, node)
	own, exists := w.Resources.Get(definition, node)
	for _, r := range Replicas(w, definition) {
		candidate := model.Key(r.Node) != model.Key(node) && HasActiveDisk(r) && IsUpToDate(w, r)
		if candidate && exists && Doubt(w, own, r) != "" {
			continue
		}
		if candidate && (inconsistent || !IsDisconnected(w, definition, node, r.Node)) {
			return r
		}
	}
	return nil
}

// HasDataElsewhere reports whether another replica has all the data of r. A replica without volumes has no
// data.
func HasDataElsewhere(w *model.World, r *model.Resource) bool {
	return len(r.Volumes) == 0 || OtherUpToDate(w, r.Definition, r.Node) != nil
}

// isAllInconsistent reports whether an online node reports all of its disks as Inconsistent.
func isAllInconsistent(w *model.World, definition, node string) bool {
	st, ok := w.ResourceStatus.Get(definition, node)
	reported := ok && len(st.Volumes) > 0 && w.Online(node)
	return reported &&
		!slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
			return v.DiskState != drbd.DiskInconsistent
		})
}

// IsDisconnected reports whether a node is known to be disconnected from a peer. For an offline node the last
// report counts, provided that the node could accept writes without that peer.
func IsDisconnected(w *model.World, definition, node, peer string) bool {
	st, ok := w.ResourceStatus.Get(definition, node)
	if !ok || st.DRBD == nil {
		return false
	}
	if !w.Online(node) || st.PredatesRestart {
		return !reportsConnected(st, peer) && st.DRBD.Role != "" &&
			!slices.ContainsFunc(st.Volumes, isVolumeWithoutQuorum)
	}
	return reportsDisconnected(st, peer)
}

func reportsDisconnected(st *model.ResourceStatus, peer string) bool {
	return slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
		return model.Key(l.Peer) == model.Key(peer) && l.State != drbd.Connected
	})
}

// IsUpWithoutPeer reports whether DRBD is running on an online node and is not known to be connected to the
// peer. The node may not even have the peer in its configuration.
func IsUpWithoutPeer(w *model.World, definition, node, peer string) bool {
	st, isRunning := LiveDRBDStatus(w, definition, node)
	return isRunning && !reportsConnected(st, peer)
}

// LiveDRBDStatus is model.World.LiveStatus for a replica on which DRBD is running.
func LiveDRBDStatus(w *model.World, definition, node string) (*model.ResourceStatus, bool) {
	st, isLive := w.LiveStatus(definition, node)
	return st, isLive && st.DRBD != nil
}

// IsConnected reports whether an online node reports a DRBD connection to the peer.
func IsConnected(w *model.World, definition, node, peer string) bool {
	st, isRunning := LiveDRBDStatus(w, definition, node)
	return isRunning && reportsConnected(st, peer)
}

// reportsConnected reports whether st shows a DRBD connection to the peer.
func reportsConnected(st *model.ResourceStatus, peer string) bool {
	return slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
		return model.Key(l.Peer) == model.Key(peer) && l.State == drbd.Connected
	})
}

// CurrentStatus returns the status of r if it refers to the current instruction. A status for an earlier
// instruction, or for an earlier replica with the same name, says nothing about the current state.
func CurrentStatus(w *model.World, r *model.Resource) (*model.ResourceStatus, bool) {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.Fingerprint != desired.Resource(w, r).Fingerprint {
		return nil, false
	}
	return st, true
}

// FinishedStatus returns the status of r if the node has finished working on the current instruction, whether
// it succeeded or failed.
func FinishedStatus(w *model.World, r *model.Resource) (*model.ResourceStatus, bool) {
	if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); !ok || st.Progress == model.ProgressWorking {
		return nil, false
	}
	return CurrentStatus(w, r)
}

// NodesWithPendingInstruction returns the nodes that have not yet applied their latest instruction. It
// ignores replicas that are being deleted, and offline nodes that no peer is connected to. An offline node
// whose DRBD is still connected is included, because it would reject a change that it does not know about and
// drop the connection.
func NodesWithPendingInstruction(w *model.World, definition, except string) []string {
	var out []string
	for _, r := range Replicas(w, definition) {
		if r.Deleting != nil || model.Key(r.Node) == model.Key(except) {
			continue
		}
		if !w.Online(r.Node) && !isConnectedToAnyPeer(w, r) {
			continue
		}
		if !HasAppliedInstruction(w, r) || !w.Online(r.Node) {
			out = append(out, r.Node)
		}
	}
	return out
}

// IsDeletionBlocked reports whether the deletion of r is waiting until a peer has its data or its vote is no
// longer needed. Unlike membership.IsDeletionDeferred, it also considers whether the satellite reports that
// it has retained the disk.
func IsDeletionBlocked(w *model.World, r *model.Resource) bool {
	if membership.IsDeletionDeferred(r) {
		return true
	}
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	diskRetained := ok && st.DRBD != nil && st.DRBD.DiskKept
	return r.Deleting != nil && diskRetained
}

// HasAppliedInstruction reports whether r has applied its current instruction, except for steps that wait for
// peers. Without that exception, the replica and a peer could wait for each other.
func HasAppliedInstruction(w *model.World, r *model.Resource) bool {
	if _, finished := FinishedStatus(w, r); finished || isRetainingDisk(w, r) {
		return true
	}
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	configApplied := ok && st.DRBD != nil && st.DRBD.ConfigApplied
	return configApplied && st.Fingerprint == desired.Resource(w, r).Fingerprint
}

// isRetainingDisk reports whether r has applied its current instruction except for releasing its disk, which
// waits until its peers have the data.
func isRetainingDisk(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	diskRetained := ok && st.DRBD != nil && st.DRBD.DiskKept
	return diskRetained && st.Fingerprint == desired.Resource(w, r).Fingerprint
}

// RunsWithoutSatellite reports whether the node of r has been found offline, although a peer is connected to it.
func RunsWithoutSatellite(w *model.World, r *model.Resource) bool {
	return !w.Online(r.Node) && !IsNodeUndecided(w, r.Node) && isConnectedToAnyPeer(w, r)
}

// RunsUnobserved reports whether a peer is connected to r, although the present state of r is unknown.
func RunsUnobserved(w *model.World, r *model.Resource) bool {
	_, isLive := w.LiveStatus(r.Definition, r.Node)
	return !isLive && isConnectedToAnyPeer(w, r)
}

// IsConfirmedDisconnected reports whether at least one peer has reported its DRBD state and no peer is
// connected to r. It returns false if no peer can report.
func IsConfirmedDisconnected(w *model.World, r *model.Resource) bool {
	if isConnectedToAnyPeer(w, r) {
		return false
	}
	for _, o := range Replicas(w, r.Definition) {
		if model.Key(o.Node) == model.Key(r.Node) || !w.Online(o.Node) {
			continue
		}
		if st, ok := w.ResourceStatus.Get(o.Definition, o.Node); ok && st.DRBD != nil {
			return true
		}
	}
	return false
}

// isConnectedToAnyPeer reports whether any online peer reports a DRBD connection to r.
func isConnectedToAnyPeer(w *model.World, r *model.Resource) bool {
	return slices.ContainsFunc(Replicas(w, r.Definition), func(o *model.Resource) bool {
		return IsConnected(w, o.Definition, o.Node, r.Node)
	})
}

// WithProp returns a copy of props with key set to value, or with key removed if value is empty.
func WithProp(props map[string]string, key, value string) map[string]string {
	out := make(map[string]string, len(props)+1)
	maps.Copy(out, props)
	if value == "" {
		delete(out, key)
	} else {
		out[key] = value
	}
	return out
}

// SetProp sets a property of a replica, or removes the property if value is empty.
func SetProp(tx *model.Tx, r *model.Resource, key, value string) *model.Resource {
	if r.Props[key] == value {
		return r
	}
	next := *r
	next.Props = WithProp(r.Props, key, value)
	tx.PutResource(&next)
	return &next
}

// Delete marks a replica for deletion.
func Delete(tx *model.Tx, r *model.Resource) {
	if r.Deleting != nil {
		return
	}
	next := *r
	now := tx.Now
	next.Deleting = &now
	tx.PutResource(&next)
}

// cloneWithVolumes returns a copy of r whose volumes may be modified.
func cloneWithVolumes(r *model.Resource) *model.Resource {
	next := *r
	next.Volumes = slices.Clone(r.Volumes)
	return &next
}
