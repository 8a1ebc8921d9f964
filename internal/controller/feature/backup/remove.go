package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// remove deletes backups from a remote. The base of an incremental backup is kept unless the incremental is
// deleted as well.
func remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	rem, err := findS3Remote(tx.World, r.Param("remote"))
	if err != nil {
		return nil, err
	}
	picked, others, err := selectForDelete(tx.World, r)
	if err := cmp.Or(err, remote.CheckWritable(rem, true), unreadableError(r, r.Query.Get("id"), "")); err != nil {
		return nil, err
	}
	if r.Bool("when_unused", false) {
		return release(tx, r, rem.Name, picked)
	}
	picked, out, err := resolveDependents(r, picked)
	if err != nil {
		return nil, err
	}
	for _, b := range slices.Backward(picked) {
		if until := b.Manifest.Extended().LockedUntil; until.After(tx.Now) {
			return nil, apierror.New(v1.FailInUse, "Cannot delete backup '%s'.", b.ID()).
				Because("it is locked until %s", until.Format(time.RFC3339)).Fix("Repeat the command after that time.")
		}
		if id := r.Catalog.UnreadableDependent(b); id != "" && !r.Bool("cascading", false) {
			return nil, apierror.New(v1.FailDependentBackup, "Cannot delete backup '%s'.", b.ID()).
				Because("backup '%s' cannot be read, and may be an incremental of it", id).
				Fix("Make that backup readable, or add --cascade if it is not needed.")
		}
		if t := transferUsing(tx.World, r.Catalog, rem.Name, b.ID()); t != nil {
			return nil, apierror.New(v1.FailInUse, "Cannot delete backup '%s'.", b.ID()).
				Because("a %s of resource '%s' needs it", route.TransferKindName(t.Kind), t.Definition).
				Fix("Repeat the command when that has finished, or abort it with 'backup abort %s %s'.",
					rem.Name, t.Definition)
		}
	}
	if n := len(r.Catalog.Unreadable); n > 0 && len(others) == 0 {
		out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn, Correction: "See 'backup list " + rem.Name + "'.",
			Message: fmt.Sprintf("Backups that cannot be read are not deleted; the remote has %d.", n)})
	}
	if len(picked)+len(others) == 0 {
		code := v1.InfoNoop
		if r.Query.Get("id")+r.Query.Get("id_prefix")+r.Query.Get("s3key") != "" {
			code = v1.WarnNotFound
		}
		return append(out, v1.ApiCallRc{
			RetCode: code,
			Message: "Remote '" + rem.Name + "' has no such backup; nothing was deleted.",
			ObjRefs: map[string]string{"Remote": rem.Name},
		}), nil
	}
	names := append([]string{}, others...)
	for _, b := range picked {
		names = append(names, b.ID())
	}
	text := "[" + strings.Join(names, ", ") + "]"
	if r.Bool("dryrun", false) {
		return append(out,
			apicall.Info(v1.MaskInfo, "These backups would be deleted: "+text+"; nothing was changed.")), nil
	}
	r.Operation = startDelete(tx, rem.Name, picked, others, r.Bool("keep_snaps", false)).ID
	message := "Successfully deleted " + text + "."
	if r.DryRun {
		// A plan lists no change for a backup, so this message is all that it shows.
		message = "These backups would be deleted: " + text + "."
	}
	return append(out, v1.ApiCallRc{RetCode: v1.Deleted, Message: message}), nil
}

// startDelete adds a transfer that deletes backups and other objects by key.
func startDelete(
	tx *model.Tx, rem string, picked []*backupmanifest.Backup, others []string, keepSnapshots bool,
) *model.Transfer {
	t := newDeletion(tx, rem)
	t.Objects = others
	if len(picked) > 0 {
		t.Definition = picked[0].Resource
	}
	addObjects(tx, t, picked, keepSnapshots)
	backingup.Start(tx, t)
	return t
}

func newDeletion(tx *model.Tx, rem string) *model.Transfer {
	return &model.Transfer{
		ID:        tx.NewUUID(),
		Kind:      model.TransferDelete,
		Remote:    rem,
		Phase:     model.TransferRunning,
		Requested: tx.Now,
		Started:   &tx.Now,
	}
}

// addObjects adds the objects of backups to a deletion.
func addObjects(tx *model.Tx, t *model.Transfer, picked []*backupmanifest.Backup, keepSnapshots bool) {
	for _, b := range slices.Backward(picked) { // delete incrementals before their bases
		t.Objects = append(append(t.Objects, b.ManifestKey()), b.OwnObjects()...)
		if b.Released {
			t.Objects = append(t.Objects, b.ReleaseKey())
		}
		forgetBackup(tx, t.Remote, b, keepSnapshots)
	}
}

// selectForDelete returns the backups that match the query, and the other objects that it names by key.
func selectForDelete(w *model.World, r *route.Request) (picked []*backupmanifest.Backup, others []string, err error) {
	q := func(key string) string { return r.Query.Get(key) }
	if key := q("s3key_force"); key != "" {
		if !slices.Contains(r.Catalog.OtherKeys, key) {
			return nil, nil, nil
		}
		return nil, []string{key}, nil
	}
	before, err := parseTime("query parameter 'timestamp'", q("timestamp"))
	if err != nil {
		return nil, nil, err
	}
	id, prefix, key := q("id"), q("id_prefix"), q("s3key")
	hasFilter := !before.IsZero() || q("resource_name") != "" || q("node_name") != ""
	selectsAll := r.Bool("all", false) || r.Bool("all_local_cluster", false)
	namesBackups := id != "" || prefix != "" || key != ""
	if !namesBackups && !hasFilter && !selectsAll {
		return nil, nil, apierror.New(v1.FailInvalidRequest, "The request does not specify which backups to delete.").
			Because("it has neither an ID nor a filter").Fix("Specify a backup, or use 'backup delete all'.")
	}
	for i := range r.Catalog.Backups {
		b := &r.Catalog.Backups[i]
		switch {
		case id != "" && b.ID() != backupmanifest.IDOf(id), prefix != "" && !strings.HasPrefix(b.ID(), prefix),
			key != "" && b.ManifestKey() != key && !slices.Contains(b.Objects(), key),
			!before.IsZero() && !time.UnixMilli(b.Manifest.Started).Before(before),
			q("resource_name") != "" && model.Key(q("resource_name")) != model.Key(b.Resource),
			q("node_name") != "" && model.Key(q("node_name")) != model.Key(b.Manifest.Node),
			r.Bool("all_local_cluster", false) && b.Manifest.Cluster != w.Props()["Cluster/LocalID"]:
			continue
		}
		picked = append(picked, b)
	}
	if q("resource_name") != "" && !namesBackups {
		err = checkSingleResource(r.Param("remote"), picked)
	}
	return picked, nil, err
}

func parseTime(field, s string) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	for _, layout := range []string{"20060102_150405", "20060102", time.RFC3339, "2006-01-02T15:04:05",
		"2006-01-02 15:04:05", "2006-01-02"} {
		if at, err := time.Parse(layout, s); err == nil {
			return at, nil
		}
	}
	return time.Time{}, apierror.New(v1.FailInvalidTimeParam, "'%s' is not a valid time.", s).
		Because("cannot parse %s", field).Fix("Use the format 20261224_180000, in UTC.")
}

// resolveDependents ensures that no remaining backup is an incremental of a deleted backup. With cascading,
// the incrementals are deleted as well. Without it, their base is kept; that is an error if the request named
// the base explicitly.
func resolveDependents(
	r *route.Request, picked []*backupmanifest.Backup,
) ([]*backupmanifest.Backup, []v1.ApiCallRc, error) {
	if r.Bool("cascading", false) {
		for i := 0; i < len(picked); i++ {
			for _, b := range r.Catalog.Incrementals(picked[i]) {
				if !slices.Contains(picked, b) {
					picked = append(picked, b)
				}
			}
		}
		slices.SortStableFunc(picked, func(a, b *backupmanifest.Backup) int {
			return cmp.Compare(a.Manifest.Started, b.Manifest.Started)
		})
		return picked, nil, nil
	}
	var out []v1.ApiCallRc
	for i, p := range slices.Backward(picked) {
		dependent := r.Catalog.SurvivingDependent(p, picked)
		if dependent == nil {
			continue
		}
		message := fmt.Sprintf("Cannot delete backup '%s'.", p.ID())
		cause := "backup '" + dependent.ID() + "' is an incremental of it"
		if r.Query.Get("id")+r.Query.Get("s3key") != "" {
			return nil, nil, apierror.New(v1.FailDependentBackup, "%s", message).Because("%s", cause).
				Fix("Delete the incremental backup first, or delete both with --cascade.")
		}
		out = append(out, v1.ApiCallRc{
			RetCode:    v1.MaskWarn,
			Message:    message,
			Cause:      cause,
			Correction: "Delete both with --cascade.",
		})
		picked = slices.Delete(picked, i, i+1)
	}
	return picked, out, nil
}

// transferUsing returns a transfer that currently needs a backup, or nil.
func transferUsing(w *model.World, c *backupmanifest.Catalog, rem, id string) *model.Transfer {
	for t := range w.Transfers.All {
		usesBackup := t.Backup == id || t.BaseBackup == id
		if model.Key(t.Remote) != model.Key(rem) || t.Problem != "" || !usesBackup {
			continue
		}
		// A backup that finished while the bucket was being listed may be missing from the catalog.
		_, inCatalog := c.Find(t.Backup)
		finishedAfterListing := !inCatalog && t.Ended != nil && !t.Ended.Before(c.ListedAt)
		if t.Active() || finishedAfterListing {
			return t
		}
	}
	return nil
}

// forgetBackup ensures that no later incremental uses a deleted backup as its base, and deletes the backup's
// local snapshot.
func forgetBackup(tx *model.Tx, rem string, b *backupmanifest.Backup, keepSnapshot bool) {
	for _, t := range allTransfers(tx.World) {
		isBackupOrRestore := t.Kind == model.TransferBackup || t.Kind == model.TransferRestore
		sameBackup := t.Backup == b.ID() && model.Key(t.Remote) == model.Key(rem)
		if isBackupOrRestore && !t.Active() && sameBackup {
			tx.DeleteTransfer(t)
		}
	}
	s, ok := tx.Snapshots.Get(b.Resource, b.SnapshotName())
	if !ok || keepSnapshot || s.UUID != b.Manifest.SnapshotUUID {
		return
	}
	if s.Deleting == nil && !isSnapshotInUse(tx.World, s) && !protection.IsSet(s.Props) {
		snapshotting.Abort(tx, s)
	}
}
