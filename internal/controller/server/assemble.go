package server

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/api/rest"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui"
	"github.com/holdfast-storage/holdfast/internal/controller/core/destruction"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/errorreport"
	"github.com/holdfast-storage/holdfast/internal/controller/metrics"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/controller/rules"
	"github.com/holdfast-storage/holdfast/internal/controller/satlink"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
)

// assembleSingle acquires the lease for a controller without standbys, and assembles it.
func assembleSingle(ctx context.Context, cfg Config, db store.Store) (*Controller, error) {
	return assemble(cfg, db, func(ecfg engine.Config) (*engine.Engine, error) { return openEngine(ctx, ecfg) })
}

// assemble opens the engine with the function open, and connects the components.
func assemble(cfg Config, db store.Store, open func(engine.Config) (*engine.Engine, error)) (*Controller, error) {
	changeLog := newChangeLog(cfg)
	eng, err := open(engineConfig(cfg, db, changeLog))
	if err != nil {
		return nil, err
	}
	host, _ := os.Hostname()
	reports, err := errorreport.Open(cfg.LogDir, host, "Controller", cfg.Version.Version, time.Now)
	if err != nil {
		return nil, err
	}
	reportUnreadableRecords(reports, eng.BadRecords())
	dialer := &satlink.Dialer{
		Engine:    eng,
		Special:   cfg.StartSpecialNode,
		UserTLS:   cfg.SatelliteTLS,
		JoinToken: cfg.RequireJoinToken,
		Now:       time.Now,
		Log:       cfg.Log,
	}
	eng.Listen(dialer.OnChange)
	dial := cfg.Dial
	if dial == nil {
		dial = dialer.Dial
	}
	id := clusterID(eng)
	collector := metrics.New(eng, reports, cfg.Version)
	links := satlink.New(satlink.Config{
		Engine:        eng,
		Dial:          dial,
		Log:           cfg.Log,
		Now:           time.Now,
		Cluster:       id,
		Controller:    eng.Holder(),
		Program:       cfg.Version.Version,
		Observe:       collector.ObserveLink,
		OnErrorReport: reports.AddRemote,
	})
	c := &Controller{cfg: cfg, db: db, eng: eng, links: links, changeLog: changeLog, cluster: id}
	routes := c.addFeatures(reports, dialer)
	collector.Monitor = c.monitor
	if err := c.addAPI(routes, reports, collector); err != nil {
		return nil, err
	}
	return c, nil
}

// addAPI creates the REST API and the web UI, which serves as the handler for both.
func (c *Controller) addAPI(routes []route.Route, reports *errorreport.Store, collector *metrics.Collector) error {
	cfg := c.cfg
	cfg.Access.Log = cfg.Log
	auth, err := authn.New(cfg.Access, c.eng.World, time.Now)
	if err != nil {
		return err
	}
	writeAudit, err := openAuditLog(cfg)
	if err != nil {
		return err
	}
	api := rest.New(rest.Config{
		Engine:        c.eng,
		Authenticator: auth,
		Audit:         writeAudit,
		Routes:        routes,
		Submit:        c.env.Requests.Submit,
		Prepare:       c.services.backup.Prepare,
		Progress:      c.services.backup.Transfers.Progress,
		Monitor:       c.monitor,
		DefaultWait:   cfg.DefaultWait,
		Reports:       reports,
		Log:           cfg.Log,
		Now:           time.Now,
		Version:       cfg.Version,
		Metrics:       collector.Handler(),
		Observe:       collector.Observe,
	})
	site, err := webui.New(webui.Config{
		GUI:            guiFS(cfg.GUIDir),
		State:          c.eng,
		API:            api,
		Progress:       c.services.backup.Transfers.Progress,
		Monitor:        c.monitor,
		PasswordLogin:  cfg.Access.Directory != nil,
		IsReadOnly:     readOnlyCheck(auth),
		UserName:       userName(auth),
		UpdateSessions: c.updateSessions,
		Version:        cfg.Version,
		Log:            cfg.Log,
		Now:            time.Now,
	})
	if err != nil {
		return err
	}
	c.eng.Listen(site.OnChange)
	c.api = site
	c.services.monitoring.Get = api.Get
	return nil
}

// newExporter returns the function that exports the database, or nil if exports are disabled.
func newExporter(cfg Config, db store.Store, eng *engine.Engine) func(context.Context, io.Writer) error {
	if cfg.Export == nil {
		return nil
	}
	return func(ctx context.Context, w io.Writer) error { return cfg.Export(ctx, db, eng.Epoch(), w) }
}

// guiFS returns the directory of LINBIT's GUI, which may be installed after the controller has started.
func guiFS(dir string) fs.FS {
	if dir == "" {
		return nil
	}
	return os.DirFS(dir)
}

// reportUnreadableRecords creates an error report for the records that could not be read from the database.
func reportUnreadableRecords(reports *errorreport.Store, bad []store.BadRecord) {
	if len(bad) == 0 {
		return
	}
	var lines []string
	for _, b := range bad {
		// A report about the entire database has no kind and key.
		lines = append(lines, strings.TrimPrefix(strings.TrimSpace(b.Kind+" "+b.Key)+": "+b.Reason, ": "))
	}
	reports.Add("open the database", "",
		fmt.Errorf("the database is damaged or incomplete; readable records are served and the others are "+
			"quarantined (see 'holdfast-controller db check'): %s", lines[0]), strings.Join(lines, "\n"))
}

// newChangeLog returns the change log, or nil if automatic backups are disabled.
func newChangeLog(cfg Config) *pitr.ChangeLog {
	if cfg.BackupDir == "" || cfg.BackupInterval <= 0 || cfg.Export == nil {
		return nil
	}
	return &pitr.ChangeLog{Dir: cfg.BackupDir, Log: cfg.Log}
}

func engineConfig(cfg Config, db store.Store, changeLog *pitr.ChangeLog) engine.Config {
	ecfg := engine.Config{Store: db, Holder: uuid.NewString(), Rules: rules.All(), Log: cfg.Log, Now: time.Now,
		NewUUID: uuid.NewString, NewSecret: newSharedSecret, Random: entropy.Bytes, LeaseTTL: cfg.leaseTTL(),
		Gate: destruction.Enforce}
	if changeLog != nil {
		ecfg.OnStored = func(rev uint64, changes []store.Change) { changeLog.Append(rev, time.Now(), changes) }
	}
	return ecfg
}

// openEngine opens the engine as soon as the lease is free.
func openEngine(ctx context.Context, cfg engine.Config) (*engine.Engine, error) {
	for {
		eng, err := engine.Open(ctx, cfg)
		if !errors.Is(err, store.ErrLeaseHeld) {
			return eng, err
		}
		if released, ferr := releaseDeadLease(ctx, cfg.Store); released || ferr != nil {
			if ferr != nil {
				return nil, ferr
			}
			continue
		}
		// A controller that was killed on another host leaves its lease behind until it expires.
		cfg.Log.Warn("another controller holds the database lease; waiting for it to expire", "err", err)
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(leaseTTL / 3):
		}
	}
}

// releaseDeadLease releases the lease of a controller that was killed on this host, if the store can detect that.
func releaseDeadLease(ctx context.Context, db store.Store) (bool, error) {
	if s, ok := db.(interface {
		ReleaseDeadLease(context.Context) (bool, error)
	}); ok {
		return s.ReleaseDeadLease(ctx)
	}
	return false, nil
}

// newSharedSecret returns a DRBD shared secret: 15 random bytes, encoded as 20 characters.
func newSharedSecret() string {
	return base64.StdEncoding.EncodeToString(entropy.Bytes(15))
}
