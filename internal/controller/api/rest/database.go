package rest

import (
	"context"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// backupNamePattern matches valid names of database backups. It excludes paths.
var backupNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$`)

// backupDatabase exports the entire database to a file on the controller host.
func (s *Server) backupDatabase(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskControllerConfig | v1.MaskCreate
	var in v1.DatabaseBackupRequest
	path, err := "", decode(r, &in, true)
	if err == nil {
		path, err = s.backupPath(in.BackupName)
	}
	if err == nil && !isDryRun(r) {
		err = atomicfile.Create(path, func(w io.Writer) error { return s.cfg.Export(r.Context(), w) })
	}
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	rc := v1.ApiCallRc{
		RetCode:    v1.Created,
		Message:    "The database was backed up to " + path + ".",
		Details:    "The file on the controller host contains the cluster's secrets and is readable only by its owner.",
		Correction: "To restore it, stop the controller and run 'holdfast-controller db import --force " + path + "'.",
		ObjRefs:    map[string]string{"path": path},
	}
	if isDryRun(r) {
		s.respondOrPlan(w, r, mask, rc)
		return
	}
	s.respondRCs(w, http.StatusCreated, mask, []v1.ApiCallRc{rc})
}

func (s *Server) backupPath(name string) (string, error) {
	if name == "" {
		name = "linstordb-backup-" + s.cfg.Now().UTC().Format("20060102T150405Z")
	}
	if !backupNamePattern.MatchString(name) {
		return "", apierror.New(v1.FailInvalidRequest, "'%s' is not a valid backup name.", name).
			Because("field 'backup_name' must start with a letter or digit and may contain only letters, digits, "+
				"'_', '-' and '.'").
			Fix("Specify a file name without a directory; the backup is written to %s.", s.cfg.BackupDir)
	}
	if s.cfg.BackupDir == "" {
		return "", apierror.New(v1.FailUnknownError, "Cannot back up the database to a file.").
			Because("this controller stores nothing on disk").
			Fix("Use an on-disk database; see [db] in linstor.toml.")
	}
	return filepath.Join(s.cfg.BackupDir, strings.TrimSuffix(name, ".json")+".json"), nil
}

// Exporter writes the entire database, including secrets.
type Exporter func(ctx context.Context, w io.Writer) error
