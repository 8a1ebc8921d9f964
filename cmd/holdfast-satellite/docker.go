package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/satellite/docker"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
)

// dockerCommand is the subcommand that runs the volume driver for the local Docker daemon.
const dockerCommand = "docker-volume"

const (
	// dockerPluginDir is the directory in which Docker discovers drivers. NAME.sock is the driver NAME.
	dockerPluginDir = "/run/docker/plugins"
	dockerRootDir   = "/run/holdfast-docker"
)

// runDockerDriver serves volumes to Docker until it receives SIGINT or SIGTERM. Mounted volumes stay mounted.
func runDockerDriver(st daemon.Streams, args []string) int {
	flags := flag.NewFlagSet(binaryName+" "+dockerCommand, flag.ContinueOnError)
	flags.SetOutput(st.Err)
	name := flags.String("name", "linstor",
		"name of the volume driver; use linbit/linstor-docker-volume to take over the volumes of LINSTOR's plugin")
	file := flags.String("config", "/etc/linstor/docker-volume.conf",
		"configuration file with the controller addresses and volume defaults")
	if err := flags.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return daemon.ExitOK
		}
		return daemon.ExitUsage
	}
	if flags.NArg() > 0 || !filepath.IsLocal(*name) {
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName,
			fmt.Errorf("%s accepts only the options --name (a name, not a path) and --config", dockerCommand))
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	node, err := os.Hostname()
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, binaryName, err)
	}
	if s, err := load(nil); err == nil {
		node = cmp.Or(s.Node, node)
	}
	cfg, err := docker.LoadConfig(*file, node, os.Getenv)
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, binaryName, err)
	}
	cfg.Host, cfg.Root = oshost.New(), dockerRootDir
	cfg.Log = logging.New(st.Err, logging.Resolve(logging.Format("auto"), os.Getenv("JOURNAL_STREAM"), os.Stderr),
		slog.LevelInfo)
	if err := docker.Serve(ctx, cfg, filepath.Join(dockerPluginDir, *name+".sock")); err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
	}
	return daemon.ExitOK
}
