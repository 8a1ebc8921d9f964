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

// move takes the running controller from its database to the database that the settings name by now.
func (d dbCommand) move(ctx context.Context, c *config.Controller) error {
	if len(d.files) > 0 {
		return &config.UsageError{Message: dbUsage}
	}
	if dbconfig.MemberDir(c).Present() {
		return apierror.New(v1.FailInvalidRequest, "Nothing was moved.").Because("the controllers keep the database themselves").
			Fix("Remove the other members, and run 'holdfast-controller member dissolve' before you change the section [db].")
	}
	err := order{Verb: "move", To: c.DB.RedactedURL(), Force: d.force}.give(ctx, c, d.Out)
	if errors.Is(err, errNotRunning) {
		return apierror.New(v1.FailInvalidRequest, "Nothing was moved.").Because("%v", err).
			Fix("Use 'db export' with the former settings, and 'db import' with the new settings.")
	}
	return err
}

// giveBack writes the database as one of LINSTOR's.
func (d dbCommand) giveBack(ctx context.Context, passphrase string) error {
	if len(d.files) != 2 {
		return &config.UsageError{Message: dbUsage}
	}
	w, err := linstordb.LoadWorld(ctx, d.place, d.Out)
	if err != nil {
		return err
	}
	var findings []adopt.Finding
	err = secretFile(d.files[1], func(out io.Writer) (err error) {
		findings, err = linstordb.Write(w, d.files[0], passphrase, out)
		return errors.Join(err, adopt.Blocked(findings))
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "written for LINSTOR: %d nodes, %d storage pools, %d resource definitions, %d resources\n", w.Nodes.Len(), w.Pools.Len(), w.Definitions.Len(), w.Resources.Len())
	for _, f := range findings {
		fmt.Fprintf(d.Out, "note: %s\n", f)
	}
	return nil
}
