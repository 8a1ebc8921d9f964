package backup

import (
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// list shows what is at a remote, what is on its way there, and the last failure of each
// resource.
func list(w *model.World, r *routes.Request) (any, error) {
	names, snaps := routes.NameFilter(r, "rsc_name"), routes.NameFilter(r, "snap_name")
	out := v1.BackupList{Linstor: map[string]v1.Backup{}, Other: &v1.BackupOther{}}
	for i := range r.Catalogue.Backups {
		b := &r.Catalogue.Backups[i]
		if names.Has(b.Resource) && snaps.Has(b.SnapshotName()) {
			one := shown(r.Catalogue, b, damageOf(w, r.Param("remote"), r.Catalogue, b))
			one.Verification = proof(w, r.Param("remote"), b)
			out.Linstor[b.ID()] = one
		}
	}
	noteAges(w, r, out.Linstor)
	sent := map[string]bool{}
	for t := range w.Transfers.All {
		if model.Key(t.Remote) != model.Key(r.Param("remote")) {
			continue
		}
		if t.Kind != model.TransferBackup {
			if b, ok := out.Linstor[t.Backup]; ok && t.From == nil {
				out.Linstor[t.Backup] = withReader(b, t, r.Catalogue)
			}
			continue
		}
		for _, o := range t.Objects {
			sent[o] = t.Active()
		}
		if _, there := r.Catalogue.Find(t.Backup); !there && (t.Active() || t.Problem != "" || t.To != nil) && names.Has(t.Definition) && snaps.Has(t.Snapshot) {
			out.Linstor[t.Backup] = underway(t, r.Catalogue)
		}
	}
	for _, o := range r.Catalogue.Others {
		if !sent[o] {
			out.Other.Files = append(out.Other.Files, o)
		}
	}
	return out, nil
}

// withReader adds what a transfer that reads a backup has to tell: how far it is, or why a restore has failed.
func withReader(b v1.Backup, t *model.Transfer, c *backupmanifest.Catalog) v1.Backup {
	switch {
	case t.Phase == model.TransferRunning:
		b.Progress = progress(t, c)
	case t.Kind == model.TransferRestore && t.Problem != "" && !t.Aborted:
		b.FailedRestores = append(b.FailedRestores, "into '"+t.Definition+"': "+t.Problem)
	}
	return b
}

func shown(c *backupmanifest.Catalog, b *backupmanifest.Backup, damage *model.Damage) v1.Backup {
	out := v1.Backup{ID: b.ID(), StartTime: milli(b.Manifest.Started), StartTimestamp: b.Manifest.Started, FinishedTime: milli(b.Manifest.Finished), FinishedTimestamp: b.Manifest.Finished,
		OriginRsc: b.Manifest.Resource, OriginSnap: b.SnapshotName(), OriginNode: b.Manifest.Node, BasedOnID: b.Manifest.BasedOn, S3: &v1.BackupS3{MetaName: b.Name.ManifestKey()}, Vlms: []v1.BackupVolumes{}}
	for _, nr := range b.Numbers() {
		for _, d := range b.Manifest.Volumes[strconv.Itoa(nr)] {
			out.Vlms = append(out.Vlms, v1.BackupVolumes{VlmNr: int64(nr), FinishedTime: milli(d.Finished), FinishedTimestamp: d.Finished, S3: &v1.BackupVolumesS3{Key: d.Name}})
		}
	}
	out.Unreplicated = diskOf(b) != ""
	out.FailMessages = c.RestoreProblem(b)
	out.Restorable = out.FailMessages == ""
	if out.Restorable && damage != nil {
		out.FailMessages = "backup '" + damage.Backup + "' is damaged: " + damage.Reason
		out.Restorable = damage.Kind == model.DamageFileSystem
	}
	out.Success = out.FailMessages == ""
	return out
}

// proof is when a backup was last read back; nil for never, as far as is known.
func proof(w *model.World, rem string, b *backupmanifest.Backup) *v1.BackupVerification {
	var out *v1.BackupVerification
	for t := range w.Transfers.Under(b.Resource) {
		if t.Kind != model.TransferVerify && t.Kind != model.TransferRestoreTest || t.Ended == nil || t.Aborted || t.Backup != b.ID() || model.Key(t.Remote) != model.Key(rem) {
			continue
		}
		if out == nil || t.Ended.UnixMilli() > out.Timestamp {
			out = &v1.BackupVerification{Timestamp: t.Ended.UnixMilli(), DurationMS: t.Ended.Sub(t.Requested).Milliseconds(), SizeKiB: kib(t.Bytes),
				Restored: t.Kind == model.TransferRestoreTest, FileSystem: t.FileSystem, Problem: t.Problem}
		}
	}
	return out
}

func underway(t *model.Transfer, c *backupmanifest.Catalog) v1.Backup {
	out := v1.Backup{ID: t.Backup, StartTime: stamp(t.Requested), StartTimestamp: t.Requested.UnixMilli(), OriginRsc: t.Definition, OriginSnap: t.Snapshot,
		OriginNode: t.Node, Vlms: []v1.BackupVolumes{}, Shipping: t.Active() && t.Phase != model.TransferCleaning, FailMessages: t.Problem, BasedOnID: t.BaseBackup}
	if t.Phase == model.TransferDone && t.Problem == "" {
		out.Success, out.Restorable, out.FinishedTime, out.FinishedTimestamp = true, true, stamp(*t.Ended), t.Ended.UnixMilli()
	}
	out.Progress = progress(t, c)
	return out
}

func progress(t *model.Transfer, c *backupmanifest.Catalog) *v1.BackupProgress {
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

// noteAges marks this cluster's newest good backup of each resource, or unreplicated disk, with its age.
func noteAges(w *model.World, r *routes.Request, listed map[string]v1.Backup) {
	seen := map[string]bool{}
	for _, b := range slices.Backward(r.Catalogue.Backups) {
		row, ok := listed[b.ID()]
		bad := ok && (!row.Success || row.Verification != nil && row.Verification.Problem != "")
		source := model.Key(b.Resource, diskOf(&b))
		if bad || seen[source] || b.Manifest.Cluster != w.Props()["Cluster/LocalID"] {
			continue
		}
		seen[source] = true
		if ok {
			row.AgeMS = r.Now.UnixMilli() - b.Manifest.DataTime()
			listed[b.ID()] = row
		}
	}
}

func milli(at int64) string {
	if at == 0 {
		return ""
	}
	return stamp(time.UnixMilli(at))
}

// queue shows the backups that wait for a node: by node, or by snapshot with the nodes.
func queue(w *model.World, r *routes.Request) (any, error) {
	nodes, snaps, names, remotes := routes.NameFilter(r, "nodes"), routes.NameFilter(r, "snapshots"), routes.NameFilter(r, "resources"), routes.NameFilter(r, "remotes")
	byNode := map[string][]v1.SnapQueue{}
	var out v1.BackupQueues
	for _, t := range Queue(w) {
		if !snaps.Has(t.Snapshot) || !names.Has(t.Definition) || !remotes.Has(t.Remote) {
			continue
		}
		q := v1.SnapQueue{ResourceName: t.Definition, SnapshotName: t.Snapshot, RemoteName: t.Remote, Incremental: t.Incremental, StartTimestamp: t.Requested.UnixMilli(), PrefNode: t.PreferredNode}
		if last := Last(w, t.Definition, t.Remote); t.Incremental && last != nil {
			q.BasedOn = last.Snapshot
		}
		_, q.Reason = place(w, t)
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
