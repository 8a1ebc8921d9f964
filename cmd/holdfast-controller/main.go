// Command holdfast-controller keeps the cluster's state and serves the API.
// Subcommands show its configuration and look after its database.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/admin"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt/linstordb"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/satlink/special"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/controller/store/crd"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

const program = "holdfast-controller"

// recentLog is how much of the log is kept in memory for support reports, in bytes.
const recentLog = 1 << 20

func main() {
	args := os.Args[1:]
	if filepath.Base(os.Args[0]) == linstordb.ToolName {
		args = likeUpstream(args)
	}
	os.Exit(run(daemon.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}, args))
}

func run(st daemon.Streams, args []string) int {
	c, err := admin.Load(args)
	if err == nil {
		args = daemon.CommandFirst(args, c.Rest, "config", "db", "member")
	}
	if len(args) > 0 {
		switch args[0] {
		case "config":
			return daemon.ShowConfig(st, program, version.Get().String(), args[1:], func(a []string) (daemon.Settings, error) { return admin.Load(a) })
		case "db":
			return admin.DB(st, args[1:])
		case "adopt":
			return admin.Adopt(st, args[1:])
		case "member":
			return admin.Member(st, args[1:])
		}
	}
	if err == nil && len(c.Rest) > 0 {
		err = &config.UsageError{What: fmt.Sprintf("unknown command %q", c.Rest[0])}
	}
	if code, goOn := daemon.Opening(st, program, version.Get().String(), c, err); !goOn {
		return code
	}
	level := new(slog.LevelVar)
	level.Set(c.Logging.SlogLevel())
	log := logging.New(os.Stderr, logging.Resolve(logging.Format(c.Logging.Format), os.Getenv("JOURNAL_STREAM"), os.Stderr), level)
	log, recent := logging.Remember(log, recentLog)
	for _, w := range c.Warnings() {
		log.Warn("setting", "key", w.Key, "source", w.Where, "why", w.Why)
	}
	cfg, err := configure(c, log, level)
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, program, err)
	}
	cfg.Recent = recent
	log.Info("starting", "op", program, "version", version.Get().String())
	alive := daemon.AnswersHTTP("/health")
	if cfg.HTTP == "" {
		alive = daemon.Always
	}
	return daemon.Run(log, daemon.Systemd(log, alive), func(ctx context.Context, ready func(string)) error {
		started := server.CollectAfterStart()
		cfg.Ready = func(address string) {
			started()
			ready(address)
		}
		return admin.Supervise(ctx, args, c, cfg, configure)
	})
}

func configure(c *config.Controller, log *slog.Logger, level *slog.LevelVar) (server.Config, error) {
	cfg := server.Config{
		HTTP: daemon.Wildcard(c.HTTP.Addr()), HTTPS: daemon.Wildcard(c.HTTPS.Addr()), Gateway: daemon.Wildcard(c.Gateway.Addr()),
		LogDir: c.Logging.Directory, Wait: c.Wait, Log: log, Level: level, Special: special.Start,
		GUI: c.GUI, MasterPassphrase: c.MasterPassphrase, JoinToken: c.JoinToken, Settings: c.Settings(), Version: version.Get().API(),
	}
	var err error
	if cfg.Access, err = accessTo(c); err != nil {
		return cfg, fmt.Errorf("[access]: %w", err)
	}
	if !c.DB.InMemory {
		cfg.CopyDir, cfg.Export = filepath.Dir(c.DB.Path), dbadmin.ExportOpen
		cfg.CopyEvery, cfg.CopyKeep = c.DB.CopyEvery, c.DB.CopyKeep
		cfg.Archives = []pitr.Archive{pitr.Directory(cfg.CopyDir)}
	}
	if c.DB.CopyToKubernetes {
		backups, err := crd.OpenBackups()
		if err != nil {
			return cfg, fmt.Errorf("db.backup_to_kubernetes: %w", err)
		}
		cfg.Archives = append(cfg.Archives, backups)
	}
	cfg.TokenFile, cfg.Several = c.Access.TokenFile, c.DB.Remote() || dbconfig.MemberDir(c).Present()
	cfg.InKubernetes = strings.HasPrefix(c.DB.URL, "k8s")
	cfg.InPod = os.Getenv("KUBERNETES_SERVICE_HOST") != ""
	if cfg.Open, err = dbconfig.Opener(c, log); err != nil {
		return cfg, fmt.Errorf("[db]: %w", err)
	}
	if c.HTTPS.Enabled {
		if cfg.TLS, err = certs.Server(certs.Files(c.HTTPSPEM), tls.VersionTLS12, log); err != nil {
			return cfg, fmt.Errorf("[https]: %w", err)
		}
		if c.HTTPSPEM.CA != "" && (cfg.Access.Mode != authz.ByCertificate || cfg.Several) {
			// A certificate is one way in among several; other controllers show none, and
			// say whose they have checked.
			cfg.TLS.ClientAuth = tls.VerifyClientCertIfGiven
		}
	}
	if at := c.OfferedHTTPS(); at != "" && cfg.Access.Mode != authz.Open {
		cfg.OfferHTTPS = daemon.Wildcard(at)
	}
	if c.Satellites.Given() || c.SatelliteKeystores.Own != "" {
		var source certs.Source = certs.Files(c.Satellites)
		if !c.Satellites.Given() {
			source = certs.Keystores(c.SatelliteKeystores)
		}
		if cfg.SatelliteTLS, err = certs.Client(source, log); err != nil {
			return cfg, fmt.Errorf("[satellites]: %w", err)
		}
	}
	return cfg, nil
}

// likeUpstream translates upstream's subcommands. Its import replaces what is there.
func likeUpstream(args []string) []string {
	for i, a := range args {
		switch a {
		case "export-db":
			return slices.Concat([]string{"db", "export"}, args[:i], args[i+1:])
		case "import-db":
			return slices.Concat([]string{"db", "import", "--force"}, args[:i], args[i+1:])
		}
	}
	return []string{"db"}
}
