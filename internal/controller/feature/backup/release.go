package backup

import (
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A released backup has expired at the request of a user instead of a schedule, and is kept for the same reasons as
// any expired backup. Its mark is an object in the bucket, so that any cluster can complete the deletion.
//
// A deletion writes the mark and then looks for the claims of uploads. An upload writes its claim and then looks for
// the mark of its base. At least one of them therefore notices the other, even in another cluster.

// ReleaseInterval is how often released backups are checked while nothing happens, and how long a failure delays that.
const ReleaseInterval = time.Hour

// release starts a deletion that marks backups as released, and deletes those that nothing needs.
func release(tx *model.Tx, r *route.Request, rem string, picked []*backupmanifest.Backup) ([]v1.ApiCallRc, error) {
	if r.Bool("cascading", false) || r.Bool("keep_snaps", false) || r.Query.Get("s3key_force") != "" {
		return nil, apierror.New(v1.FailInvalidRequest, "The options of the deletion contradict each other.").
			Because("'when_unused' excludes 'cascading', 'keep_snaps' and 's3key_force'").Fix("Omit one of them.")
	}
	if len(picked) == 0 {
		return []v1.ApiCallRc{{RetCode: v1.WarnNotFound,
			Message: "Remote '" + rem + "' has no such backup; nothing was deleted."}}, nil
	}
	t, kept := newDeletion(tx, rem), keepReasons{}
	kept.addNeeded(tx.World, rem, r.Catalog, append(releasedBackups(r.Catalog), picked...))
	var out []v1.ApiCallRc
	for _, b := range picked {
		t.Definition, t.Releases = b.Resource, append(t.Releases, b.ID())
		if kept[b] != nil {
			out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: kept[b][0],
				Message: "Backup '" + b.ID() + "' stays in the bucket until it is no longer needed."})
		}
	}
	text := "[" + strings.Join(t.Releases, ", ") + "]"
	if r.Bool("dryrun", false) || r.DryRun {
		return append(out, apicall.Info(v1.MaskInfo, "These backups would be released: "+text+".")), nil
	}
	backingup.Start(tx, t)
	r.Operation = t.ID
	return append(out, v1.ApiCallRc{RetCode: v1.Deleted, Message: "Released " + text + "."}), nil
}

func releasedBackups(c *backupmanifest.Catalog) (out []*backupmanifest.Backup) {
	for i := range c.Backups {
		if c.Backups[i].Released {
			out = append(out, &c.Backups[i])
		}
	}
	return out
}

// keptReleased returns why released backups cannot be deleted yet.
func keptReleased(w *model.World, rem string, c *backupmanifest.Catalog) keepReasons {
	kept := keepReasons{}
	kept.addNeeded(w, rem, c, releasedBackups(c))
	return kept
}

// expireReleased frees the local snapshots of all released backups, and returns the backups that nothing needs.
func expireReleased(tx *model.Tx, rem string, c *backupmanifest.Catalog) (unused []*backupmanifest.Backup) {
	kept := keptReleased(tx.World, rem, c)
	for _, b := range releasedBackups(c) {
		forgetBackup(tx, rem, b, false)
		if kept[b] == nil {
			unused = append(unused, b)
		}
	}
	return unused
}

// FinishRelease chooses the objects of a deletion whose marks are in the catalog.
func FinishRelease(tx *model.Tx, t *model.Transfer, c *backupmanifest.Catalog) {
	next := *t
	next.Releases = nil
	// The failure to delete a backup of another resource must not fail this request.
	unused := slices.DeleteFunc(expireReleased(tx, t.Remote, c), func(b *backupmanifest.Backup) bool {
		return !slices.ContainsFunc(t.Releases, func(id string) bool { return nameOf(id).Resource == b.Resource })
	})
	addObjects(tx, &next, unused, false)
	tx.PutTransfer(&next)
}

// DeleteReleased starts to delete the released backups that are no longer needed.
func DeleteReleased(tx *model.Tx, rem string, c *backupmanifest.Catalog) {
	if r, ok := tx.Remotes.Get(rem); !ok || !IsReleaseDue(tx.World, r, tx.Now) {
		return
	}
	if unused := expireReleased(tx, rem, c); len(unused) > 0 {
		startDelete(tx, rem, unused, nil, false)
	}
}

// IsReleaseDue reports whether a remote has released backups, and no deletion that is running or has just failed.
func IsReleaseDue(w *model.World, r *model.Remote, now time.Time) bool {
	return r.HasReleased && r.CanDelete() && !slices.ContainsFunc(allTransfers(w), func(t *model.Transfer) bool {
		isRecent := t.Ended == nil || now.Sub(*t.Ended).Abs() < ReleaseInterval
		return t.Kind == model.TransferDelete && model.Key(t.Remote) == model.Key(r.Name) && isRecent
	})
}

// RecordReleased records whether a remote has released backups, after a listing of the objects under a prefix.
func RecordReleased(tx *model.Tx, rem, prefix string, c *backupmanifest.Catalog) {
	r, ok := tx.Remotes.Get(rem)
	found := len(releasedBackups(c)) > 0
	isConclusive := found || (prefix == "" && len(c.Unfetched) == 0)
	if ok && isConclusive && r.HasReleased != found {
		next := *r
		next.HasReleased = found
		tx.PutRemote(&next)
	}
}
