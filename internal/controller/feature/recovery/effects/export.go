package effects

import (
	"context"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// backupNamePattern matches valid names of database backups. It excludes paths.
var backupNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$`)

// backupDatabase exports the entire database to a file on the controller host.
func (s *Service) backupDatabase(ctx context.Context, r *route.Request, in *v1.DatabaseBackupRequest) (v1.Plan, error) {
	path, err := s.backupPath(in.BackupName)
	if err == nil && !r.DryRun {
		err = atomicfile.Create(path, func(w io.Writer) error { return s.Export(ctx, w) })
	}
	if err != nil {
		return v1.Plan{}, err
	}
	rc := v1.ApiCallRc{
		RetCode:    v1.Created,
		Message:    "The database was backed up to " + path + ".",
		Details:    "The file on the controller host contains the cluster's secrets and is readable only by its owner.",
		Correction: "To restore it, stop the controller and run 'holdfast-controller db import --force " + path + "'.",
		ObjRefs:    map[string]string{"path": path},
	}
	return v1.Plan{Messages: []v1.ApiCallRc{rc}}, nil
}

func (s *Service) backupPath(name string) (string, error) {
	if name == "" {
		name = "linstordb-backup-" + time.Now().UTC().Format("20060102T150405Z")
	}
	if !backupNamePattern.MatchString(name) {
		return "", apierror.New(v1.FailInvalidRequest, "'%s' is not a valid backup name.", name).
			Because("field 'backup_name' must start with a letter or digit and may contain only letters, digits, "+
				"'_', '-' and '.'").
			Fix("Specify a file name without a directory; the backup is written to %s.", s.BackupDir)
	}
	if s.BackupDir == "" {
		return "", apierror.New(v1.FailUnknownError, "Cannot back up the database to a file.").
			Because("this controller stores nothing on disk").
			Fix("Use an on-disk database; see [db] in linstor.toml.")
	}
	return filepath.Join(s.BackupDir, strings.TrimSuffix(name, ".json")+".json"), nil
}
