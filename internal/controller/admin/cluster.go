package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt/linstordb"
	"github.com/holdfast-storage/holdfast/internal/controller/bootstrap"
	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

const clusterUsage = `usage: holdfast-controller cluster init {--nodes HOST,... | --local} [options]
Installs a cluster over ssh, or on this host. 'holdfast cluster init --help' describes the options.`

// The exit codes of "cluster init" are those of the holdfast command, which passes them on.
const (
	exitInitFailed = 1
	exitInitUsage  = 2
)

// Cluster implements the "cluster" subcommand: "init", and "relay", which init runs on the first host.
func Cluster(st daemon.Streams, args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if len(args) == 1 && args[0] == "relay" {
		if err := relay(ctx, st); err != nil {
			return daemon.Fail(st.Err, daemon.ExitCritical, "holdfast cluster", err)
		}
		return daemon.ExitOK
	}
	installer, err := parseClusterArgs(ctx, st, args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(st.Out, clusterUsage)
		return daemon.ExitOK
	}
	if err != nil {
		return daemon.Fail(st.Err, exitInitUsage, binaryName, fmt.Errorf("%w\n%s", err, clusterUsage))
	}
	if err := installer.Validate(); err != nil {
		return daemon.Fail(st.Err, exitInitUsage, "holdfast cluster", err)
	}
	if err := installer.Run(ctx); err != nil {
		return daemon.Fail(st.Err, exitInitFailed, "holdfast cluster", err)
	}
	return daemon.ExitOK
}

func parseClusterArgs(ctx context.Context, st daemon.Streams, args []string) (*bootstrap.Installer, error) {
	in := &bootstrap.Installer{Version: version.Get().Number, Out: st.Out}
	flags := flag.NewFlagSet("cluster", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.IntVar(&in.Controllers, "controllers", 1, "")
	flags.BoolVar(&in.Local, "local", false, "")
	flags.BoolVar(&in.DryRun, "dry-run", false, "")
	flags.Func("device", "", func(v string) error { in.Devices = append(in.Devices, v); return nil })
	nodes, release, ssh := flags.String("nodes", "", ""), flags.String("release", ".", ""), flags.String("ssh", "", "")
	yes := flags.Bool("yes", false, "")
	args, isInit := daemon.CutFlag(args, "init")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if !isInit || flags.NArg() > 0 {
		return nil, errors.New("expected the subcommand init and its options")
	}
	if in.Local && (*ssh != "" || *release != ".") {
		return nil, errors.New("--local uses the installed binaries; omit --ssh and --release")
	}
	if *nodes != "" {
		in.Nodes = strings.Split(*nodes, ",")
	}
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cannot find the directory of this binary: %w", err)
	}
	in.BinDir, in.Release = filepath.Dir(self), os.DirFS(cmp.Or(*release, "."))
	in.Shell = remoteshell.Shell{
		Run: linstordb.Execute,
		SSH: strings.Fields(cmp.Or(strings.TrimSpace(*ssh), remoteshell.DefaultSSH)),
	}
	in.Confirm = func() error {
		if *yes {
			return nil
		}
		return confirm(ctx, st)
	}
	return in, nil
}

// confirm asks the user to confirm a plan.
func confirm(ctx context.Context, st daemon.Streams) error {
	fmt.Fprint(st.Out, "Proceed? [y/N] ")
	answers := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(st.In).ReadString('\n') // the end of the input means no
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
	}
	return errors.New("not confirmed, so nothing was changed; --yes skips the question")
}

// relay passes an API request to the local controller, with root's token.
func relay(ctx context.Context, st daemon.Streams) error {
	c, err := Load(nil)
	if err != nil {
		return err
	}
	token, err := os.ReadFile(c.Access.TokenFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot read root's token: %w", err)
	}
	host := c.HTTP.Address
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	address := net.JoinHostPort(host, strconv.Itoa(c.HTTP.Port))
	return bootstrap.Relay(ctx, st.In, st.Out, address, client.ParseToken(token))
}
