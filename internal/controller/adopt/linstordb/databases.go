package linstordb

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt/switchover"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// Databases implements switchover.Databases for the databases in this host's configuration.
type Databases struct {
	Settings *config.Controller
	// Dir is the directory for the exports, which contain all secrets of the cluster.
	Dir string
	Out io.Writer
}

func (d Databases) fromLinstorPath() string { return filepath.Join(d.Dir, "from-linstor.json") }

func (d Databases) toLinstorPath() string { return filepath.Join(d.Dir, "to-linstor.json") }

// ExportLinstor implements switchover.Databases.
func (d Databases) ExportLinstor(ctx context.Context) (switchover.Cluster, error) {
	export, err := exportLinstor(ctx)
	if err != nil {
		return switchover.Cluster{}, err
	}
	conv, err := Convert(export, d.Settings.MasterPassphrase)
	if err != nil {
		return switchover.Cluster{}, err
	}
	fmt.Fprintln(d.Out, conv.summary())
	return conv.Cluster, atomicfile.Write(d.fromLinstorPath(), export)
}

// ImportHoldfast implements switchover.Databases.
func (d Databases) ImportHoldfast(ctx context.Context) error {
	conv, err := Read(ctx, d.fromLinstorPath(), "")
	if err != nil {
		return err
	}
	db, closeDB, err := dbconfig.Open(ctx, d.Settings)
	if err != nil {
		return err
	}
	defer closeDB()
	r, err := db.Import(ctx, &conv.Document, true)
	if err != nil {
		return err
	}
	if r.Backup != "" {
		fmt.Fprintf(d.Out, "The previous Holdfast database was saved to %s\n", r.Backup)
	}
	return dbconfig.RecordLastUsed(d.Settings)
}

// ExportHoldfast implements switchover.Databases.
func (d Databases) ExportHoldfast(ctx context.Context) (c switchover.Cluster, err error) {
	db, closeDB, err := dbconfig.Open(ctx, d.Settings)
	if err != nil {
		return c, err
	}
	defer closeDB()
	if c.World, err = LoadWorld(ctx, db, d.Out); err != nil {
		return c, err
	}
	var export bytes.Buffer
	if c.Findings, err = Write(c.World, d.fromLinstorPath(), d.Settings, &export); err != nil {
		return c, err
	}
	return c, atomicfile.Write(d.toLinstorPath(), export.Bytes())
}

// TryImportLinstor implements switchover.Databases.
func (d Databases) TryImportLinstor(ctx context.Context) error {
	dir := filepath.Join(d.Dir, "trial")
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	settings := fmt.Appendf(nil, "[db]\nuser = \"linstor\"\npassword = \"linstor\"\nconnection_url = %q\n",
		"jdbc:h2:"+filepath.Join(dir, "db"))
	if err := atomicfile.Write(filepath.Join(dir, "linstor.toml"), settings); err != nil {
		return err
	}
	return runLinstorDatabase(ctx, "import-db", d.toLinstorPath(), "--config-directory", dir)
}

// ImportLinstor implements switchover.Databases.
func (d Databases) ImportLinstor(ctx context.Context) error {
	db, closeDB, err := dbconfig.Open(ctx, d.Settings)
	if err != nil {
		return err
	}
	defer closeDB()
	if err := dbconfig.CheckUnused(ctx, db); err != nil {
		return err
	}
	backupPath := filepath.Join(d.Dir, "linstor-until-"+time.Now().UTC().Format("20060102T150405Z")+".json")
	if err := runLinstorDatabase(ctx, "export-db", backupPath); err != nil {
		// An interrupted import may have left the database unreadable.
		fmt.Fprintf(d.Out,
			"The previous LINSTOR database cannot be backed up (%v); %s contains its state at the time of the switch\n",
			err, d.fromLinstorPath())
	} else {
		fmt.Fprintf(d.Out, "The previous LINSTOR database was saved to %s\n", backupPath)
	}
	return runLinstorDatabase(ctx, "import-db", d.toLinstorPath())
}
