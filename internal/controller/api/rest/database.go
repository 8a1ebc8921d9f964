package rest

import (
	"context"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// copyName is what a copy of the database may be called: never a path.
var copyName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$`)

// backupDatabase writes all that the database holds into a file on the controller's host.
func (s *Server) backupDatabase(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskControllerConfig | v1.MaskCreate
	var in v1.DatabaseBackupRequest
	path, err := "", decode(r, &in, true)
	if err == nil {
		path, err = s.copyPath(in.BackupName)
	}
	if err == nil && !dryRun(r) {
		err = atomicfile.Create(path, func(w io.Writer) error { return s.cfg.Export(r.Context(), w) })
	}
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	rc := v1.ApiCallRc{RetCode: v1.Created, Message: "The database was copied to " + path + ".",
		Details:    "Only its owner can read the file on the controller's host: it holds the cluster's secrets.",
		Correction: "To go back to it, stop the controller and use 'holdfast-controller db import --force " + path + "'.", ObjRefs: map[string]string{"path": path}}
	if dryRun(r) {
		s.done(w, r, mask, rc)
		return
	}
	s.answer(w, http.StatusCreated, mask, []v1.ApiCallRc{rc})
}

func (s *Server) copyPath(name string) (string, error) {
	if name == "" {
		name = "linstordb-backup-" + s.cfg.Now().UTC().Format("20060102T150405Z")
	}
	if !copyName.MatchString(name) {
		return "", apierror.New(v1.FailInvalidRequest, "'%s' cannot be the name of a copy.", name).
			Because("field 'backup_name' has other characters than letters, digits, '_', '-' and '.', or begins with one of these").
			Fix("Give a file name without folders; the copy goes into %s.", s.cfg.CopyDir)
	}
	if s.cfg.CopyDir == "" {
		return "", apierror.New(v1.FailUnknownError, "The database cannot be copied to a file.").Because("this controller keeps nothing on disk").
			Fix("Use a database that is on disk; see [db] in linstor.toml.")
	}
	return filepath.Join(s.cfg.CopyDir, strings.TrimSuffix(name, ".json")+".json"), nil
}

// Exporter writes all that a database holds, secrets included.
type Exporter func(ctx context.Context, w io.Writer) error
