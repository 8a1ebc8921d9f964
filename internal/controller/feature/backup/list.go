package backup

import (
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// list returns the backups on a remote, the backups in progress, and the last failure of each resource.
func list(w *model.World, r *route.Request) (v1.BackupList, error) {
	names, snaps := route.NameFilter(r, "rsc_name"), route.NameFilter(r, "snap_name")
	out := v1.BackupList{Linstor: map[string]v1.Backup{}, Other: &v1.BackupOther{}}
	kept := keptReleased(w, r.Param("remote"), r.Catalog)
	for i := range r.Catalog.Backups {
		b := &r.Catalog.Backups[i]
		if names.Has(b.Resource) && snaps.Has(b.SnapshotName()) {
			row := renderBackup(r.Catalog, b, damageOf(w, r.Param("remote"), r.Catalog, b))
			row.Verification = lastVerification(w, r.Param("remote"), b)
			row.Released, row.KeptFor = b.Released, kept[b]
			out.Linstor[b.ID()] = row
		}
	}
	for id, reason := range r.Catalog.Unreadable {
		if n := nameOf(id); names.Has(n.Resource) && snaps.Has(n.SnapshotName()) {
			out.Linstor[id] = v1.Backup{ID: id, OriginRsc: n.Resource, OriginSnap: n.SnapshotName(),
				FailMessages: reason, Vlms: []v1.BackupVolumes{}}
		}
	}
	setAges(w, r, out.Linstor)
	uploading := map[string]bool{}
	for t := range w.Transfers.All {
		if model.Key(t.Remote) != model.Key(r.Param("remote")) {
			continue
		}
		if t.Kind != model.TransferBackup {
			if b, ok := out.Linstor[t.Backup]; ok && t.From == nil {
				out.Linstor[t.Backup] = withReadStatus(b, t, r.Catalog)
			}
			continue
		}
		for _, o := range t.Objects {
			uploading[o] = t.Active()
		}
		_, inCatalog := r.Catalog.Find(t.Backup)
		relevant := t.Active() || t.Problem != "" || t.To != nil
		matches := names.Has(t.Definition) && snaps.Has(t.Snapshot)
		isRepeated := out.Linstor[t.Backup].Shipping // a retry within a second has the ID of the failure
		if !inCatalog && relevant && matches && !isRepeated {
			out.Linstor[t.Backup] = renderTransfer(t, r.Catalog)
		}
	}
	for _, o := range r.Catalog.OtherKeys {
		if !uploading[o] {
			out.Other.Files = append(out.Other.Files, o)
		}
	}
	return out, nil
}

// withReadStatus adds the status of a transfer that reads a backup: its progress, or the reason why a restore
// failed.
func withReadStatus(b v1.Backup, t *model.Transfer, c *backupmanifest.Catalog) v1.Backup {
	switch {
	case t.Phase == model.TransferRunning:
		b.Progress = progressOf(t, c)
	case t.Kind == model.TransferRestore && t.Problem != "" && !t.Aborted:
		b.FailedRestores = append(b.FailedRestores, "into '"+t.Definition+"': "+t.Problem)
	}
	return b
}

func renderBackup(c *backupmanifest.Catalog, b *backupmanifest.Backup, damage *model.Damage) v1.Backup {
	out := v1.Backup{
		ID:                b.ID(),
		StartTime:         formatMillis(b.Manifest.Started),
		StartTimestamp:    b.Manifest.Started,
		FinishedTime:      formatMillis(b.Manifest.Finished),
		FinishedTimestamp: b.Manifest.Finished,
		OriginRsc:         b.Manifest.Resource,
		OriginSnap:        b.SnapshotName(),
		OriginNode:        b.Manifest.Node,
		BasedOnID:         b.Manifest.BasedOn,
		S3:                &v1.BackupS3{MetaName: b.ManifestKey()},
		Vlms:              []v1.BackupVolumes{},
	}
	for _, nr := range b.VolumeNumbers() {
		for _, d := range b.Manifest.Volumes[strconv.Itoa(nr)] {
			out.Vlms = append(out.Vlms, v1.BackupVolumes{
				VlmNr:             int64(nr),
				FinishedTime:      formatMillis(d.Finished),
				FinishedTimestamp: d.Finished,
				S3:                &v1.BackupVolumesS3{Key: d.Name},
			})
		}
	}
	out.Consistency, out.KeyID = b.Manifest.Extended().Consistency, b.Manifest.KeyID
	out.LockedUntil = max(b.Manifest.Extended().LockedUntil.UnixMilli(), 0)
	out.OriginUUID, out.OriginGroup = b.Manifest.Extended().ResourceUUID, b.Manifest.Extended().Placement.Group
	out.OriginClaim = v1.ClaimOf(b.Manifest.Definition.Props)
	out.Unreplicated = unreplicatedNodeKey(b) != ""
	out.FailMessages = c.RestoreProblem(b)
	out.Restorable = out.FailMessages == ""
	if out.Restorable && damage != nil {
		out.FailMessages = "backup '" + damage.Backup + "' is damaged: " + damage.Reason
		if damage.Kind == model.DamageSuspected {
			out.Suspect, out.FailMessages = true, damage.Reason
		}
		out.Restorable = damage.Kind == model.DamageFileSystem || out.Suspect
	}
	out.Success = out.FailMessages == ""
	return out
}

// lastVerification returns the most recent known verification of a backup, or nil.
func lastVerification(w *model.World, rem string, b *backupmanifest.Backup) *v1.BackupVerification {
	var out *v1.BackupVerification
	for t := range w.Transfers.Under(b.Resource) {
		finished := t.Ended != nil && !t.Aborted
		sameBackup := t.Backup == b.ID() && model.Key(t.Remote) == model.Key(rem)
		if !isVerification(t) || !finished || !sameBackup {
			continue
		}
		if out == nil || t.Ended.UnixMilli() > out.Timestamp {
			out = &v1.BackupVerification{
				Timestamp:      t.Ended.UnixMilli(),
				DurationMS:     t.Ended.Sub(t.Requested).Milliseconds(),
				SizeKiB:        bytesToKiB(t.Bytes),
				Restored:       t.Kind == model.TransferRestoreTest,
				ContentMatches: t.ContentMatches,
				FileSystem:     t.FileSystem,
				Problem:        t.Problem,
			}
		}
	}
	return out
}

func renderTransfer(t *model.Transfer, c *backupmanifest.Catalog) v1.Backup {
	out := v1.Backup{
		ID:             t.Backup,
		StartTime:      formatTime(t.Requested),
		StartTimestamp: t.Requested.UnixMilli(),
		OriginRsc:      t.Definition,
		OriginSnap:     t.Snapshot,
		OriginNode:     t.Node,
		Vlms:           []v1.BackupVolumes{},
		Shipping:       t.Active() && t.Phase != model.TransferCleaning,
		FailMessages:   t.Problem,
		BasedOnID:      t.BaseBackup,
	}
	if t.Phase == model.TransferDone && t.Problem == "" {
		out.Success, out.Restorable = true, true
		out.FinishedTime, out.FinishedTimestamp = formatTime(*t.Ended), t.Ended.UnixMilli()
	}
	out.Progress = progressOf(t, c)
	return out
}

func progressOf(t *model.Transfer, c *backupmanifest.Catalog) *v1.BackupProgress {
	p, ok := c.Progress[t.ID]
	if !ok || t.Phase != model.TransferRunning {
		return nil
	}
	p.Kind = string(t.Kind)
	if t.Kind == model.TransferRestoreTest {
		p.Kind = "restore-test"
	}
	return &p
}

// setAges sets the age of one backup per resource or unreplicated disk: the newest valid backup that this
// cluster created.
func setAges(w *model.World, r *route.Request, rows map[string]v1.Backup) {
	seen := map[string]bool{}
	for _, b := range slices.Backward(r.Catalog.Backups) {
		row, ok := rows[b.ID()]
		failedVerification := row.Verification != nil && row.Verification.Problem != ""
		bad := ok && (!row.Success || failedVerification)
		source := model.Key(b.Resource, unreplicatedNodeKey(&b))
		_, isNameInUse := w.Definitions.Get(b.Resource)
		isOwn := isOfCurrentResource(w, &b) || (!isNameInUse && isOfCluster(w, &b))
		if bad || seen[source] || !isOwn {
			continue
		}
		seen[source] = true
		if ok {
			row.AgeMS = r.Now.UnixMilli() - b.Manifest.DataTime()
			rows[b.ID()] = row
		}
	}
}

func formatMillis(at int64) string {
	if at == 0 {
		return ""
	}
	return formatTime(time.UnixMilli(at))
}

// listQueue lists the backups that are waiting for a node, grouped by node or by snapshot.
func listQueue(w *model.World, r *route.Request) (v1.BackupQueues, error) {
	nodes, snaps := route.NameFilter(r, "nodes"), route.NameFilter(r, "snapshots")
	names, remotes := route.NameFilter(r, "resources"), route.NameFilter(r, "remotes")
	byNode := map[string][]v1.SnapQueue{}
	var out v1.BackupQueues
	for _, t := range Queue(w) {
		if !snaps.Has(t.Snapshot) || !names.Has(t.Definition) || !remotes.Has(t.Remote) {
			continue
		}
		q := v1.SnapQueue{
			ResourceName:   t.Definition,
			SnapshotName:   t.Snapshot,
			RemoteName:     t.Remote,
			Incremental:    t.Incremental,
			StartTimestamp: t.Requested.UnixMilli(),
			PrefNode:       t.PreferredNode,
		}
		if last := LastSuccessful(w, t.Definition, t.Remote); t.Incremental && last != nil {
			q.BasedOn = last.Snapshot
		}
		_, q.Reason = pickNode(w, t, nil)
		s, ok := w.Snapshots.Get(t.Definition, t.Snapshot)
		if !ok {
			continue
		}
		for _, n := range s.Nodes {
			if nodes.Has(n.Node) {
				byNode[n.Node] = append(byNode[n.Node], q)
				q.Queue = append(q.Queue, v1.NodeQueue{NodeName: n.Node})
			}
		}
		out.SnapQueues = append(out.SnapQueues, q)
	}
	if r.Bool("snap_to_node", false) {
		return out, nil
	}
	out.SnapQueues = nil
	for n := range w.Nodes.All {
		if q := byNode[n.Name]; len(q) > 0 {
			out.NodeQueues = append(out.NodeQueues, v1.NodeQueue{NodeName: n.Name, Queue: q})
		}
	}
	return out, nil
}
