package admin

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt/linstordb"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt/switchover"
	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

const adoptUsage = `Migrates a running cluster from LINSTOR to Holdfast, or back. Volumes stay in use.
Run one of these commands as root on the LINSTOR controller host:
  adopt inspect [FILE]  report what can and cannot be imported; changes nothing
  adopt shadow [FILE]   compare each node with Holdfast's desired state while LINSTOR is running
  adopt switch          stop the LINSTOR daemons and start the Holdfast daemons on all nodes
  adopt revert          export the Holdfast database to LINSTOR and start the LINSTOR daemons
  adopt status          show the migration stage and the next steps
FILE is LINSTOR's H2 file (*.mv.db), an SQL script of it, or the JSON from 'linstor-database export-db'.
Without FILE, the database configured in linstor.toml is read; all backends are supported.
Options:
  --without NODE,...    skip offline nodes; run the command again when they are back online
  --accept ID,...       accept the reported differences with these IDs
  --ssh COMMAND         command used to reach the nodes (default: ` + remoteshell.DefaultSSH + `)`

// Adopt implements the "adopt" subcommand. It reads the controller's configuration from the same location as
// the systemd unit.
func Adopt(st daemon.Streams, args []string) int {
	s := &switchover.Switchover{
		Run:        linstordb.Execute,
		IsLocal:    isLocal,
		ReadBinary: readBinary,
		Version:    version.Get().String(),
		Confirm:    confirmDatabase,
		Out:        st.Out,
	}
	subcommand, file, err := parseAdoptArgs(s, args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(st.Out, adoptUsage)
		return daemon.ExitOK
	}
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName, fmt.Errorf("%w\n%s", err, adoptUsage))
	}
	c, err := Load(nil)
	if code, proceed := daemon.HandleStartup(st, binaryName, s.Version, c, err); !proceed {
		return code
	}
	s.CheckHTTPSPort = func(ctx context.Context) error { return checkHTTPSPort(ctx, c.DefaultHTTPSAddr()) }
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	db := linstordb.Databases{Settings: c, Dir: filepath.Join(filepath.Dir(c.DB.Path), "adopt"), Out: st.Out}
	s.Databases, s.Checkpoint = db, filepath.Join(db.Dir, "checkpoint.json")
	if err := runAdopt(ctx, s, db, subcommand, file); err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
	}
	return daemon.ExitOK
}

// parseAdoptArgs parses the options, which may appear at any position, into s and returns the positional
// arguments.
func parseAdoptArgs(s *switchover.Switchover, args []string) (subcommand, file string, err error) {
	flags := flag.NewFlagSet("adopt", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Func("accept", "", func(v string) error {
		s.Accept = append(s.Accept, strings.Split(v, ",")...)
		return nil
	})
	flags.Func("without", "", func(v string) error {
		s.Without = append(s.Without, strings.Split(v, ",")...)
		return nil
	})
	ssh := flags.String("ssh", "", "")
	var positional []string
	for err = flags.Parse(args); err == nil && flags.NArg() > 0; err = flags.Parse(flags.Args()[1:]) {
		positional = append(positional, flags.Arg(0))
	}
	if err != nil {
		return "", "", err
	}
	if len(positional) == 0 {
		return "", "", errors.New("missing subcommand")
	}
	s.SSH = strings.Fields(cmp.Or(strings.TrimSpace(*ssh), remoteshell.DefaultSSH))
	// The limit includes the subcommand itself, so an unknown subcommand is rejected as well.
	maxArgs := map[string]int{"inspect": 2, "shadow": 2, "switch": 1, "revert": 1, "status": 1}[positional[0]]
	if len(positional) > maxArgs {
		return "", "", fmt.Errorf("unexpected argument %q", positional[maxArgs])
	}
	return positional[0], strings.Join(positional[1:], ""), nil
}

func runAdopt(
	ctx context.Context, s *switchover.Switchover, db linstordb.Databases, subcommand, file string,
) (err error) {
	switch subcommand {
	case "inspect", "shadow":
		if file == "" {
			file = linstordb.H2File(db.Settings)
			printAgeOfH2File(s.Out, file)
		}
		conv, err := linstordb.Read(ctx, file, db.Settings.MasterPassphrase)
		if err != nil {
			return err
		}
		if subcommand == "inspect" {
			conv.Print(s.Out)
			return nil
		}
		return s.Shadow(ctx, conv.Cluster)
	case "switch":
		err = withDirLock(db.Dir, func() error { return s.Switch(ctx) })
	case "revert":
		err = withDirLock(db.Dir, func() error { return s.Revert(ctx) })
	}
	current, stageErr := s.Stage()
	if stageErr == nil {
		fmt.Fprintln(s.Out, current.Explain())
	}
	return cmp.Or(err, stageErr)
}

// printAgeOfH2File warns that a running LINSTOR can keep committed changes in memory for minutes. A switch is not
// affected, because it stops LINSTOR first.
func printAgeOfH2File(out io.Writer, file string) {
	if info, err := os.Stat(file); err == nil {
		fmt.Fprintf(out, "note: LINSTOR last wrote its database at %s. If it is incomplete or later changes are "+
			"missing, run 'linstor controller backupdb before-holdfast' first.\n", info.ModTime().Format(time.DateTime))
	}
}

func checkHTTPSPort(ctx context.Context, address string) error {
	if address == "" {
		return nil
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", daemon.AdaptWildcard(address))
	if err != nil {
		return fmt.Errorf("the controller cannot serve HTTPS, which clients with tokens need; free the port: %w", err)
	}
	return l.Close()
}
