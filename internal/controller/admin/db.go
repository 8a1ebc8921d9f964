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

const dbUsage = `expected one of these commands:
  db check [--json]             check the integrity of the database; changes nothing
  db repair [--json]            quarantine damaged data; deletes nothing
  db export [FILE]              write all records as JSON (default: standard output)
  db import [--force] FILE      replace the database with an export ("-" reads standard input);
                                FILE may also be the output of LINSTOR's 'linstor-database export-db'
  db restore-to-time [--force] TIME
                                restore the state at a point in time, such as "2026-12-24 18:00", from
                                the automatic database backups and the change log
  db restore-from-s3 [--force] URL
                                restore the newest automatic backup in a bucket, such as
                                https://s3.example.com/BUCKET; reads AWS_ACCESS_KEY_ID,
                                AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_CA_BUNDLE and MASTER_PASSPHRASE
  db move [--force]             copy all records to the database now configured in linstor.toml, and
                                switch the running controller to it; API requests wait during the move
  db export-linstor EXPORT FILE
                                write the records in the format of LINSTOR's 'linstor-database import-db';
                                EXPORT is the LINSTOR export from which the cluster was adopted
Daemon options, such as -c DIR or --set db.path=FILE, must precede FILE.`

// printHelp prints the usage error of a subcommand as its help.
func printHelp(st daemon.Streams, usage string) int {
	_, commands, _ := strings.Cut(usage, "\n")
	fmt.Fprintf(st.Out, "usage: %s COMMAND [options]\n\n%s\n", binaryName, commands)
	return daemon.ExitOK
}

// DB implements the "db" subcommand, which maintains the database.
func DB(st daemon.Streams, args []string) int {
	if daemon.WantsHelp(args) {
		return printHelp(st, dbUsage)
	}
	verb := ""
	if len(args) > 0 {
		verb, args = args[0], args[1:]
	}
	args, asJSON := daemon.CutFlag(args, "--json")
	args, force := daemon.CutFlag(args, "--force")
	c, err := Load(args)
	if code, proceed := daemon.HandleStartup(st, binaryName, version.Get().String(), c, err); !proceed {
		return code
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	db, closeDB, err := dbconfig.Open(ctx, c)
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
	}
	defer closeDB()
	if server, ok := db.(dbadmin.Server); ok && force && strings.HasPrefix(c.DB.URL, "k8s") {
		// On Kubernetes, the command runs in the controller's pod, so the controller cannot be stopped first.
		// Let the import take the lease from the running controller instead.
		server.PreemptLeader = true
		db = server
	}
	d := dbCommand{Streams: st, db: db, asJSON: asJSON, force: force, args: c.Args}
	switch verb {
	case "check":
		err = d.check(ctx)
	case "repair":
		err = d.repair(ctx)
	case "export":
		err = d.export(ctx)
	case "import":
		if err = d.importFile(ctx); err == nil {
			err = dbconfig.RecordLastUsed(c)
		}
	case "restore-to-time":
		err = d.restoreToTime(ctx, filepath.Dir(c.DB.Path))
	case "restore-from-s3":
		err = d.restoreFromS3(ctx, c)
	case "move":
		err = d.move(ctx, c)
	case "export-linstor":
		err = d.exportLinstor(ctx, c)
	default:
		err = &config.UsageError{Message: dbUsage}
	}
	var usage *config.UsageError
	switch {
	case err == nil:
		return daemon.ExitOK
	case errors.As(err, &usage):
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName, err)
	case errors.Is(err, dbconfig.ErrDamaged):
		return daemon.ExitCritical
	}
	return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
}

type dbCommand struct {
	daemon.Streams
	db     dbadmin.Database
	asJSON bool
	force  bool
	args   []string
}

// printResult prints a result as text or JSON.
func (d dbCommand) printResult(result interface{ WriteText(io.Writer) error }) error {
	if !d.asJSON {
		return result.WriteText(d.Out)
	}
	enc := json.NewEncoder(d.Out)
	enc.SetIndent("", "  ")
	return enc.Encode(result)
}

func (d dbCommand) check(ctx context.Context) error {
	if len(d.args) > 0 {
		return &config.UsageError{Message: dbUsage}
	}
	r, err := d.db.Check(ctx)
	if err != nil {
		return err
	}
	if err := d.printResult(r); err != nil {
		return err
	}
	if !r.OK {
		return dbconfig.ErrDamaged
	}
	return nil
}

func (d dbCommand) repair(ctx context.Context) error {
	if len(d.args) > 0 {
		return &config.UsageError{Message: dbUsage}
	}
	r, err := d.db.Repair(ctx)
	if err != nil {
		return err
	}
	return d.printResult(r)
}

// export writes all readable records, even if the database is damaged.
func (d dbCommand) export(ctx context.Context) error {
	if len(d.args) > 1 {
		return &config.UsageError{Message: dbUsage}
	}
	var r dbadmin.Report
	var err error
	if len(d.args) == 0 || d.args[0] == "-" {
		r, err = d.db.Export(ctx, d.Out)
	} else {
		r, err = exportFile(ctx, d.db, d.args[0])
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Err, "exported %d records at revision %d\n", r.Records, r.Rev)
	if r.OK {
		return nil
	}
	for _, p := range r.Unresolved {
		label := "not exported"
		if p.Kind == "" {
			label = "the export contains all readable records, but may be incomplete"
		}
		fmt.Fprintf(d.Err, "%s: %s\n", label, p)
	}
	return dbconfig.ErrDamaged
}

func exportFile(ctx context.Context, db dbadmin.Database, path string) (r dbadmin.Report, err error) {
	err = writeSecretFile(path, func(w io.Writer) error { r, err = db.Export(ctx, w); return err })
	return r, err
}

// writeSecretFile creates a new file for secret data, readable only by its owner.
func writeSecretFile(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("cannot create the export file: %w", err)
	}
	if err = errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		// A partial export must not be mistaken for a complete export.
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

// readInput reads the command's single file argument. "-" means standard input.
func (d dbCommand) readInput() ([]byte, error) {
	if len(d.args) != 1 {
		return nil, &config.UsageError{Message: dbUsage}
	}
	if d.args[0] == "-" {
		return io.ReadAll(d.In)
	}
	content, err := os.ReadFile(d.args[0])
	if err != nil {
		return nil, fmt.Errorf("cannot read the export file: %w", err)
	}
	return content, nil
}

func (d dbCommand) importFile(ctx context.Context) error {
	content, err := d.readInput()
	if err != nil {
		return err
	}
	if !linstordb.IsExport(content) {
		return d.importDocument(ctx, bytes.NewReader(content))
	}
	conv, err := linstordb.Convert(content, "")
	if err != nil {
		return err
	}
	conv.Print(d.Out)
	return d.importDocument(ctx, &conv.Document)
}

// importDocument replaces the database with an export document and prints the next steps.
func (d dbCommand) importDocument(ctx context.Context, in io.Reader) error {
	r, err := d.db.Import(ctx, in, d.force)
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "imported %d records into %s at revision %d\n", r.Records, r.Path, r.Rev)
	if r.Backup != "" {
		fmt.Fprintf(d.Out, "the previous database was saved to %s\n", r.Backup)
	}
	if r.SafeModeReason != "" {
		fmt.Fprintf(d.Out,
			"The controller will start in safe mode: %s.\nStart it, "+
				"review the pending changes with 'holdfast controller compare', then run that command with "+
				"--confirm.\n",
			r.SafeModeReason)
	}
	return nil
}
