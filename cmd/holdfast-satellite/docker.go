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

// dockerCommand is the volume driver for the Docker daemon of this host.
const dockerCommand = "docker-volume"

const (
	// dockerPlugins is where the Docker daemon looks for drivers: NAME.sock is the driver NAME.
	dockerPlugins = "/run/docker/plugins"
	dockerRoot    = "/run/holdfast-docker"
)

// dockerVolume serves volumes to Docker until it is told to stop. What is mounted stays.
func dockerVolume(st daemon.Streams, args []string) int {
	words := flag.NewFlagSet(program+" "+dockerCommand, flag.ContinueOnError)
	words.SetOutput(st.Err)
	name := words.String("name", "linstor", "name of the volume driver; linbit/linstor-docker-volume takes over volumes of LINSTOR's plugin")
	file := words.String("config", "/etc/linstor/docker-volume.conf", "file with the controllers and the defaults of volumes")
	if err := words.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return daemon.ExitOK
		}
		return daemon.ExitUsage
	}
	if words.NArg() > 0 || !filepath.IsLocal(*name) {
		return daemon.Fail(st.Err, daemon.ExitUsage, program, fmt.Errorf("%s takes the options --name, which is a name and no path, and --config", dockerCommand))
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	node, err := os.Hostname()
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, program, err)
	}
	if s, err := load(nil); err == nil {
		node = cmp.Or(s.Node, node)
	}
	cfg, err := docker.LoadConfig(*file, node, os.Getenv)
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, program, err)
	}
	cfg.Host, cfg.Root = oshost.New(), dockerRoot
	cfg.Log = logging.New(st.Err, logging.Resolve(logging.Format("auto"), os.Getenv("JOURNAL_STREAM"), os.Stderr), slog.LevelInfo)
	if err := docker.Serve(ctx, cfg, filepath.Join(dockerPlugins, *name+".sock")); err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, program, err)
	}
	return daemon.ExitOK
}
