package admin

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt/linstordb"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt/switchover"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

const adoptUsage = `Moves a running cluster from LINSTOR to Holdfast, and back; volumes stay in use.
As root on the host of LINSTOR's controller, write one of
  adopt inspect [FILE]   say what would be taken over, and what not; changes nothing
  adopt shadow [FILE]    compare each node with what Holdfast would want there, while LINSTOR runs
  adopt switch           stop LINSTOR's daemons and start Holdfast's, on all nodes
  adopt revert           write LINSTOR's database from Holdfast's, and start LINSTOR's daemons
  adopt status           say where the cluster stands, and how to go on
FILE is LINSTOR's H2 file (*.mv.db), an SQL script of it, or the JSON of 'linstor-database export-db'.
Without FILE the database that linstor.toml names is read, of whichever kind it is.
Options:
  --without NODE,...     leave nodes that are away as they are; repeat the command when they are back
  --accept               go on in spite of the differences and notes that were shown
  --ssh COMMAND          how nodes are reached (default: ` + defaultSSH + `)`

const defaultSSH = "ssh -l root -o BatchMode=yes -o ConnectTimeout=10"

// Adopt is the subcommand "adopt". It takes the daemon's settings from where the units have them.
func Adopt(st daemon.Streams, args []string) int {
	s := &switchover.Switchover{Run: linstordb.Execute, Local: isLocal, Program: readProgram, Version: version.Get().String(), Agree: agree, Out: st.Out}
	stage, file, err := adoptArguments(s, args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(st.Out, adoptUsage)
		return daemon.ExitOK
	}
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitUsage, program, fmt.Errorf("%w\n%s", err, adoptUsage))
	}
	c, err := Load(nil)
	if code, goOn := daemon.HandleStartup(st, program, s.Version, c, err); !goOn {
		return code
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	db := linstordb.Databases{Settings: c, Dir: filepath.Join(filepath.Dir(c.DB.Path), "adopt"), Out: st.Out}
	s.Databases, s.Checkpoint = db, filepath.Join(db.Dir, "checkpoint.json")
	if err := runStage(ctx, s, db, stage, file); err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, program, err)
	}
	return daemon.ExitOK
}

// adoptArguments reads options, which may stand anywhere, into s.
func adoptArguments(s *switchover.Switchover, args []string) (stage, file string, err error) {
	flags := flag.NewFlagSet("adopt", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.BoolVar(&s.Accept, "accept", false, "")
	flags.Func("without", "", func(v string) error { s.Without = append(s.Without, strings.Split(v, ",")...); return nil })
	ssh := flags.String("ssh", "", "")
	var words []string
	for err = flags.Parse(args); err == nil && flags.NArg() > 0; err = flags.Parse(flags.Args()[1:]) {
		words = append(words, flags.Arg(0))
	}
	if err != nil {
		return "", "", err
	}
	if len(words) == 0 {
		return "", "", errors.New("the stage is missing")
	}
	s.SSH = strings.Fields(cmp.Or(strings.TrimSpace(*ssh), defaultSSH))
	if most := map[string]int{"inspect": 2, "shadow": 2, "switch": 1, "revert": 1, "status": 1}[words[0]]; len(words) > most {
		return "", "", fmt.Errorf("%q is not expected", words[most])
	}
	return words[0], strings.Join(words[1:], ""), nil
}

func runStage(ctx context.Context, s *switchover.Switchover, db linstordb.Databases, stage, file string) (err error) {
	switch stage {
	case "inspect", "shadow":
		t, err := linstordb.Read(ctx, cmp.Or(file, linstordb.H2File(db.Settings)), db.Settings.MasterPassphrase)
		if err != nil {
			return err
		}
		if stage == "inspect" {
			t.Print(s.Out)
			return nil
		}
		return s.Shadow(ctx, t.Cluster)
	case "switch":
		err = exclusively(db.Dir, func() error { return s.Switch(ctx) })
	case "revert":
		err = exclusively(db.Dir, func() error { return s.Back(ctx) })
	}
	now, unknown := s.Stage()
	if unknown == nil {
		fmt.Fprintln(s.Out, now.Explain())
	}
	return cmp.Or(err, unknown)
}
