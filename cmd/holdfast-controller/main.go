// Command holdfast-controller stores the cluster state and serves the API. Its subcommands show the
// configuration and maintain the database.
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
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/admin"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt/linstordb"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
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

const binaryName = "holdfast-controller"

// recentLogBytes is the amount of log output that is kept in memory for support reports.
const recentLogBytes = 1 << 20

func main() {
	args := os.Args[1:]
	if filepath.Base(os.Args[0]) == linstordb.ToolName {
		args = translateLinstorArgs(args)
	}
	os.Exit(run(daemon.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}, args))
}

func run(st daemon.Streams, args []string) int {
	c, err := admin.Load(args)
	if err == nil {
		args = daemon.MoveCommandFirst(args, c.Args, "config", "db", "member")
	}
	if len(args) > 0 {
		switch args[0] {
		case "config":
			return daemon.ShowConfig(st, binaryName, version.Get().String(), args[1:],
				func(a []string) (daemon.Settings, error) { return admin.Load(a) })
		case "db":
			return admin.DB(st, args[1:])
		case "adopt":
			return admin.Adopt(st, args[1:])
		case "cluster":
			return admin.Cluster(st, args[1:])
		case "member":
			return admin.Member(st, args[1:])
		}
	}
	if err == nil && len(c.Args) > 0 {
		err = &config.UsageError{Message: fmt.Sprintf("unknown command %q", c.Args[0])}
	}
	if code, proceed := daemon.HandleStartup(st, binaryName, version.Get().String(), c, err); !proceed {
		return code
	}
	level := new(slog.LevelVar)
	level.Set(c.Logging.SlogLevel())
	format := logging.Resolve(logging.Format(c.Logging.Format), os.Getenv("JOURNAL_STREAM"), os.Stderr)
	log := logging.New(os.Stderr, format, level)
	log, recent := logging.WithRecentLines(log, recentLogBytes)
	for _, w := range c.Warnings() {
		log.Warn("configuration warning", "key", w.Key, "source", w.Source, "reason", w.Reason)
	}
	cfg, err := configure(c, log, level)
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, binaryName, err)
	}
	cfg.RecentLog = recent
	log.Info("starting", "op", binaryName, "version", version.Get().String())
	alive := daemon.HTTPProbe("/health")
	if cfg.HTTP == "" {
		alive = daemon.AlwaysAlive
	}
	return daemon.Run(log, daemon.Systemd(log, alive), func(ctx context.Context, ready func(string)) error {
		started := server.TuneGCAfterStart()
		cfg.Ready = func(address string) {
			started()
			ready(address)
		}
		return admin.Supervise(ctx, args, c, cfg, configure)
	})
}

func configure(c *config.Controller, log *slog.Logger, level *slog.LevelVar) (server.Config, error) {
	cfg := server.Config{
		HTTP:             daemon.AdaptWildcard(c.HTTP.Addr()),
		HTTPS:            daemon.AdaptWildcard(c.HTTPS.Addr()),
		GatewayHTTP:      daemon.AdaptWildcard(c.Gateway.Addr()),
		LogDir:           c.Logging.Directory,
		DefaultWait:      c.SatelliteTimeout,
		Log:              log,
		Level:            level,
		StartSpecialNode: special.Start,
		GUIDir:           c.GUIDir,
		MasterPassphrase: c.MasterPassphrase,
		FetchPassphrase:  admin.PassphraseCommand(c.PassphraseCommand),
		RequireJoinToken: c.RequireJoinToken,
		Settings:         c.Settings(),
		Version:          version.Get().API(),
	}
	var err error
	if cfg.Access, err = authConfig(c); err != nil {
		return cfg, fmt.Errorf("[access]: %w", err)
	}
	if !c.DB.InMemory {
		cfg.BackupDir, cfg.Export = filepath.Dir(c.DB.Path), dbadmin.ExportOpen
		cfg.BackupInterval, cfg.BackupKeep = c.DB.BackupInterval, c.DB.BackupKeep
		cfg.Archives, cfg.BackupRemote = []pitr.Archive{pitr.Directory(cfg.BackupDir)}, c.DB.BackupRemote
	}
	if c.DB.BackupToKubernetes {
		backups, err := crd.OpenBackups()
		if err != nil {
			return cfg, fmt.Errorf("db.backup_to_kubernetes: %w", err)
		}
		cfg.Archives = append(cfg.Archives, backups)
	}
	cfg.TokenFile = c.Access.TokenFile
	cfg.HA = c.DB.IsRemote() || dbconfig.MemberDir(c).IsMember()
	cfg.InKubernetes = strings.HasPrefix(c.DB.URL, "k8s")
	cfg.Lease = time.Duration(c.DB.LeaseSeconds) * time.Second
	cfg.InPod = os.Getenv("KUBERNETES_SERVICE_HOST") != ""
	if cfg.OpenStore, err = dbconfig.Opener(c, log); err != nil {
		return cfg, fmt.Errorf("[db]: %w", err)
	}
	if c.HTTPS.Enabled {
		var source certs.Source = certs.Files(c.HTTPSPEM)
		if !c.HTTPSPEM.IsSet() {
			source = certs.Keystores(c.HTTPSKeystores)
		}
		if cfg.TLS, err = certs.ServerConfig(source, tls.VersionTLS12, log); err != nil {
			return cfg, fmt.Errorf("[https]: %w", err)
		}
		if c.VerifiesClients() && (cfg.Access.Mode != authz.ByCertificate || cfg.HA) {
			// A client certificate is only one of several authentication methods. Other controllers present
			// none when they forward a request; they pass on the identity that they have verified.
			cfg.TLS.ClientAuth = tls.VerifyClientCertIfGiven
		}
	}
	if addr := c.DefaultHTTPSAddr(); addr != "" {
		cfg.SelfSignedHTTPS = daemon.AdaptWildcard(addr)
	}
	if cfg.SatelliteTLS, err = satelliteTLS(c, log); err != nil {
		return cfg, fmt.Errorf("[satellites]: %w", err)
	}
	return cfg, nil
}

// satelliteTLS returns the TLS configuration for connections to satellites, or nil if none is configured.
func satelliteTLS(c *config.Controller, log *slog.Logger) (cfg *tls.Config, err error) {
	switch {
	case c.SatellitePEM.IsSet():
		cfg, err = certs.ClientConfig(certs.Files(c.SatellitePEM), log)
	case c.SatelliteKeystores.Keystore != "":
		cfg, err = certs.ClientConfig(certs.Keystores(c.SatelliteKeystores), log)
	}
	return cfg, err
}

// translateLinstorArgs translates the subcommands of LINSTOR's database tool. LINSTOR's import replaces the
// existing database, so it maps to --force.
func translateLinstorArgs(args []string) []string {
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
