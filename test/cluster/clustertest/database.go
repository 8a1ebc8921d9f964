package clustertest

import (
	"bytes"

	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
)

// ComparisonPath is the API path at which safe mode is reviewed and ended.
const ComparisonPath = "/v1/controller/comparison"

// BackUpDatabase returns a function that restores the current state of the database like "db import --force", and
// restarts the controller in safe mode.
func (c *Cluster) BackUpDatabase() (restore func()) {
	c.t.Helper()
	var backup bytes.Buffer
	if err := dbadmin.ExportOpen(c.t.Context(), c.Disk().Open(), c.Controller().Engine().Epoch(), &backup); err != nil {
		c.t.Fatal(err)
	}
	return func() {
		c.t.Helper()
		c.StopController()
		db := dbadmin.Server{Store: c.Disk().Open(), BackupDir: c.t.TempDir()}
		if _, err := db.Import(c.t.Context(), bytes.NewReader(backup.Bytes()), true); err != nil {
			c.t.Fatal(err)
		}
		c.StartController()
	}
}
