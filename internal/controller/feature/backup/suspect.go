package backup

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// suspectedDamage describes a backup of a chain that was read from a replica with possibly wrong data, or returns nil.
func suspectedDamage(w *model.World, r *model.Remote, chain []*backupmanifest.Backup) *model.Damage {
	for _, b := range chain {
		m := b.Manifest
		periods := r.Suspects
		if d, ok := w.Definitions.Get(m.Resource); ok && d.Scrubs != nil {
			periods = slices.Concat(periods, d.Scrubs.Suspects) // the remote may be newer than the scrub
		}
		isInPeriod := slices.ContainsFunc(periods, func(p model.SuspectPeriod) bool {
			isOurs := isOfCluster(w, b) || isOfCurrentResource(w, b)
			isSource := isOurs && m.Node == p.Node
			if p.Node == "" {
				isSource = m.Extended().ResourceUUID == p.ResourceUUID && !slices.Contains(p.Compared, m.Node)
			}
			overlaps := m.Finished >= p.From.UnixMilli() && m.Started <= p.Until.UnixMilli()
			return m.Resource == p.Resource && isSource && overlaps
		})
		if isInPeriod || m.Extended().Suspect {
			return &model.Damage{Backup: b.ID(), Resource: b.Resource, Kind: model.DamageSuspected,
				Reason: "it was read on node '" + m.Node + "', whose replica may have had wrong data"}
		}
	}
	return nil
}

// warnIfSuspect adds a warning to the operation of a backup that has to read a suspect snapshot.
func warnIfSuspect(tx *model.Tx, t *model.Transfer) {
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || t.Kind != model.TransferBackup {
		return
	}
	if part, _ := s.OnNode(t.Node); part.Suspicion != "" {
		operation.Update(tx, t.Operation, func(op *model.Operation) {
			op.Warnings = append(slices.Clip(op.Warnings), snapshotting.SuspectWarning(s, t.Node))
		})
	}
}

// warnIfAllSuspect warns the requester of a backup if no node has an intact part of its snapshot.
func warnIfAllSuspect(tx *model.Tx, s *model.SnapshotDefinition) {
	if !slices.ContainsFunc(s.Nodes, func(part model.SnapshotNode) bool { return part.Suspicion == "" }) {
		rc := snapshotting.SuspectWarning(s, s.Nodes[0].Node)
		rc.Cause = "it is suspect on all nodes; see the alerts of the resource in 'status'"
		tx.Note(rc)
	}
}

// warnAboutDamage warns the requester of a restore or a verification if the backup is suspect or was found damaged.
func warnAboutDamage(tx *model.Tx, remote string, b *backupmanifest.Backup, damage *model.Damage) {
	if damage != nil {
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "Backup '" + b.ID() + "' may contain damaged blocks.",
			Cause:      damage.Reason,
			Correction: "Check the restored data, or choose one that 'backup list " + remote + "' shows as Success."})
	}
}

// markDownloadSuspect passes a suspicion that the manifest does not record on to the snapshot of a restore.
func markDownloadSuspect(tx *model.Tx, t *model.Transfer) {
	if s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot); ok {
		next := *s
		next.Nodes = slices.Clone(s.Nodes)
		next.Nodes[0].Suspicion = model.SuspicionUnverified
		tx.PutSnapshot(&next)
	}
}
