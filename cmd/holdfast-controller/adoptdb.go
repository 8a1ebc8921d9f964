package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt/switchover"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// databases implements switchover.Databases with the databases that this host's settings name.
type databases struct {
	settings *config.Controller
	// dir keeps the exports, which have all secrets of the cluster.
	dir string
	out io.Writer
}

func (d databases) fromLinstor() string { return filepath.Join(d.dir, "from-linstor.json") }

func (d databases) toLinstor() string { return filepath.Join(d.dir, "to-linstor.json") }

// ExportLinstor implements switchover.Databases.
func (d databases) ExportLinstor(ctx context.Context) (switchover.Cluster, error) {
	export, err := exportLinstor(ctx)
	if err != nil {
		return switchover.Cluster{}, err
	}
	t, err := convert(export, d.settings.MasterPassphrase)
	if err != nil {
		return switchover.Cluster{}, err
	}
	fmt.Fprintln(d.out, t.summary())
	return t.Cluster, atomicfile.Write(d.fromLinstor(), export)
}

// ImportHoldfast implements switchover.Databases.
func (d databases) ImportHoldfast(ctx context.Context) error {
	t, err := readLinstor(ctx, d.fromLinstor(), "")
	if err != nil {
		return err
	}
	place, done, err := placeOf(ctx, d.settings)
	if err != nil {
		return err
	}
	defer done()
	r, err := place.Import(ctx, &t.document, true)
	if err != nil {
		return err
	}
	if r.Copy != "" {
		fmt.Fprintf(d.out, "Holdfast's former database is in %s\n", r.Copy)
	}
	return noteDatabase(d.settings)
}

// ExportHoldfast implements switchover.Databases.
func (d databases) ExportHoldfast(ctx context.Context) (c switchover.Cluster, err error) {
	place, done, err := placeOf(ctx, d.settings)
	if err != nil {
		return c, err
	}
	defer done()
	if c.World, err = worldOf(ctx, place, d.out); err != nil {
		return c, err
	}
	var export bytes.Buffer
	if c.Findings, err = writeForLinstor(c.World, d.fromLinstor(), d.settings.MasterPassphrase, &export); err != nil {
		return c, err
	}
	return c, atomicfile.Write(d.toLinstor(), export.Bytes())
}

// ImportLinstor implements switchover.Databases.
func (d databases) ImportLinstor(ctx context.Context) error {
	place, done, err := placeOf(ctx, d.settings)
	if err != nil {
		return err
	}
	defer done()
	if err := unused(ctx, place); err != nil {
		return err
	}
	former := filepath.Join(d.dir, "linstor-until-"+time.Now().UTC().Format("20060102T150405Z")+".json")
	if err := linstorDatabase(ctx, "export-db", former); err != nil {
		// An import that was cut off may have left it so.
		fmt.Fprintf(d.out, "LINSTOR's former database cannot be copied (%v); %s has it as it was at the switch\n", err, d.fromLinstor())
	} else {
		fmt.Fprintf(d.out, "LINSTOR's former database is in %s\n", former)
	}
	return linstorDatabase(ctx, "import-db", d.toLinstor())
}
