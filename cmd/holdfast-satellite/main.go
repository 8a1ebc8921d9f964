// Command holdfast-satellite makes and watches the volumes of the node it runs
// on, as the controller asks it to.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost/logged"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/ebs/ec2"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/spdk/spdkrpc"
	"github.com/holdfast-storage/holdfast/internal/satellite/server"
)

const program = "holdfast-satellite"

func main() {
	os.Exit(run(daemon.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}, os.Args[1:]))
}

func run(st daemon.Streams, args []string) int {
	if len(args) == 1 && args[0] == oshost.GuardCommand {
		if err := oshost.RunGuard(st.In, oshost.New()); err != nil {
			return daemon.Fail(st.Err, 1, program, err)
		}
		return 0
	}
	if len(args) > 0 && args[0] == oshost.FreezeCommand {
		if err := oshost.RunFreeze(args[1:], st.In, st.Out); err != nil {
			return daemon.Fail(st.Err, 1, program, err)
		}
		return 0
	}
	if len(args) > 0 && args[0] == reactorCommand {
		return reactor(st, args[1:])
	}
	if len(args) > 0 && args[0] == dockerCommand {
		return dockerVolume(st, args[1:])
	}
	if len(args) > 0 && args[0] == ec2.Name {
		return cloudVolumes(st, args[1:])
	}
	if len(args) > 0 && args[0] == shadowCommand {
		return shadow(st, args[1:])
	}
	if len(args) > 0 && args[0] == spdkrpc.Name {
		return spdkVolumes(st, args[1:])
	}
	if len(args) == 2 && args[0] == specialCommand {
		return special(st, args[1])
	}
	build := version.Get().String()
	s, err := load(args)
	if err == nil {
		args = daemon.CommandFirst(args, s.Rest, "config")
	}
	if len(args) > 0 && args[0] == "config" {
		return daemon.ShowConfig(st, program, build, args[1:], func(a []string) (daemon.Settings, error) { return load(a) })
	}
	if verb, others, ok := memberCommand(args, s.Rest); ok {
		return membership(st, build, verb, others)
	}
	if err == nil && len(s.Rest) > 0 {
		err = &config.UsageError{What: fmt.Sprintf("unknown command %q", s.Rest[0])}
	}
	if code, goOn := daemon.Opening(st, program, build, s, err); !goOn {
		return code
	}
	level := new(slog.LevelVar)
	level.Set(s.Logging.SlogLevel())
	log := logging.New(os.Stderr, logging.Resolve(logging.Format(s.Logging.Format), os.Getenv("JOURNAL_STREAM"), os.Stderr), level)
	for _, w := range s.Warnings() {
		log.Warn("setting", "key", w.Key, "source", w.Where, "why", w.Why)
	}
	cfg, err := configure(s, log)
	cfg.Level = level
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, program, err)
	}
	log.Info("starting", "op", program, "version", build)
	alive := daemon.AnswersHTTP("/")
	if cfg.UserTLS != nil {
		// Only a controller's certificate would get an answer.
		alive = daemon.Always
	}
	return daemon.Run(log, daemon.Systemd(log, alive), func(ctx context.Context, ready func(string)) error {
		cfg.Ready = ready
		return server.Run(ctx, cfg)
	})
}

func load(args []string) (*config.Satellite, error) {
	return config.LoadSatellite(config.Input{Args: args, Getenv: os.Getenv, ReadFile: os.ReadFile, Stat: os.Stat})
}

func configure(s *config.Satellite, log *slog.Logger) (server.Config, error) {
	cfg := server.Config{Listen: daemon.Wildcard(s.Addr()), Node: s.Node, StateDir: s.StateDir, Workers: s.Workers, Plain: s.Plain, ClaimTime: s.ClaimTime, Cluster: s.Cluster,
		Handlers: s.Handlers, FileFolders: s.FileFolders,
		Log: log, Version: version.Get().Number, Host: logged.Host(oshost.New(), log), Disks: oshost.New(), Guard: oshost.Guard,
		Freezer: oshost.Freezer{Dir: filepath.Join(s.StateDir, "frozen")}}
	if !s.SSL() {
		return cfg, nil
	}
	oldest := uint16(tls.VersionTLS12)
	if strings.EqualFold(s.Protocol, "TLSv1.3") {
		oldest = tls.VersionTLS13
	}
	var err error
	var source certs.Source = certs.Files(s.PEM)
	if !s.PEM.Given() {
		source = certs.Keystores(s.Keystores)
	}
	if cfg.UserTLS, err = certs.Server(source, oldest, log); err != nil {
		return cfg, fmt.Errorf("[netcom]: %w", err)
	}
	return cfg, nil
}
