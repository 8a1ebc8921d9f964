package page

import (
	"net/url"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Bucket is the page that lists the backups on an S3 remote, including those of deleted volumes and other clusters.
type Bucket struct {
	Remote       v1.S3Remote
	Filter       Filter
	Rows         []BackupRow
	Total, Found int
	Pages        Pagination
	// Errors explains why the bucket could not be listed.
	Errors []v1.ApiCallRc
}

// BuildBucket builds the page of an S3 remote, whose backups list returns. It returns false if there is no such remote.
func BuildBucket(f Facts, remote string, filter Filter, list BackupLister) (Bucket, bool) {
	r, ok := findBucket(f.World, remote)
	if !ok {
		return Bucket{}, false
	}
	found, errs := list(r.RemoteName)
	rows := backupRows(f, r.RemoteName, found)
	out := Bucket{Remote: r, Filter: filter, Total: len(rows), Errors: errs}
	rows = slices.DeleteFunc(rows, func(b BackupRow) bool {
		return !strings.Contains(model.Key(b.Volume), model.Key(filter.Text))
	})
	slices.SortFunc(rows, newestBackupFirst)
	first, last := out.Pages.paginate(filter, len(rows))
	out.Found, out.Rows = len(rows), rows[first:last]
	return out, true
}

func findBucket(w *model.World, name string) (v1.S3Remote, bool) {
	for _, r := range render.Remotes(w).S3Remotes {
		if model.Key(r.RemoteName) == model.Key(name) {
			return r, true
		}
	}
	return v1.S3Remote{}, false
}

func bucketPath(remote string) string { return "/protection/remotes/" + url.PathEscape(remote) }
