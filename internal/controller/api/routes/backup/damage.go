package backup

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Evidence of damage is stored with the remote, because it must outlive transfers and resource definitions.
// It is removed when the backup is deleted, or when the check that found it passes.

// damageOf returns the evidence against a backup or one of its bases; nil for none.
func damageOf(w *model.World, remote string, c *backupmanifest.Catalog, b *backupmanifest.Backup) *model.Damage {
	r, ok := w.Remotes.Get(remote)
	if !ok || len(r.Damage) == 0 {
		return nil
	}
	chain, _ := c.Chain(b)
	var found *model.Damage
	for _, d := range r.Damage {
		inChain := slices.ContainsFunc(chain, func(o *backupmanifest.Backup) bool { return o.ID() == d.Backup })
		if inChain && (found == nil || found.Kind == model.DamageFileSystem) {
			found = &d
		}
	}
	return found
}

// Sound reports whether nothing speaks against a backup, so that it may be the base of an incremental or
// count as a backup that a schedule keeps.
func Sound(w *model.World, remote string, c *backupmanifest.Catalog, b *backupmanifest.Backup) bool {
	return c.RestoreProblem(b) == "" && damageOf(w, remote, c, b) == nil
}

// editDamage removes and adds evidence. A backup has at most one entry of each kind, the oldest.
func editDamage(tx *model.Tx, remote string, refuted func(model.Damage) bool, found ...model.Damage) {
	r, ok := tx.Remotes.Get(remote)
	if !ok {
		return
	}
	next := *r
	next.Damage = slices.Clone(r.Damage)
	if refuted != nil {
		next.Damage = slices.DeleteFunc(next.Damage, refuted)
	}
	for _, d := range found {
		known := func(o model.Damage) bool { return o.Backup == d.Backup && o.Kind == d.Kind }
		if !slices.ContainsFunc(next.Damage, known) {
			next.Damage = append(next.Damage, d)
		}
	}
	if !slices.Equal(next.Damage, r.Damage) {
		tx.PutRemote(&next)
	}
}

// NoteListing records which of this cluster's backups are incomplete in a listing of the objects with a
// prefix, and drops the evidence against backups that are gone or complete again.
func NoteListing(tx *model.Tx, remote, prefix string, c *backupmanifest.Catalog) {
	var found []model.Damage
	for i := range c.Backups {
		b := &c.Backups[i]
		// A backup that was completed during the listing may be listed without its data.
		settled := b.Manifest.Finished < c.Listed.UnixMilli()
		// The listing covers all objects of a backup only if the prefix is that of its resource.
		covered := strings.HasPrefix(b.Resource+"_", prefix)
		if !settled || !covered || b.Manifest.Cluster != tx.Props()["Cluster/LocalID"] {
			continue
		}
		if why := c.Defect(b); why != "" {
			found = append(found, model.Damage{Backup: b.ID(), Resource: b.Resource, Kind: model.DamageIncomplete,
				Reason: why, Since: tx.Now})
		}
	}
	editDamage(tx, remote, func(d model.Damage) bool {
		if !strings.HasPrefix(d.Backup, prefix) || d.Since.After(c.Listed) {
			return false
		}
		b, exists := c.Find(d.Backup)
		return !exists || d.Kind == model.DamageIncomplete && c.Defect(b) == ""
	}, found...)
}

// FailOnNode ends a transfer that has failed on its node, and records the damage that the node has found.
func FailOnNode(tx *model.Tx, t *model.Transfer, why string, problem *v1.ApiCallRc) {
	cause := strings.TrimSpace(problem.Message + " " + problem.Cause)
	d := model.Damage{Kind: model.DamageData, Reason: cause, Since: tx.Now}
	name, _, _, found := backupmanifest.ParseVolume(problem.ObjRefs[link.RefDamagedObject])
	if problem.ObjRefs[link.RefDamagedFileSystem] != "" {
		d.Kind = model.DamageFileSystem
		name, found = backupmanifest.ParseManifestKey(t.Backup + ".meta")
	}
	next := *t
	if next.FoundDamage = found && t.From == nil && t.To == nil; next.FoundDamage {
		d.Backup, d.Resource = name.ID(), name.Resource
		editDamage(tx, t.Remote, nil, d)
	}
	Fail(tx, &next, why, false)
}

// NoteRead drops the evidence that a successful job has refuted by reading all of its objects.
func NoteRead(tx *model.Tx, t *model.Transfer, job link.ShipJob) {
	read := map[string]bool{}
	for _, key := range keysOf(job.Volumes) {
		if name, _, _, ok := backupmanifest.ParseVolume(key); ok {
			read[name.ID()] = true
		}
	}
	editDamage(tx, t.Remote, func(d model.Damage) bool {
		if t.Started == nil || d.Since.After(*t.Started) {
			return false // the damage may be newer than the read
		}
		if d.Kind == model.DamageFileSystem {
			return job.Check && d.Backup == t.Backup
		}
		return read[d.Backup]
	})
}
