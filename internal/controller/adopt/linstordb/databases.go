package linstordb

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt/switchover"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// Databases implements switchover.Databases with the databases that this host's settings name.
type Databases struct {
	Settings *config.Controller
	// Dir keeps the exports, which have all secrets of the cluster.
	Dir string
	Out io.Writer
}

func (d Databases) fromLinstor() string { return filepath.Join(d.Dir, "from-linstor.json") }

func (d Databases) toLinstor() string { return filepath.Join(d.Dir, "to-linstor.json") }

// ExportLinstor implements switchover.Databases.
func (d Databases) ExportLinstor(ctx context.Context) (switchover.Cluster, error) {
	export, err := exportLinstor(ctx)
	if err != nil {
		return switchover.Cluster{}, err
	}
	t, err := Convert(export, d.Settings.MasterPassphrase)
	if err != nil {
		return switchover.Cluster{}, err
	}
	fmt.Fprintln(d.Out, t.summary())
	return t.Cluster, atomicfile.Write(d.fromLinstor(), export)
}

// ImportHoldfast implements switchover.Databases.
func (d Databases) ImportHoldfast(ctx context.Context) error {
	t, err := Read(ctx, d.fromLinstor(), "")
	if err != nil {
		return err
	}
	place, done, err := dbconfig.Open(ctx, d.Settings)
	if err != nil {
		return err
	}
	defer done()
	r, err := place.Import(ctx, &t.Document, true)
	if err != nil {
		return err
	}
	if r.Copy != "" {
		fmt.Fprintf(d.Out, "Holdfast's former database is in %s\n", r.Copy)
	}
	return dbconfig.RecordLastUsed(d.Settings)
}

// ExportHoldfast implements switchover.Databases.
func (d Databases) ExportHoldfast(ctx context.Context) (c switchover.Cluster, err error) {
	place, done, err := dbconfig.Open(ctx, d.Settings)
	if err != nil {
		return c, err
	}
	defer done()
	if c.World, err = LoadWorld(ctx, place, d.Out); err != nil {
		return c, err
	}
	var export bytes.Buffer
	if c.Findings, err = Write(c.World, d.fromLinstor(), d.Settings.MasterPassphrase, &export); err != nil {
		return c, err
	}
	return c, atomicfile.Write(d.toLinstor(), export.Bytes())
}

// ImportLinstor implements switchover.Databases.
func (d Databases) ImportLinstor(ctx context.Context) error {
	place, done, err := dbconfig.Open(ctx, d.Settings)
	if err != nil {
		return err
	}
	defer done()
	if err := dbconfig.CheckUnused(ctx, place); err != nil {
		return err
	}
	former := filepath.Join(d.Dir, "linstor-until-"+time.Now().UTC().Format("20060102T150405Z")+".json")
	if err := linstorDatabase(ctx, "export-db", former); err != nil {
		// An import that was cut off may have left it so.
		fmt.Fprintf(d.Out, "LINSTOR's former database cannot be copied (%v); %s has it as it was at the switch\n", err, d.fromLinstor())
	} else {
		fmt.Fprintf(d.Out, "LINSTOR's former database is in %s\n", former)
	}
	return linstorDatabase(ctx, "import-db", d.toLinstor())
}
