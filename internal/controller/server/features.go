package server

import (
	"context"
	"slices"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/rest"
	"github.com/holdfast-storage/holdfast/internal/controller/errorreport"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	accesseffects "github.com/holdfast-storage/holdfast/internal/controller/feature/access/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	backupeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/backup/effects"
	doctoreffects "github.com/holdfast-storage/holdfast/internal/controller/feature/doctor/effects"
	gatewayeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/gateway/effects"
	monitoringeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects/monitor"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects/notifier"
	nodeeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/node/effects"
	recoveryeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/recovery/effects"
	settingseffects "github.com/holdfast-storage/holdfast/internal/controller/feature/settings/effects"
	snapshoteffects "github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/effects"
	trasheffects "github.com/holdfast-storage/holdfast/internal/controller/feature/trash/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/request"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/controller/rules"
	"github.com/holdfast-storage/holdfast/internal/controller/satlink"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/s3"
)

// services are the effects of all features.
type services struct {
	access     accesseffects.Service
	backup     backupeffects.Service
	doctor     doctoreffects.Service
	gateway    gatewayeffects.Service
	monitoring monitoringeffects.Service
	node       nodeeffects.Service
	recovery   recoveryeffects.Service
	settings   settingseffects.Service
	snapshot   snapshoteffects.Service
	trash      trasheffects.Service
}

// registrations returns the endpoints, timers and schedules of the entire controller.
func (s *services) registrations() []feature.Effects {
	out := []feature.Effects{{Title: statusTitle, Routes: status.Routes(), Timers: []operation.Timer{rules.Timer()}}}
	for _, f := range all.Features() {
		out = append(out, feature.Effects{Title: f.Title, Routes: f.Routes, Timers: f.Timers})
	}
	return append(out, s.snapshot.Effects(), s.backup.Effects(), s.doctor.Effects(), s.gateway.Effects(),
		s.node.Effects(), s.recovery.Effects(), s.monitoring.Effects(), s.access.Effects(), s.settings.Effects())
}

const statusTitle = "Status and operations"

// Endpoint describes an endpoint of the API. Its handler must not be called.
type Endpoint struct {
	route.Route
	// Feature is the title of its feature.
	Feature string
}

// Endpoints describes the entire API, ordered by feature.
func Endpoints() (out []Endpoint) {
	own := feature.Effects{Title: statusTitle, Routes: rest.OwnRoutes()}
	var titles []string
	for _, f := range slices.Insert(new(services).registrations(), 0, own) {
		titles = append(titles, f.Title)
		for _, rt := range f.Routes {
			out = append(out, Endpoint{Route: rt, Feature: f.Title})
		}
	}
	slices.SortStableFunc(out, func(a, b Endpoint) int {
		return slices.Index(titles, a.Feature) - slices.Index(titles, b.Feature)
	})
	return out
}

// newServices gives the effects their dependencies.
func (c *Controller) newServices(env *runtime.Env, reports *errorreport.Store, dialer *satlink.Dialer) *services {
	cfg, export, clusters := c.cfg, newExporter(c.cfg, c.db, c.eng), clusterDialer{c.cfg.ClusterTransport}
	transfers := backupeffects.New(backupeffects.Config{Engine: c.eng, Peer: c.links.Peer, Fence: c.links.Fence,
		OpenStore: cfg.OpenRemote, NewClusterClient: clusters.open, Log: cfg.Log})
	s := &services{
		access: accesseffects.Service{Env: env, RotateAuthority: satlink.RotateAuthority, InPod: cfg.InPod},
		backup: backupeffects.Service{Env: env, Transfers: transfers, OpenRemote: cfg.OpenRemote,
			ProbeCluster: clusters.discover},
		doctor:  doctoreffects.Service{Env: env},
		gateway: gatewayeffects.Service{Env: env},
		monitoring: monitoringeffects.Service{Env: env, Reports: reports, Version: cfg.Version, Export: export,
			Sender: notifier.Sender{Transport: cfg.ClusterTransport}, LogDir: cfg.LogDir,
			RecentLog: recentLogReader(cfg.RecentLog)},
		node: nodeeffects.Service{Env: env, CreateJoinToken: dialer.NewJoinToken,
			RequireJoinToken: cfg.RequireJoinToken},
		recovery: recoveryeffects.Service{Env: env, Compare: c.links.Compare, Inventories: c.links.Inventories,
			Export: export, BackupDir: cfg.BackupDir,
			Automatic: recoveryeffects.AutomaticBackups{Interval: cfg.BackupInterval, Keep: cfg.BackupKeep,
				Archives: cfg.Archives, Remote: cfg.BackupRemote, Cluster: c.cluster, OpenRemote: cfg.OpenRemote}},
		settings: settingseffects.Service{Env: env, Configured: cfg.Settings, LogLevel: logLevelReader(cfg.Level),
			SetLogLevel: func(l v1.LogLevel) { setLevel(cfg.Level, l) }},
		snapshot: snapshoteffects.Service{Env: env},
		trash:    trasheffects.Service{Env: env},
	}
	s.node.Trash = &s.trash
	env.Requests = &request.Service{Env: env, Nodes: &s.node, Settings: &s.settings, Trash: &s.trash}
	return s
}

// addFeatures connects all features, creates their background workers, and returns their routes.
func (c *Controller) addFeatures(reports *errorreport.Store, dialer *satlink.Dialer) (routes []route.Route) {
	if c.cfg.OpenRemote == nil {
		c.cfg.OpenRemote = func(r wire.Remote) (shipping.Store, error) { return s3.New(r) }
	}
	eng, peer, fence, log := c.eng, c.links.Peer, c.links.Fence, c.cfg.Log
	snapshots := snapshoteffects.New(snapshoteffects.Config{Engine: eng, Peer: peer, Fence: fence, Log: log})
	c.env = &runtime.Env{Engine: eng, Satellites: c.links, Log: log, Operations: runtime.New(runtime.Config{
		Engine:   eng,
		Kind:     all.Kind,
		Effects:  map[model.Effect]runtime.Effect{model.EffectTakeSnapshots: snapshots.Take},
		Validate: request.ValidateChange,
		Log:      log,
	})}
	c.services = c.newServices(c.env, reports, dialer)
	var timers []operation.Timer
	var schedules []operation.Schedule
	for _, f := range c.services.registrations() {
		routes = append(routes, f.Routes...)
		timers = append(timers, f.Timers...)
		if f.Schedule != nil {
			schedules = append(schedules, f.Schedule)
		}
	}
	c.monitor = monitor.New(monitor.Config{World: eng.World, Status: status.Cluster, Peer: peer, Fence: fence,
		Do: eng.Do, Dir: c.cfg.BackupDir, Log: log})
	eng.Listen(c.monitor.OnChange)
	overdue := runtime.NewOverdue(eng)
	c.workers = []func(context.Context){
		c.env.Operations.Run,
		runtime.NewTimers(c.env, overdue, timers).Run,
		runtime.NewJobs(c.env, overdue, schedules).Run,
		overdue.Run,
		notifier.New(eng, status.Cluster, c.services.monitoring.Sender, log).Run,
	}
	return routes
}
