// Command holdfast-satellite creates and monitors the volumes of the local node, as instructed by the
// controller.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
	"github.com/holdfast-storage/holdfast/internal/satellite/drbdcompat"
	"github.com/holdfast-storage/holdfast/internal/satellite/mounts"
	"github.com/holdfast-storage/holdfast/internal/satellite/nodecheck"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost/logged"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/ebs/ec2"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/spdk/spdkrpc"
	"github.com/holdfast-storage/holdfast/internal/satellite/rawimage"
	"github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd"
	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd/launcher"
)

const binaryName = "holdfast-satellite"

func main() {
	if filepath.Base(os.Args[0]) == "Satellite" && slices.Equal(os.Args[1:], []string{"--version"}) {
		// Incus runs LINSTOR's binary, and loads its driver only if it finds this line.
		fmt.Println("Version:", version.Linstor)
	}
	os.Exit(run(daemon.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}, os.Args[1:]))
}

// runStandalone runs the subcommands that parse their own arguments. It reports whether args named such a
// subcommand.
func runStandalone(st daemon.Streams, args []string) (code int, ok bool) {
	if len(args) == 0 {
		return 0, false
	}
	switch command, rest := args[0], args[1:]; {
	case command == oshost.WatchdogCommand && len(rest) == 0:
		return helperExitCode(st, oshost.RunWatchdog(st.In, oshost.New())), true
	case command == oshost.FreezeCommand:
		return helperExitCode(st, oshost.RunFreeze(rest, st.In, st.Out)), true
	case command == oshost.WatchdogServiceCommand:
		return oshost.RunWatchdogService(st, rest, load), true
	case command == tlshd.Command:
		return launcher.Main(st, rest, load), true
	case command == reactorCommand:
		return runReactor(st, rest), true
	case command == dockerCommand:
		return runDockerDriver(st, rest), true
	case command == ec2.Name:
		return runEBSHelper(st, rest), true
	case command == nodecheck.Command:
		return nodecheck.Main(st, rest, load), true
	case command == rawimage.ImportCommand, command == rawimage.ExportCommand:
		return rawimage.Main(st, command, rest, load), true
	case command == mounts.CheckCommand, command == mounts.MountCommand, command == mounts.UnmountCommand:
		return mounts.Main(st, command, rest, load), true
	case command == shadowCommand:
		return runShadow(st, rest), true
	case command == spdkrpc.Name:
		return runSPDKHelper(st, rest), true
	case command == specialCommand && len(rest) == 1:
		return runSpecial(st, rest[0]), true
	}
	return 0, false
}

// helperExitCode prints the error of a helper process, if any, and returns its exit code.
func helperExitCode(st daemon.Streams, err error) int {
	if err != nil {
		return daemon.Fail(st.Err, 1, binaryName, err)
	}
	return daemon.ExitOK
}

func run(st daemon.Streams, args []string) int {
	if code, ok := runStandalone(st, args); ok {
		return code
	}
	build := version.Get().String()
	s, err := load(args)
	if err == nil {
		args = daemon.MoveCommandFirst(args, s.Args, "config")
	}
	if len(args) > 0 && args[0] == "config" {
		return daemon.ShowConfig(st, binaryName, build, args[1:], func(a []string) (daemon.Settings, error) {
			return load(a)
		})
	}
	if verb, verbArgs, ok := findMembershipCommand(args, s.Args); ok {
		return runMembership(st, build, verb, verbArgs)
	}
	if err == nil && len(s.Args) > 0 {
		err = &config.UsageError{Message: fmt.Sprintf("unknown command %q", s.Args[0])}
	}
	if code, proceed := daemon.HandleStartup(st, binaryName, build, s, err); !proceed {
		return code
	}
	level := new(slog.LevelVar)
	level.Set(s.Logging.SlogLevel())
	format := logging.Resolve(logging.Format(s.Logging.Format), os.Getenv("JOURNAL_STREAM"), os.Stderr)
	log := logging.New(os.Stderr, format, level)
	for _, w := range s.Warnings() {
		log.Warn("configuration warning", "key", w.Key, "source", w.Source, "reason", w.Reason)
	}
	cfg, err := configure(s, log)
	cfg.Level = level
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, binaryName, err)
	}
	log.Info("starting", "op", binaryName, "version", build)
	alive := daemon.HTTPProbe("/")
	if cfg.UserTLS != nil {
		// The server responds only to clients with a controller certificate.
		alive = daemon.AlwaysAlive
	}
	return daemon.Run(log, daemon.Systemd(log, alive), func(ctx context.Context, ready func(string)) error {
		cfg.OnReady = ready
		return server.Run(ctx, cfg)
	})
}

func load(args []string) (*config.Satellite, error) {
	return config.LoadSatellite(config.Input{Args: args, Getenv: os.Getenv, ReadFile: os.ReadFile, Stat: os.Stat})
}

func configure(s *config.Satellite, log *slog.Logger) (server.Config, error) {
	host := oshost.New()
	helpers := oshost.Helpers{Socket: oshost.WatchdogSocket(s), Owner: rand.Text(), Log: log}
	cfg := server.Config{
		Listen:          daemon.AdaptWildcard(s.Addr()),
		Node:            s.Node,
		StateDir:        s.StateDir,
		Workers:         s.Workers,
		DisableTLS:      s.DisableTLS,
		ClaimTime:       s.ClaimWindow,
		Cluster:         s.Cluster,
		Handlers:        s.Handlers,
		ExtFileDirs:     s.ExtFileDirs,
		Log:             log,
		Version:         version.Get().Number,
		Host:            logged.Host(drbdcompat.Host(host), log),
		SetStallTimeout: host.SetStallTimeout,
		Disks:           oshost.New(),
		ProbeTLS:        func() (tlshd.Daemons, error) { return tlshd.Probe(s.StateDir) },
		StartWatchdog:   helpers.StartWatchdog,
		Freezer:         oshost.Freezer{Dir: filepath.Join(s.StateDir, "frozen"), Helpers: helpers},
	}
	if s.WriteToken {
		cfg.TokenFile = client.TokenFile
	}
	cfg.EnableMounts()
	err := cfg.LoadUserTLS(s)
	return cfg, err
}
