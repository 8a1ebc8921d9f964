package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt/linstordb"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

const dbUsage = `write one of
  db check [--json]             see whether the database is sound; changes nothing
  db repair [--json]            move aside what is damaged; deletes nothing
  db export [FILE]              write all records as JSON (default: standard output)
  db import [--force] FILE      put the records of an export in place ("-" reads standard input);
                                FILE may also be what LINSTOR's 'linstor-database export-db' has written
  db restore-to-time [--force] TIME
                                put the state of a moment in place, such as "2026-12-24 18:00", from the
                                automatic copies beside the database and the changes since
  db move [--force]             take the running controller to the database that linstor.toml names by
                                now; calls wait meanwhile
  db export-linstor EXPORT FILE
                                write the records as LINSTOR's 'linstor-database import-db' takes them;
                                EXPORT is what LINSTOR wrote before the cluster was taken over
The options of the daemon, such as -c DIR or --set db.path=FILE, come before FILE.`

// DB is the subcommand "db": looking after the database file.
func DB(st daemon.Streams, args []string) int {
	verb := ""
	if len(args) > 0 {
		verb, args = args[0], args[1:]
	}
	args, asJSON := daemon.CutFlag(args, "--json")
	args, force := daemon.CutFlag(args, "--force")
	c, err := Load(args)
	if code, goOn := daemon.HandleStartup(st, program, version.Get().String(), c, err); !goOn {
		return code
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	place, done, err := dbconfig.Open(ctx, c)
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, program, err)
	}
	defer done()
	if server, ok := place.(dbadmin.Server); ok && force && strings.HasPrefix(c.DB.URL, "k8s") {
		// The command runs in the controller's pod, so the controller cannot be stopped first.
		server.Displace = true
		place = server
	}
	d := dbCommand{Streams: st, place: place, asJSON: asJSON, force: force, files: c.Args}
	switch verb {
	case "check":
		err = d.check(ctx)
	case "repair":
		err = d.repair(ctx)
	case "export":
		err = d.export(ctx)
	case "import":
		if err = d.restore(ctx); err == nil {
			err = dbconfig.RecordLastUsed(c)
		}
	case "restore-to-time":
		err = d.rewind(ctx, filepath.Dir(c.DB.Path))
	case "move":
		err = d.move(ctx, c)
	case "export-linstor":
		err = d.giveBack(ctx, c.MasterPassphrase)
	default:
		err = &config.UsageError{Message: dbUsage}
	}
	var usage *config.UsageError
	switch {
	case err == nil:
		return daemon.ExitOK
	case errors.As(err, &usage):
		return daemon.Fail(st.Err, daemon.ExitUsage, program, err)
	case errors.Is(err, dbconfig.ErrDamaged):
		return daemon.ExitCritical
	}
	return daemon.Fail(st.Err, daemon.ExitCritical, program, err)
}

type dbCommand struct {
	daemon.Streams
	place  dbadmin.Place
	asJSON bool
	force  bool
	files  []string
}

// answer prints a result as text or JSON.
func (d dbCommand) answer(result interface{ WriteText(io.Writer) error }) error {
	if !d.asJSON {
		return result.WriteText(d.Out)
	}
	enc := json.NewEncoder(d.Out)
	enc.SetIndent("", "  ")
	return enc.Encode(result)
}

func (d dbCommand) check(ctx context.Context) error {
	if len(d.files) > 0 {
		return &config.UsageError{Message: dbUsage}
	}
	r, err := d.place.Check(ctx)
	if err != nil {
		return err
	}
	if err := d.answer(r); err != nil {
		return err
	}
	if !r.OK {
		return dbconfig.ErrDamaged
	}
	return nil
}

func (d dbCommand) repair(ctx context.Context) error {
	if len(d.files) > 0 {
		return &config.UsageError{Message: dbUsage}
	}
	r, err := d.place.Repair(ctx)
	if err != nil {
		return err
	}
	return d.answer(r)
}

// export writes all that can be read; a damaged database goes as far as it can.
func (d dbCommand) export(ctx context.Context) error {
	if len(d.files) > 1 {
		return &config.UsageError{Message: dbUsage}
	}
	var r dbadmin.Report
	var err error
	if len(d.files) == 0 || d.files[0] == "-" {
		r, err = d.place.Export(ctx, d.Out)
	} else {
		r, err = exportFile(ctx, d.place, d.files[0])
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Err, "exported %d records at revision %d\n", r.Records, r.Rev)
	if r.OK {
		return nil
	}
	for _, p := range r.Unsolved {
		what := "not exported"
		if p.Kind == "" {
			what = "the export has all that can be read, which may not be the whole cluster"
		}
		fmt.Fprintf(d.Err, "%s: %s\n", what, p)
	}
	return dbconfig.ErrDamaged
}

func exportFile(ctx context.Context, db dbadmin.Place, path string) (r dbadmin.Report, err error) {
	err = secretFile(path, func(w io.Writer) error { r, err = db.Export(ctx, w); return err })
	return r, err
}

// secretFile writes a new file that only its owner can read: it holds secrets.
func secretFile(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("make the export file: %w", err)
	}
	if err = errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		// A part of an export must not be taken for one.
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

// input reads the one file of a command; "-" is standard input.
func (d dbCommand) input() ([]byte, error) {
	if len(d.files) != 1 {
		return nil, &config.UsageError{Message: dbUsage}
	}
	if d.files[0] == "-" {
		return io.ReadAll(d.In)
	}
	content, err := os.ReadFile(d.files[0])
	if err != nil {
		return nil, fmt.Errorf("open the export file: %w", err)
	}
	return content, nil
}

func (d dbCommand) restore(ctx context.Context) error {
	content, err := d.input()
	if err != nil {
		return err
	}
	if !linstordb.IsExport(content) {
		return d.putInPlace(ctx, bytes.NewReader(content))
	}
	t, err := linstordb.Convert(content, "")
	if err != nil {
		return err
	}
	t.Print(d.Out)
	return d.putInPlace(ctx, &t.Document)
}

// putInPlace replaces the database by a document, and says what comes next.
func (d dbCommand) putInPlace(ctx context.Context, in io.Reader) error {
	r, err := d.place.Import(ctx, in, d.force)
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "imported %d records into %s at revision %d\n", r.Records, r.Path, r.Rev)
	if r.Copy != "" {
		fmt.Fprintf(d.Out, "the former database is in %s\n", r.Copy)
	}
	if r.HeldBack != "" {
		fmt.Fprintf(d.Out, "The controller will give the nodes no orders yet: %s.\nStart it, see what would change on the nodes with 'linstor controller compare', and agree to it there.\n", r.HeldBack)
	}
	return nil
}
