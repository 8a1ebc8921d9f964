package backup

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A shipment between clusters is incremental if both have a common snapshot, whichever of them has sent it. The sender
// only proposes a base, by its model.SnapshotNode.ContentID. The receiver decides whether it has that content.

// maxRefusedBases limits the proposals, each of which costs a request to the other cluster.
const maxRefusedBases = 3

// maxCloneChainLength limits the length of a chain of received ZFS snapshots. Each is a clone that holds the
// space of all earlier snapshots in the chain, even after they were deleted.
const maxCloneChainLength = 48

// proposedBase returns the newest snapshot that the other cluster may also have, and its part from which s can be sent
// incrementally. If node is not empty, the part is on that node. The snapshot is nil if there is none.
func proposedBase(
	w *model.World, t *model.Transfer, s *model.SnapshotDefinition, node string,
) (*model.SnapshotDefinition, model.SnapshotNode) {
	last := LastSuccessful(w, t.Definition, t.Remote)
	runsLinstor := last != nil && last.To != nil && last.To.Linstor != nil
	if !t.Incremental || runsLinstor {
		return nil, model.SnapshotNode{}
	}
	older := slices.DeleteFunc(slices.Collect(w.Snapshots.Under(t.Definition)), func(o *model.SnapshotDefinition) bool {
		return o.UUID == s.UUID || snapshotting.Sequence(o) > snapshotting.Sequence(s)
	})
	slices.SortFunc(older, func(a, b *model.SnapshotDefinition) int {
		return cmp.Compare(snapshotting.Sequence(b), snapshotting.Sequence(a))
	})
	for _, old := range older {
		for _, part := range old.Nodes {
			isOnNode := node == "" || model.Key(node) == model.Key(part.Node)
			isRefused := slices.Contains(t.To.RefusedBases, part.ContentID())
			if isOnNode && !isRefused && wasExchanged(w, t.Remote, old, part) && canBeBase(w, old, s, part.Node) {
				return old, part
			}
		}
	}
	return nil, model.SnapshotNode{}
}

// wasExchanged reports whether a part was sent to a remote, or may have come from it.
func wasExchanged(w *model.World, remoteName string, s *model.SnapshotDefinition, part model.SnapshotNode) bool {
	prefix := backingup.SourcePropPrefix(remoteName)
	if s.Props[prefix+"ShippingStatus"] == "Success" && s.Props[prefix+"SrcNode"] == part.Node {
		return true
	}
	rem, err := remote.Find(w, remoteName, model.RemoteLinstor)
	return part.CopyOf != "" && err == nil && !remote.IsLocal(w, rem)
}

// FitsBase reports whether the offered devices are as large as those of the transfer's base in the other cluster. A
// volume that was restored from a received snapshot may be larger, because its pool rounds sizes differently.
func FitsBase(w *model.World, t *model.Transfer, rep link.ShipReport) bool {
	old, ok := w.Snapshots.Get(t.Definition, t.BaseSnapshot)
	if !ok {
		return t.BaseSnapshot == ""
	}
	part, _ := old.OnNode(t.Node)
	return !slices.ContainsFunc(part.Devices, func(d model.SnapshotDevice) bool {
		return d.Backup != nil && slices.ContainsFunc(rep.Volumes, func(v link.ShipVolumeReport) bool {
			return v.Number == d.Number && v.Suffix == "" && v.SizeKiB != d.Backup.StorageKiB
		})
	})
}

func noBaseError(cause string, args ...any) error {
	return apierror.New(v1.FailNotFoundSnapshot, "Cannot receive an incremental snapshot.").Because(cause, args...).
		Fix("Send a full snapshot with 'backup ship --full'.")
}

// acceptBase makes t an incremental transfer, and directs it to the node and the storage pools of its base.
func acceptBase(
	w *model.World, t *model.Transfer, contentID string, b *backupmanifest.Backup, want *v1.BackupRestore,
) error {
	s, part := findContent(w, t, contentID, want)
	if s == nil {
		return noBaseError("no suitable online node has the base snapshot")
	}
	if last := lastReceived(w, want.TargetRscName, t.Remote); last != nil {
		t.Increments = last.Increments
	}
	pools := map[string]string{}
	for _, nr := range b.VolumeNumbers() {
		i := slices.IndexFunc(part.Devices, func(d model.SnapshotDevice) bool { return d.Number == nr })
		storage, described := b.Manifest.StorageVolume(nr)
		if i < 0 || !described || storage.Pool == nil {
			return noBaseError("snapshot '%s' has no volume %d", s.Name, nr)
		}
		name := part.Devices[i].Pool
		if len(want.StorPoolMap) > 0 && model.Key(renamedPool(storage.Pool.Name, want.StorPoolMap)) != model.Key(name) {
			return noBaseError("snapshot '%s' is not in the requested storage pool", s.Name)
		}
		if other, seen := pools[storage.Pool.Name]; seen && other != name {
			return noBaseError("the volumes of snapshot '%s' are distributed over other storage pools", s.Name)
		}
		p, known := w.Pools.Get(part.Node, name)
		if !known || (capability.Of(p.Kind).Has(capability.SnapshotsBlockDeletion) &&
			t.Increments >= maxCloneChainLength) {
			return noBaseError("storage pool '%s' has reached the limit of consecutive incremental snapshots", name)
		}
		pools[storage.Pool.Name] = name
	}
	want.NodeName, want.StorPoolMap = part.Node, pools
	t.BaseSnapshot = s.Name
	t.Increments++
	return nil
}

// findContent returns a snapshot of the target resource with the given content, on a node that suits the request.
func findContent(
	w *model.World, t *model.Transfer, contentID string, want *v1.BackupRestore,
) (*model.SnapshotDefinition, model.SnapshotNode) {
	for s := range w.Snapshots.Under(want.TargetRscName) {
		for _, part := range s.Nodes {
			// Within one cluster, the original is the sender's own base.
			isSenders := part.CopyOf == "" && t.From.Cluster == w.Props()["Cluster/LocalID"]
			hasContent := part.ContentID() == contentID && isIntact(w, s, part)
			if hasContent && !isSenders && suitsRequest(w, part.Node, want) {
				return s, part
			}
		}
	}
	return nil, model.SnapshotNode{}
}

func suitsRequest(w *model.World, node string, want *v1.BackupRestore) bool {
	if !w.Online(node) || (want.NodeName != "" && model.Key(want.NodeName) != model.Key(node)) {
		return false
	}
	isReplacement := want.ForceRestore && !want.DownloadOnly && hasReplicas(w, want.TargetRscName)
	r, hasReplica := w.Resources.Get(want.TargetRscName, node)
	return !isReplacement || (hasReplica && r.Diskless == model.Diskful && r.Deleting == nil)
}

// lastReceived returns the last successful transfer from a remote into a resource, or nil.
func lastReceived(w *model.World, definition, rem string) *model.Transfer {
	for _, t := range transfersOf(w, definition, rem, model.TransferRestore) {
		if t.Phase == model.TransferDone && t.Problem == "" {
			return t
		}
	}
	return nil
}

// keepAsBase keeps the snapshot from which a shipped resource was restored, in place of the one of the previous
// shipment from the same resource.
func keepAsBase(tx *model.Tx, s *model.SnapshotDefinition) {
	next := *s
	next.KeptAsBase = true
	tx.PutSnapshot(&next)
	deleteSnapshots(tx, slices.DeleteFunc(slices.Collect(tx.Snapshots.Under(s.Definition)),
		func(o *model.SnapshotDefinition) bool {
			return !o.KeptAsBase || o.UUID == s.UUID || o.Deleting != nil || sourceOf(o) != sourceOf(s)
		}))
}
