package admin

import (
	"context"
	"errors"
	"fmt"
	"io"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt/linstordb"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// move asks the running controller to move to the database that is now configured.
func (d dbCommand) move(ctx context.Context, c *config.Controller) error {
	if len(d.args) > 0 {
		return &config.UsageError{Message: dbUsage}
	}
	if dbconfig.MemberDir(c).IsMember() {
		return apierror.New(v1.FailInvalidRequest, "The database was not moved.").
			Because("the controllers use the embedded etcd database").
			Fix("Remove the other members and run 'holdfast-controller member dissolve' before you change the " +
				"[db] section.")
	}
	err := controlRequest{Verb: "move", To: c.DB.RedactedURL(), Force: d.force}.send(ctx, c, d.Out)
	if errors.Is(err, errNotRunning) {
		return apierror.New(v1.FailInvalidRequest, "The database was not moved.").Because("%v", err).
			Fix("Run 'db export' with the old settings, then 'db import' with the new settings.")
	}
	return err
}

// exportLinstor writes the database in LINSTOR's export format.
func (d dbCommand) exportLinstor(ctx context.Context, c *config.Controller) error {
	if len(d.args) != 2 {
		return &config.UsageError{Message: dbUsage}
	}
	w, err := linstordb.LoadWorld(ctx, d.db, d.Out)
	if err != nil {
		return err
	}
	var findings []adopt.Finding
	err = writeSecretFile(d.args[1], func(out io.Writer) (err error) {
		findings, err = linstordb.Write(w, d.args[0], c, out)
		return errors.Join(err, adopt.CheckBlocking(findings))
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "exported for LINSTOR: %d nodes, %d storage pools, %d resource definitions, %d resources\n",
		w.Nodes.Len(), w.Pools.Len(), w.Definitions.Len(), w.Resources.Len())
	for _, f := range findings {
		fmt.Fprintf(d.Out, "note: %s\n", f)
	}
	return nil
}
