package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A backup that reads its entire snapshot records a digest and a block sum. An incremental records only a sum, which
// it derives from that of its base and from the changes that the pool reports. A change that the pool omits is missing
// from both the data and the sum, so a restore test obtains the digest from the original snapshot.

// setBaseSums lets an incremental upload derive its sums. Without them, it reads the entire snapshot.
func setBaseSums(w *model.World, t *model.Transfer, c *backupmanifest.Catalog, volumes []link.ShipVolume) {
	old, ok := w.Snapshots.Get(t.Definition, t.BaseSnapshot)
	if !ok || c == nil {
		return
	}
	if base, ok := c.Find(t.BaseBackup); ok && base.Manifest.SnapshotUUID == old.UUID {
		for i := range volumes {
			recorded, nr := base.Manifest.Extended(), volumeKey(volumes[i].Number)
			volumes[i].BaseSum, volumes[i].BaseUsed = recorded.Sums[nr], recorded.Used[nr]
		}
	}
}

// originalOn returns the UUID of the snapshot that a restore test on a node must read because the backup has derived
// sums, or "". Only the node that made the backup qualifies: replicas differ in their LUKS keys and DRBD metadata.
func originalOn(w *model.World, b *backupmanifest.Backup, node string) string {
	m := b.Manifest
	s := snapshotByUUID(w, b.Resource, m.SnapshotUUID)
	isDerived := len(m.Extended().Digests) < len(m.Extended().Sums)
	if !isDerived || s == nil || s.Deleting != nil || model.Key(node) != model.Key(m.Node) {
		return ""
	}
	n, onNode := s.OnNode(node)
	isReplaced := func(d model.SnapshotDevice) bool { return d.Source != m.Extended().Sources[volumeKey(d.Number)] }
	if !onNode || !isAvailable(n) || w.SnapshotLost(s, n) || slices.ContainsFunc(n.Devices, isReplaced) {
		return ""
	}
	return s.UUID
}

func snapshotByUUID(w *model.World, definition, uuid string) *model.SnapshotDefinition {
	for s := range w.Snapshots.Under(definition) {
		if s.UUID == uuid {
			return s
		}
	}
	return nil
}

// setOriginals names the devices that a restore test reads for the volumes without a digest.
func setOriginals(w *model.World, t *model.Transfer, volumes []link.ShipVolume) {
	s := snapshotByUUID(w, t.Definition, t.OriginalUUID)
	if s == nil {
		return
	}
	n, _ := s.OnNode(t.Node)
	for _, d := range n.Devices {
		for i, v := range volumes {
			if v.Number == d.Number && v.Digest == "" {
				volumes[i].Original = &link.ShipOriginal{Snapshot: s.Name, UUID: d.UUID, Pool: d.Pool}
			}
		}
	}
}

// WarnIfUnchecked adds a warning to the operation of a successful download that has checked less than it should.
func WarnIfUnchecked(tx *model.Tx, t *model.Transfer, job link.ShipJob, rep link.ShipReport) {
	var isIgnored, isOriginalMissing bool
	for _, r := range rep.Volumes {
		isDerived := func(v link.ShipVolume) bool { return v.Number == r.Number && v.Sum != "" && v.Digest == "" }
		if job.Digest && slices.ContainsFunc(job.Volumes, isDerived) {
			isIgnored = isIgnored || r.Sum == ""
			isOriginalMissing = t.Kind == model.TransferRestoreTest && t.OriginalUUID == ""
		}
	}
	rc := v1.ApiCallRc{RetCode: v1.MaskWarn}
	switch {
	case isIgnored:
		rc.Message = "The restored content of backup '" + t.Backup + "' was not checked."
		rc.Cause = "the satellite on node '" + t.Node + "' is too old for the checksums of this backup"
		rc.Correction = "Update the satellite, and run 'backup verify --restore'."
	case isOriginalMissing:
		rc.Message = "Backup '" + t.Backup + "' matches its checksums, but was not compared with its snapshot."
		rc.Cause = "it is incremental, and node '" + t.Node + "' does not have the snapshot from which it was made"
		rc.Correction = "Test the newest backup on the node that made it, or create a backup with --full."
	default:
		return
	}
	operation.Update(tx, t.Operation, func(op *model.Operation) {
		if !slices.ContainsFunc(op.Warnings, func(o v1.ApiCallRc) bool { return o.Message == rc.Message }) {
			op.Warnings = append(slices.Clip(op.Warnings), rc)
		}
	})
}
