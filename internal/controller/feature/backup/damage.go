package backup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Damage records are stored with the remote because they must outlive transfers and resource definitions. A
// record is removed when the backup is deleted or when the check that found the damage passes.

// damageOf returns a damage record of a backup or of one of its bases, or nil.
func damageOf(w *model.World, remote string, c *backupmanifest.Catalog, b *backupmanifest.Backup) *model.Damage {
	r, ok := w.Remotes.Get(remote)
	if !ok {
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
	return cmp.Or(found, suspectedDamage(w, r, chain))
}

// IsIntact reports whether a backup is restorable and has no known damage. Only such a backup may be the base
// of an incremental or count toward the retention of a schedule.
func IsIntact(w *model.World, remote string, c *backupmanifest.Catalog, b *backupmanifest.Backup) bool {
	return c.RestoreProblem(b) == "" && damageOf(w, remote, c, b) == nil
}

// editDamage removes and adds damage records. A backup has at most one record of each kind; the oldest is
// kept.
func editDamage(tx *model.Tx, remote string, isResolved func(model.Damage) bool, found ...model.Damage) {
	r, ok := tx.Remotes.Get(remote)
	if !ok {
		return
	}
	next := *r
	next.Damage = slices.Clone(r.Damage)
	if isResolved != nil {
		next.Damage = slices.DeleteFunc(next.Damage, isResolved)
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

// RecordListing records which backups of this cluster are incomplete in a listing of the objects under a
// prefix. It removes the damage records of backups that no longer exist or are complete again.
func RecordListing(tx *model.Tx, remote, prefix string, c *backupmanifest.Catalog) {
	recordPresence(tx, remote, prefix, c)
	var found []model.Damage
	for i := range c.Backups {
		b := &c.Backups[i]
		// A backup that was completed during the listing may be listed without its data.
		finishedBeforeListing := b.Manifest.Finished < c.ListedAt.UnixMilli()
		// The listing covers all objects of a backup only if the prefix is that of its resource.
		covered := strings.HasPrefix(b.Resource+"_", prefix)
		if !finishedBeforeListing || !covered || !isOfCluster(tx.World, b) {
			continue
		}
		if reason := c.Defect(b); reason != "" {
			found = append(found, model.Damage{Backup: b.ID(), Resource: b.Resource, Kind: model.DamageIncomplete,
				Reason: reason, Since: tx.Now})
		}
	}
	for id, reason := range c.Unreadable {
		if last := LastSuccessful(tx.World, nameOf(id).Resource, remote); last != nil && last.Backup == id {
			found = append(found, model.Damage{Backup: id, Resource: last.Definition, Kind: model.DamageIncomplete,
				Reason: reason, Since: tx.Now})
		}
	}
	editDamage(tx, remote, func(d model.Damage) bool {
		if !strings.HasPrefix(d.Backup, prefix) || d.Since.After(c.ListedAt) || c.Unreadable[d.Backup] != "" {
			return false
		}
		b, exists := c.Find(d.Backup)
		return !exists || (d.Kind == model.DamageIncomplete && c.Defect(b) == "")
	}, found...)
}

// FailOnNode fails a transfer because of an error on its node, and records any damage that the node found.
func FailOnNode(tx *model.Tx, t *model.Transfer, reason string, problem *v1.ApiCallRc) {
	cause := strings.TrimSpace(problem.Message + " " + problem.Cause)
	d := model.Damage{Kind: model.DamageData, Reason: cause, Since: tx.Now}
	name, _, _, found := backupmanifest.ParseVolumeKey(problem.ObjRefs[link.RefDamagedObject])
	if problem.ObjRefs[link.RefDamagedFileSystem] != "" {
		d.Kind = model.DamageFileSystem
		name, found = backupmanifest.ParseManifestKey(t.Backup + ".meta")
	}
	if problem.ObjRefs[link.RefDamagedContent] != "" {
		d.Kind = model.DamageContent
		name, found = backupmanifest.ParseManifestKey(t.Backup + ".meta")
	}
	next := *t
	next.FoundDamage = found && t.From == nil && t.To == nil
	if next.FoundDamage {
		d.Backup, d.Resource = name.ID(), name.Resource
		editDamage(tx, t.Remote, nil, d)
	}
	backingup.Fail(tx, &next, reason, false)
}

// RecordSuccessfulRead removes the damage records that a successful job has disproved by reading all of its
// objects.
func RecordSuccessfulRead(tx *model.Tx, t *model.Transfer, job link.ShipJob, rep link.ShipReport) {
	read := map[string]bool{}
	for _, key := range objectKeys(job.Volumes) {
		if name, _, _, ok := backupmanifest.ParseVolumeKey(key); ok {
			read[name.ID()] = true
		}
	}
	editDamage(tx, t.Remote, func(d model.Damage) bool {
		if t.Started == nil || d.Since.After(*t.Started) {
			return false // the damage may be newer than the read
		}
		if d.Kind == model.DamageFileSystem {
			return job.CheckFileSystem && d.Backup == t.Backup
		}
		if d.Kind == model.DamageContent {
			isUnchecked := func(v link.ShipVolumeReport) bool { return v.Digest == "" }
			return d.Backup == t.Backup && !slices.ContainsFunc(rep.Volumes, isUnchecked)
		}
		return read[d.Backup]
	})
}
