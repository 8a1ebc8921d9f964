// Package ctrllink is the satellite's end of the controller link. It admits one controller at a time, passes
// its instructions to the agent, and streams the agent's reports. Every message carries a fence, which names
// the cluster, the controller and its epoch.
//
// Invariant: a message from a deposed controller or from another cluster changes nothing.
package ctrllink

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// heartbeatInterval is the interval between heartbeats to a watching controller.
const heartbeatInterval = 2 * time.Second

// untilHeartbeat returns the time to the next heartbeat. Satellites with synchronized clocks send theirs together, so
// an idle controller wakes up once per interval instead of once per node.
func untilHeartbeat(now time.Time) time.Duration {
	return now.Truncate(heartbeatInterval).Add(heartbeatInterval).Sub(now)
}

// DeviceHandler lists the node's physical devices and creates device pools.
type DeviceHandler interface {
	ListOrCreate(ctx context.Context, req wire.PhysicalRequest) (wire.PhysicalResponse, error)
}

// Inspector reads the local DRBD state of a resource.
type Inspector interface {
	Inspect(ctx context.Context, resource string) (wire.InspectResponse, error)
	Stats(ctx context.Context) (wire.StatsResponse, error)
}

// ServiceInstaller installs the configuration files of gateway targets.
type ServiceInstaller interface {
	Install(ctx context.Context, req wire.ServicesRequest) wire.ServicesResponse
}

// Config configures a Service.
type Config struct {
	Agent            *agent.Agent
	Devices          DeviceHandler
	Inspector        Inspector
	ServiceInstaller ServiceInstaller
	Host             Host
	Log              *slog.Logger
	Now              func() time.Time
	// Session identifies this run of the satellite.
	Session string
	// Node is the node name that the controller must use. If it is empty, any name is accepted.
	Node string
	// Capabilities returns the host's capabilities. It is called for every handshake.
	Capabilities func(ctx context.Context) wire.Welcome
	// NeedsHandshake reports whether the last result of Capabilities has turned out to be incomplete. The report stream
	// then ends, so that the controller connects again. It is called for every heartbeat, and may be nil.
	NeedsHandshake func(ctx context.Context) bool
	// OnApplied is called after every accepted set, so that the set can be saved for the next start.
	OnApplied func(wire.Set)
	// Level is the satellite's log level, or nil if it cannot be changed.
	Level *slog.LevelVar
	// InitialFence is the fence of the previous run, or the zero value. SaveFence, if not nil, persists a new
	// fence before it takes effect.
	InitialFence wire.Fence
	SaveFence    func(wire.Fence) error
	// InitialStamp is the stamp of the last set of the previous run.
	InitialStamp string
	// Leave removes the satellite from its cluster. It is nil if the satellite has no cluster membership.
	Leave func() error
}

// Service implements link.Peer on top of an agent.
type Service struct {
	cfg Config

	mu    sync.Mutex
	fence wire.Fence
	stamp string

	// services and files are the current instructions, or nil. filesMu serializes their updates and guards
	// watches.
	services atomic.Pointer[wire.ServicesRequest]
	files    atomic.Pointer[wire.FilesRequest]
	filesMu  sync.Mutex
	watches  []*fileWatch
	// installing is a semaphore that is held while files are written.
	installing chan struct{}
}

var _ link.Peer = (*Service)(nil)

// New returns a service.
func New(cfg Config) *Service {
	return &Service{cfg: cfg, fence: cfg.InitialFence, stamp: cfg.InitialStamp, installing: make(chan struct{}, 1)}
}

// admit checks the fence of a message. The caller's certificate determines its cluster and its maximum epoch,
// regardless of what the message says. Without certificates, the satellite belongs to the first cluster that
// connects, until a local administrator runs "holdfast-satellite leave".
func (s *Service) admit(ctx context.Context, f wire.Fence, isHello bool) error {
	caller, authenticated := callerOf(ctx)
	if authenticated {
		f.Cluster = caller.Cluster
		if f.Epoch > caller.Epoch {
			return rejectOtherController("the controller sent epoch %d, but its certificate was issued in epoch %d",
				f.Epoch, caller.Epoch)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.fence == f:
		return nil
	case s.fence.Cluster == "": // the first controller is accepted
	case f.Cluster == s.fence.Cluster && f.Epoch < s.fence.Epoch:
		return rejectStaleEpoch(s.fence.Epoch, f.Epoch, s.stamp)
	case !isHello:
		return rejectOtherController("the satellite is connected to another controller")
	case f.Cluster != s.fence.Cluster && !authenticated:
		return rejectOtherController("the satellite belongs to another cluster")
	}
	if s.cfg.SaveFence != nil {
		// If a crash lost the fence, a deposed controller could be admitted afterwards.
		if err := s.cfg.SaveFence(f); err != nil {
			return link.Refuse("", apierror.New(v1.FailUnknownError, "The satellite cannot record the current leader.").
				Because("%v", err).Fix("Make the satellite's state directory writable and free some space.").RC())
		}
	}
	s.fence = f
	return nil
}

// rejectStaleEpoch rejects a controller that has been, or appears to be, deposed.
func rejectStaleEpoch(current, claimed uint64, stamp string) error {
	f := apierror.New(v1.FailNotConnected, "The satellite rejected this controller.").
		Because("a newer controller of the same cluster is the leader (epoch %d, yours is %d)", current, claimed).
		Fix("If another controller is the leader, stop this one. Satellites also reject a controller whose " +
			"database was restored, because that database is outdated. To make them accept it, export it and " +
			"import it again with 'holdfast-controller db import --force'. The controller then starts in safe " +
			"mode, and changes nothing on the nodes until you have reviewed the changes.")
	r := link.Refuse(string(model.ConnOtherController), f.RC())
	r.Superseded, r.Stamp = true, stamp
	return r
}

func rejectOtherController(format string, args ...any) error {
	f := apierror.New(v1.FailNotConnected, "The satellite rejected this controller.").Because(format, args...).
		Fix("Stop the other controller. Alternatively, delete the node from the other controller's cluster and run " +
			"'holdfast-satellite leave' on the node.")
	return link.Refuse(string(model.ConnOtherController), f.RC())
}

// Hello implements link.Peer.
func (s *Service) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	version := min(h.Version, wire.Version)
	if version < h.MinVersion || version < wire.MinVersion {
		f := apierror.New(v1.FailNotConnected, "Controller and satellite have no protocol version in common.").
			Because("the controller supports versions %d to %d, the satellite %d to %d",
				h.MinVersion, h.Version, wire.MinVersion, wire.Version).
			Fix("Upgrade the older component. Versions may differ by at most one.")
		return wire.Welcome{}, link.Refuse(string(model.ConnVersionMismatch), f.RC())
	}
	if s.cfg.Node != "" && model.Key(s.cfg.Node) != model.Key(h.Node) {
		f := apierror.New(v1.FailNotConnected, "The satellite is not node '%s'.", h.Node).
			Because("it was started as node '%s'", s.cfg.Node).
			Fix("Correct the node's address or the satellite's node name.")
		return wire.Welcome{}, link.Refuse(string(model.ConnHostname), f.RC())
	}
	if err := s.admit(ctx, h.Fence, true); err != nil {
		return wire.Welcome{}, err
	}
	w := s.cfg.Capabilities(ctx)
	w.Version, w.Session, w.SetNumber = version, s.cfg.Session, s.cfg.Agent.SetNumber()
	w.RecordCluster = s.cfg.Agent.RecordCluster()
	s.mu.Lock()
	w.Stamp = s.stamp
	s.mu.Unlock()
	s.cfg.Log.Info("controller connected", "controller", h.Fence.Controller, "epoch", h.Fence.Epoch, "program",
		h.Program, "version", version)
	return w, nil
}

// Apply implements link.Peer.
func (s *Service) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if err := s.admit(ctx, set.Fence, false); err != nil {
		return wire.SetResponse{}, err
	}
	if set.Files != nil && set.Files.TLS != nil {
		// The resources of the same set may need it. The watch repeats this, and reports the result.
		s.cfg.Host.InstallTLS(ctx, *set.Files.TLS)
	}
	applied, err := s.applySet(set)
	if errors.Is(err, agent.ErrNeedFull) {
		r := link.Refuse("", apierror.New(v1.FailUnknownError, "The satellite needs its complete desired state.").
			Because("%v", err).RC())
		r.NeedFull = true
		return wire.SetResponse{}, r
	}
	if err != nil {
		return applied, err
	}
	s.mu.Lock()
	s.stamp = set.Stamp
	s.mu.Unlock()
	if s.cfg.OnApplied != nil {
		s.cfg.OnApplied(set)
	}
	return applied, nil
}

// Watch implements link.Peer.
func (s *Service) Watch(ctx context.Context, f wire.Fence, send func(wire.Report)) error {
	if err := s.admit(ctx, f, false); err != nil {
		return err
	}
	r := s.cfg.Agent.Reports()
	defer r.Close()
	heartbeat := time.NewTimer(untilHeartbeat(time.Now()))
	defer heartbeat.Stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	files := newFileWatch(s)
	go files.run(ctx)
	<-r.Changed() // a new reader is signaled at once, and its complete state must be the first report
	for rep := r.Take(); ctx.Err() == nil; {
		files.observe(rep)
		rep.Session, rep.Number = s.cfg.Session, s.cfg.Agent.SetNumber()
		send(rep)
		select {
		case <-ctx.Done():
		case <-r.Changed():
			rep = r.Take()
		case rep = <-files.reports:
		case now := <-heartbeat.C:
			heartbeat.Reset(untilHeartbeat(now))
			if err := s.admit(ctx, f, false); err != nil {
				return err
			}
			if s.cfg.NeedsHandshake != nil && s.cfg.NeedsHandshake(ctx) {
				return errors.New("the satellite has finished the check of its storage tools")
			}
			rep = wire.Report{Heartbeat: true}
		}
	}
	return ctx.Err()
}

// Ping implements link.Peer.
func (s *Service) Ping(ctx context.Context, f wire.Fence) error { return s.admit(ctx, f, false) }

// Plan implements link.Peer.
func (s *Service) Plan(ctx context.Context, req wire.PlanRequest) (wire.PlanResponse, error) {
	if req.Observe != nil {
		return wire.PlanResponse{Observation: s.cfg.Agent.Observe(ctx, *req.Observe)}, nil
	}
	return wire.PlanResponse{Steps: s.cfg.Agent.Plan(ctx, req.Set)}, nil
}

// Physical implements link.Peer.
func (s *Service) Physical(ctx context.Context, req wire.PhysicalRequest) (wire.PhysicalResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.PhysicalResponse{}, err
	}
	return s.cfg.Devices.ListOrCreate(ctx, req)
}

// Inspect implements link.Peer.
func (s *Service) Inspect(ctx context.Context, req wire.InspectRequest) (wire.InspectResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.InspectResponse{}, err
	}
	return s.cfg.Inspector.Inspect(ctx, req.Resource)
}

// Stats implements link.Peer.
func (s *Service) Stats(ctx context.Context, req wire.StatsRequest) (wire.StatsResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.StatsResponse{}, err
	}
	return s.cfg.Inspector.Stats(ctx)
}

// Snapshot implements link.Peer.
func (s *Service) Snapshot(ctx context.Context, c wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	// Any controller may resume suspended I/O.
	if err := s.admit(ctx, c.Fence, false); err != nil && c.Phase != wire.SnapshotResume {
		return wire.SnapshotResponse{}, err
	}
	return s.cfg.Agent.Snapshot(ctx, c)
}

// LogLevel implements link.Peer.
func (s *Service) LogLevel(ctx context.Context, req wire.LogLevelRequest) (wire.LogLevelResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.LogLevelResponse{}, err
	}
	if s.cfg.Level == nil {
		return wire.LogLevelResponse{}, apierror.New(v1.FailUnknownError,
			"The log level of this satellite cannot be changed at run time.").
			Because("it was started with a fixed log level").
			Fix("Set the level in the [logging] section of linstor_satellite.toml and restart the satellite.")
	}
	if req.Level != "" {
		level, err := logging.ParseLevel(string(req.Level))
		if err != nil {
			return wire.LogLevelResponse{}, apierror.New(v1.FailInvalidRequest, "'%s' is not a log level.", req.Level).
				Because("field 'level' has an unknown value").Fix("Use ERROR, WARN, INFO, DEBUG or TRACE.")
		}
		s.cfg.Level.Set(level)
		s.cfg.Log.Info("log level changed", "level", req.Level)
	}
	return wire.LogLevelResponse{Level: v1.LogLevel(logging.LevelName(s.cfg.Level.Level()))}, nil
}

// Leave implements link.Peer.
func (s *Service) Leave(ctx context.Context, req wire.LeaveRequest) error {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return err
	}
	if resources := s.cfg.Agent.CurrentSet().Resources; len(resources) > 0 {
		return link.Refuse("", apierror.New(v1.FailInUse, "The satellite cannot leave its cluster.").
			Because("it has %d resources, including '%s'", len(resources), resources[0].Name).
			Fix("Delete or move them first.").RC())
	}
	if s.cfg.Leave != nil {
		if err := s.cfg.Leave(); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fence = wire.Fence{}
	return nil
}

// Close implements link.Peer; there is no connection to drop.
func (s *Service) Close() {}

// Services implements link.Peer.
func (s *Service) Services(ctx context.Context, req wire.ServicesRequest) (wire.ServicesResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.ServicesResponse{}, err
	}
	return s.cfg.ServiceInstaller.Install(ctx, req), nil
}

// Ship implements link.Peer.
func (s *Service) Ship(ctx context.Context, req wire.ShipRequest) (wire.ShipResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.ShipResponse{}, err
	}
	return s.cfg.Agent.Transfers().Ship(req), nil
}
