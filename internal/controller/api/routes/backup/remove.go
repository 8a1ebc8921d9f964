package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// remove deletes backups at a remote. What others rest on stays, unless they go as well.
func remove(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	rem, err := bucket(tx.World, r)
	if err != nil {
		return nil, err
	}
	picked, others, err := selected(tx.World, r)
	if err != nil {
		return nil, err
	}
	picked, out, err := closed(r, picked)
	if err != nil {
		return nil, err
	}
	for _, b := range picked {
		if t := reading(tx.World, r.Catalogue, rem.Name, b.ID()); t != nil {
			return nil, apierror.New(v1.FailInUse, "Backup '%s' is not deleted.", b.ID()).Because("a %s of resource '%s' needs it", t.Kind, t.Definition).
				Fix("Repeat the command when that has ended, or end it with 'backup abort %s %s'.", rem.Name, t.Definition)
		}
	}
	if len(picked)+len(others) == 0 {
		return append(out, v1.ApiCallRc{RetCode: v1.WarnNotFound, Message: "Remote '" + rem.Name + "' has no such backup; nothing was deleted.",
			ObjRefs: map[string]string{"Remote": rem.Name}}), nil
	}
	names := append([]string{}, others...)
	for _, b := range picked {
		names = append(names, b.ID())
	}
	text := "[" + strings.Join(names, ", ") + "]"
	if r.Bool("dryrun", false) {
		return append(out, apicall.Info(v1.MaskInfo, "These backups would be deleted: "+text+"; nothing was changed.")), nil
	}
	t := drop(tx, rem.Name, picked, others, r.Bool("keep_snaps", false))
	id, definition := t.ID, t.Definition
	r.When = func(w *model.World) bool { t, ok := w.Transfers.Get(definition, id); return !ok || !t.Active() }
	r.Last = func(tx *model.Tx) ([]v1.ApiCallRc, error) {
		if t, ok := tx.Transfers.Get(definition, id); ok && t.Problem != "" {
			return nil, apierror.New(v1.FailUnknownError, "Not all backups were deleted.").Because("%s", t.Problem).Fix("Mend the cause and repeat the command.").Ref("Remote", t.Remote)
		}
		return nil, nil
	}
	return append(out, v1.ApiCallRc{RetCode: v1.Deleted, Message: "Successfully deleted " + text + "."}), nil
}

// drop orders the deletion of backups, and of objects by their names.
func drop(tx *model.Tx, rem string, picked []*backupmanifest.Backup, others []string, keepSnapshots bool) *model.Transfer {
	t := &model.Transfer{ID: tx.NewUUID(), Kind: model.TransferDelete, Remote: rem, Phase: model.TransferRunning, Requested: tx.Now, Started: &tx.Now, Objects: others}
	for _, b := range slices.Backward(picked) { // those that rest on others go first
		t.Definition = b.Resource
		t.Objects = append(append(t.Objects, b.Name.ManifestKey()), b.OwnObjects()...)
		forget(tx, rem, b, keepSnapshots)
	}
	tx.PutTransfer(t)
	return t
}

// selected are the backups that the query means, and objects that are named themselves.
func selected(w *model.World, r *routes.Request) (picked []*backupmanifest.Backup, others []string, err error) {
	q := func(key string) string { return r.Query.Get(key) }
	if key := q("s3key_force"); key != "" {
		if !slices.Contains(r.Catalogue.Others, key) {
			return nil, nil, nil
		}
		return nil, []string{key}, nil
	}
	before, err := moment(q("timestamp"))
	if err != nil {
		return nil, nil, err
	}
	id, prefix, key := q("id"), q("id_prefix"), q("s3key")
	filter := !before.IsZero() || q("resource_name") != "" || q("node_name") != ""
	if id+prefix+key == "" && !filter && !r.Bool("all", false) && !r.Bool("all_local_cluster", false) {
		return nil, nil, apierror.New(v1.FailInvalidRequest, "The request does not say which backups are to be deleted.").
			Because("it has neither an id nor a filter").Fix("Name a backup, or use 'backup delete all'.")
	}
	for i := range r.Catalogue.Backups {
		b := &r.Catalogue.Backups[i]
		switch {
		case id != "" && b.ID() != backupmanifest.IDOf(id), prefix != "" && !strings.HasPrefix(b.ID(), prefix),
			key != "" && b.Name.ManifestKey() != key && !slices.Contains(b.Objects(), key),
			!before.IsZero() && !time.UnixMilli(b.Manifest.Started).Before(before),
			q("resource_name") != "" && model.Key(q("resource_name")) != model.Key(b.Resource),
			q("node_name") != "" && model.Key(q("node_name")) != model.Key(b.Manifest.Node),
			r.Bool("all_local_cluster", false) && b.Manifest.Cluster != w.Props()["Cluster/LocalID"]:
			continue
		}
		picked = append(picked, b)
	}
	return picked, nil, nil
}

func moment(s string) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	for _, layout := range []string{"20060102_150405", "20060102", time.RFC3339, "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02"} {
		if at, err := time.Parse(layout, s); err == nil {
			return at, nil
		}
	}
	return time.Time{}, apierror.New(v1.FailInvalidTimeParam, "'%s' is no time.", s).Because("query parameter 'timestamp' cannot be read").Fix("Write it like 20261224_180000, in UTC.")
}

// closed makes sure that nothing is left that rests on a deleted backup: those go as well, or
// what they rest on stays. A backup that was named itself is refused then.
func closed(r *routes.Request, picked []*backupmanifest.Backup) ([]*backupmanifest.Backup, []v1.ApiCallRc, error) {
	if r.Bool("cascading", false) {
		for i := 0; i < len(picked); i++ {
			for _, b := range r.Catalogue.Incrementals(picked[i]) {
				if !slices.Contains(picked, b) {
					picked = append(picked, b)
				}
			}
		}
		slices.SortStableFunc(picked, func(a, b *backupmanifest.Backup) int { return cmp.Compare(a.Manifest.Started, b.Manifest.Started) })
		return picked, nil, nil
	}
	var out []v1.ApiCallRc
	for i := len(picked) - 1; i >= 0; i-- {
		resting := r.Catalogue.SurvivingDependent(picked[i], picked)
		if resting == nil {
			continue
		}
		message, why := fmt.Sprintf("Backup '%s' is not deleted.", picked[i].ID()), "backup '"+resting.ID()+"' rests on it"
		if r.Query.Get("id")+r.Query.Get("s3key") != "" {
			return nil, nil, apierror.New(v1.FailDependendBackup, "%s", message).Because("%s", why).Fix("Delete that one first, or both with --cascade.")
		}
		out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn, Message: message, Cause: why, Correction: "Delete both with --cascade."})
		picked = slices.Delete(picked, i, i+1)
	}
	return picked, out, nil
}

// reading is a transfer that needs a backup now; nil for none.
func reading(w *model.World, c *backupmanifest.Catalog, rem, id string) *model.Transfer {
	for t := range w.Transfers.All {
		if model.Key(t.Remote) != model.Key(rem) || t.Problem != "" || t.Backup != id && t.BaseBackup != id {
			continue
		}
		// A backup that ended while the bucket was listed may be missing in the catalogue.
		_, listed := c.Find(t.Backup)
		unlisted := !listed && t.Ended != nil && !t.Ended.Before(c.Listed)
		if t.Active() || unlisted {
			return t
		}
	}
	return nil
}

// forget has no later backup rest on one that goes, and deletes its snapshot in this cluster.
func forget(tx *model.Tx, rem string, b *backupmanifest.Backup, keepSnapshot bool) {
	for _, t := range all(tx.World) {
		madeOrRestored := t.Kind == model.TransferBackup || t.Kind == model.TransferRestore
		if madeOrRestored && !t.Active() && t.Backup == b.ID() && model.Key(t.Remote) == model.Key(rem) {
			tx.DeleteTransfer(t)
		}
	}
	s, ok := tx.Snapshots.Get(b.Resource, b.SnapshotName())
	if !ok || keepSnapshot || s.UUID != b.Manifest.SnapshotUUID || s.Deleting != nil || snapshotting.TransferUsing(tx.World, s) != nil {
		return
	}
	if _, copying := copied(tx.World, s); !copying {
		snapshotting.Abort(tx, s)
	}
}
