// Package snapshotting holds the snapshot logic that the API handlers, the rules and 'explain' share: where
// snapshots can be taken, how they are requested and deleted, and how far they have progressed. A part of a
// snapshot is what one node holds of it (model.SnapshotNode).
//
// Invariants: a snapshot is requested by storing it. It counts as taken only after the satellite has reported
// a snapshot with that exact UUID. Its record is removed once no part of it is left.
package snapshotting

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// KeySequence is the property that orders the snapshots of a definition.
const KeySequence = "SequenceNumber"

// UnsupportedReason returns why a replica cannot be snapshotted, or "" if no obstacle is known.
// A temporary snapshot exists only while a clone is being created.
func UnsupportedReason(w *model.World, r *model.Resource, temporary bool) string {
	if r.Diskless != model.Diskful {
		return "it has no disk there"
	}
	for _, l := range r.Stack {
		if l == v1.LayerTypeNvme {
			return "its storage is accessed over NVMe"
		}
		if _, known := capability.LayerOf(l); !known {
			return fmt.Sprintf("the layer %s may keep data outside the backing storage", l)
		}
	}
	if reason := replica.CacheObstacle(w, r); reason != "" {
		return reason
	}
	if len(r.Volumes) == 0 {
		return "it has no volumes"
	}
	for _, v := range r.Volumes {
		pools := []string{v.Pool}
		for _, p := range replica.SnapshotParts(v) {
			pools = append(pools, p.Pool)
		}
		for _, p := range pools {
			if reason := poolUnsupportedReason(w, r.Node, p, temporary); reason != "" {
				return reason
			}
		}
	}
	return ""
}

func poolUnsupportedReason(w *model.World, node, pool string, temporary bool) string {
	p, ok := w.Pools.Get(node, pool)
	if !ok {
		return fmt.Sprintf("storage pool '%s' is unknown", pool)
	}
	kind := capability.Of(p.Kind)
	if temporary && kind.Has(capability.TemporarySnapshots) {
		return ""
	}
	if !kind.Has(capability.Snapshots) {
		return fmt.Sprintf("storage pool '%s' is of kind %s, which does not support snapshots", p.Name, p.Kind)
	}
	return ""
}

// FullCopyReason returns why a snapshot of a replica is a full copy of its data, or "" if it is not. Such a
// snapshot is slow and is consistent only if there are no concurrent writes.
func FullCopyReason(w *model.World, r *model.Resource) string {
	for _, v := range r.Volumes {
		if st, ok := w.PoolStatus.Get(r.Node, v.Pool); ok && st.FullCopyReason != "" {
			return fmt.Sprintf("storage pool '%s' on node '%s': %s", v.Pool, r.Node, st.FullCopyReason)
		}
	}
	return ""
}

// FreeName returns an unused snapshot name for a definition: the requested name, followed by a number if
// necessary. A name that is too long is truncated.
func FreeName(w *model.World, definition, requested string) string {
	free := requested[:min(len(requested), name.MaxSnapshotLength)]
	for i := 2; ; i++ {
		if _, taken := w.Snapshots.Get(definition, free); !taken {
			return free
		}
		number := "-" + strconv.Itoa(i)
		free = requested[:min(len(requested), name.MaxSnapshotLength-len(number))] + number
	}
}

// Timestamp formats a time for use in a snapshot name, in UTC.
func Timestamp(at time.Time) string { return at.UTC().Format("20060102-150405") }

// Request requests a snapshot of the given replicas of a definition. The name must be unused, and the
// replicas must support snapshots.
func Request(tx *model.Tx, d *model.Definition, name string, replicas []*model.Resource) *model.SnapshotDefinition {
	s := &model.SnapshotDefinition{Definition: d.Name, Name: name, UUID: tx.NewUUID(),
		Props: map[string]string{KeySequence: strconv.Itoa(nextSequence(tx.World, d.Name))}}
	for _, vd := range d.Volumes {
		if replica.HasContent(tx.World, d.Name, vd.Number) {
			s.Volumes = append(s.Volumes, model.SnapshotVolume{
				Number:         vd.Number,
				UUID:           tx.NewUUID(),
				SizeKiB:        vd.SizeKiB,
				MinSizeKiB:     vd.MinSizeKiB,
				Gross:          vd.Gross,
				Encrypted:      vd.Encrypted,
				Resizing:       vd.Resize != nil,
				Props:          vd.Props,
				BitmapBlockKiB: vd.BitmapBlockKiB,
			})
		}
	}
	for _, r := range replicas {
		n := model.SnapshotNode{Node: r.Node, UUID: tx.NewUUID(), Stack: replica.WithoutCaches(r.Stack),
			Suspicion: tx.Suspicion(d, r.Node)}
		if len(n.Stack) < len(r.Stack) {
			n.CachedStack = r.Stack
		}
		if d.Props[prop.KeySuspectData] != "" {
			n.Suspicion = model.SuspicionInherited
		}
		if r.DRBD != nil {
			n.PeerSlots = r.DRBD.PeerSlots
		}
		for _, v := range r.Volumes {
			if vd, ok := d.Volume(v.Number); ok && replica.HasContent(tx.World, d.Name, v.Number) {
				usableKiB, headerKiB := sizes(tx.World, r, vd)
				n.Devices = append(n.Devices, model.SnapshotDevice{
					Number:    v.Number,
					UUID:      tx.NewUUID(),
					Source:    v.UUID,
					Pool:      v.Pool,
					UsableKiB: usableKiB,
					HeaderKiB: headerKiB,
					Parts:     replica.SnapshotParts(v),
					Key:       v.Key,
					FormerKey: v.FormerKey,
				})
			}
		}
		s.Nodes = append(s.Nodes, n)
	}
	tx.PutSnapshot(s)
	return s
}

// sizes returns the reported sizes of a volume's top device and of its LUKS header. Both are 0 if they are
// unknown or may be changing.
func sizes(w *model.World, r *model.Resource, vd model.VolumeDefinition) (usableKiB, headerKiB int64) {
	st, ok := replica.FinishedStatus(w, r)
	vs, _ := st.Volume(vd.Number)
	if !ok || vd.Resize != nil || vs.DevicePath == "" {
		return 0, 0
	}
	if !model.HasLayer(r.Stack, v1.LayerTypeLuks) {
		return vs.UsableKiB, 0
	}
	// This overestimates the header if the encrypted device does not fill its storage, which is harmless.
	return vs.UsableKiB, replica.LayerKiB(vs, v1.LayerTypeStorage) - replica.LayerKiB(vs, v1.LayerTypeLuks)
}

// AddIncoming stores a snapshot whose content is received from elsewhere.
func AddIncoming(tx *model.Tx, s *model.SnapshotDefinition) {
	s.Props = map[string]string{KeySequence: strconv.Itoa(nextSequence(tx.World, s.Definition))}
	tx.PutSnapshot(s)
}

// Sequence returns the number that orders the snapshots of a resource by age, or 0 if a snapshot has none.
func Sequence(s *model.SnapshotDefinition) int {
	n, _ := strconv.Atoi(s.Props[KeySequence])
	return n
}

// nextSequence returns the next sequence number for a definition's snapshots.
func nextSequence(w *model.World, definition string) int {
	last := 0
	for s := range w.Snapshots.Under(definition) {
		last = max(last, Sequence(s))
	}
	return last + 1
}

// Delete requests that the given nodes destroy their parts of a snapshot. Even a part that no satellite can
// have received yet remains as a tombstone, because only its satellite can confirm that it does not exist.
func Delete(tx *model.Tx, s *model.SnapshotDefinition, nodes ...string) {
	next := *s
	next.Nodes = slices.Clone(s.Nodes)
	now := tx.Now
	anyLeft := false
	for i, n := range next.Nodes {
		if n.Deleting == nil && slices.ContainsFunc(nodes, func(name string) bool {
			return model.Key(name) == model.Key(n.Node)
		}) {
			next.Nodes[i].Deleting = &now
		}
		anyLeft = anyLeft || next.Nodes[i].Deleting == nil
	}
	if !anyLeft && next.Deleting == nil {
		next.Deleting = &now
	}
	tx.PutSnapshot(&next)
}

// recordReports records the parts of a snapshot that were reported as taken, and drops the parts that were
// reported as deleted.
func recordReports(tx *model.Tx, s *model.SnapshotDefinition) {
	next := *s
	next.Nodes = nil
	changed := false
	for _, n := range s.Nodes {
		st, _ := tx.SnapshotStatus.Get(s.Definition, n.Node)
		rep, reported := st.Snapshot(n.UUID)
		taken := reported && n.Deleting == nil && rep.Created
		switch {
		case reported && n.Deleting != nil && rep.Deleted:
			changed = true
			continue
		case taken && n.Created == nil && s.Group == "":
			now := tx.Now
			n.Created, n.TakeOver, changed = &now, false, true
		case taken && n.TakeOver:
			n.TakeOver, changed = false, true
		}
		next.Nodes = append(next.Nodes, n)
	}
	if changed {
		storeOrRemove(tx, &next)
	}
}

// ForgetNode drops the parts of all snapshots on a permanently lost node.
func ForgetNode(tx *model.Tx, node string) {
	for _, s := range slices.Collect(tx.Snapshots.All) {
		if _, has := s.OnNode(node); !has {
			continue
		}
		next := *s
		next.Nodes = slices.DeleteFunc(slices.Clone(s.Nodes), func(n model.SnapshotNode) bool {
			return model.Key(n.Node) == model.Key(node)
		})
		storeOrRemove(tx, &next)
	}
}

// storeOrRemove stores a snapshot that may have lost parts, or removes it if no part is left.
func storeOrRemove(tx *model.Tx, s *model.SnapshotDefinition) {
	old, _ := tx.Snapshots.Get(s.Definition, s.Name)
	if len(s.Nodes) == 0 {
		tx.DeleteSnapshot(s.Definition, s.Name)
	} else {
		tx.PutSnapshot(s)
	}
	for _, n := range old.Nodes {
		if _, still := s.OnNode(n.Node); !still && len(OnNode(tx.World, n.Node, s.Definition)) == 0 {
			tx.DropSnapshotStatus(s.Definition, n.Node)
		}
	}
}

// OnNode returns the snapshots of which a node holds a part, optionally restricted to one definition.
func OnNode(w *model.World, node string, definition ...string) []*model.SnapshotDefinition {
	walk := w.Snapshots.All
	if len(definition) > 0 {
		walk = w.Snapshots.Under(definition[0])
	}
	var out []*model.SnapshotDefinition
	for s := range walk {
		if _, has := s.OnNode(node); has {
			out = append(out, s)
		}
	}
	return out
}

// LiveOnNode returns the users' snapshots that a node holds and is not deleting.
func LiveOnNode(w *model.World, node string) []*model.SnapshotDefinition {
	return slices.DeleteFunc(OnNode(w, node), func(s *model.SnapshotDefinition) bool {
		n, _ := s.OnNode(node)
		return n.Deleting != nil || s.ForScrub
	})
}

// isDeleteStrategyDelete reports whether the definition's ZFS delete strategy is Delete, in which case
// volumes with snapshots cannot be removed.
func isDeleteStrategyDelete(w *model.World, definition string) bool {
	d, ok := w.Definitions.Get(definition)
	if !ok {
		return false
	}
	strategy, _ := w.Prop(d, KeyDeleteStrategy)
	return strings.EqualFold(strategy, "Delete")
}

// CountInPool returns the number of snapshots that have devices in a pool.
func CountInPool(w *model.World, node, pool string) int {
	n := 0
	for _, s := range OnNode(w, node) {
		part, _ := s.OnNode(node)
		if slices.ContainsFunc(part.Devices, func(d model.SnapshotDevice) bool {
			return model.Key(d.Pool) == model.Key(pool) ||
				slices.ContainsFunc(d.Parts, func(p model.VolumePart) bool {
					return model.Key(p.Pool) == model.Key(pool)
				})
		}) {
			n++
		}
	}
	return n
}

// KeyDeleteStrategy is the property that determines whether a deleted ZFS volume that has snapshots may be
// renamed and kept instead of being destroyed.
const KeyDeleteStrategy = "StorDriver/Zfs/DeleteStrategy"

// SnapshotBlockingDeletion returns a snapshot that prevents the removal of a replica's volumes, or nil. ZFS
// snapshots depend on their volume, so a deleted volume is renamed and kept for them, unless the user has
// disabled that.
func SnapshotBlockingDeletion(w *model.World, r *model.Resource) *model.SnapshotDefinition {
	if !isDeleteStrategyDelete(w, r.Definition) {
		return nil
	}
	for _, s := range OnNode(w, r.Node, r.Definition) {
		part, _ := s.OnNode(r.Node)
		for _, d := range part.Devices {
			p, ok := w.Pools.Get(r.Node, d.Pool)
			v, hasVolume := r.Volume(d.Number)
			isSource := hasVolume && v.UUID == d.Source && !s.ForScrub
			if ok && isSource && capability.Of(p.Kind).Has(capability.SnapshotsBlockDeletion) {
				return s
			}
		}
	}
	return nil
}
