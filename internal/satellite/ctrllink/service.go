// Package ctrllink is the satellite's end of the link: it lets one controller at a time
// in, hands what it wants to the agent and streams what the agent observes.
//
// Invariant: a message of a deposed or foreign controller changes nothing.
package ctrllink

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// heartbeat is how often a watching controller hears of the satellite.
const heartbeat = time.Second

// Physical lists and makes device pools on the node.
type Physical interface {
	Physical(ctx context.Context, req wire.PhysicalRequest) (wire.PhysicalResponse, error)
}

// Inspector reads what DRBD on the node knows of a resource.
type Inspector interface {
	Inspect(ctx context.Context, resource string) (wire.InspectResponse, error)
}

// Placer puts the files of the gateway's targets in place.
type Placer interface {
	Place(ctx context.Context, req wire.ServicesRequest) wire.ServicesResponse
}

// Config is what a service is made of.
type Config struct {
	Agent     *agent.Agent
	Physical  Physical
	Inspector Inspector
	Placer    Placer
	Host      Host
	Log       *slog.Logger
	Now       func() time.Time
	// Session names this run of the satellite.
	Session string
	// Node is the node name the satellite insists on; empty takes what the controller says.
	Node string
	// Support tells what the host can do; it is asked at every new session.
	Support func(ctx context.Context) wire.Welcome
	// Applied is called after every accepted set, to keep it for the next start.
	Applied func(wire.Set)
	// Level is how much the satellite logs; nil where that cannot be changed.
	Level *slog.LevelVar
	// Known is the fence of the last run; the zero value is none. Admitted keeps a new
	// one for the next start, before it counts; nil keeps nothing.
	Known    wire.Fence
	Admitted func(wire.Fence) error
	// Leave takes the satellite out of its cluster; nil where it belongs to none.
	Leave func() error
}

// Service implements link.Peer on an agent.
type Service struct {
	cfg Config

	mu    sync.Mutex
	fence wire.Fence
}

var _ link.Peer = (*Service)(nil)

// New makes a service.
func New(cfg Config) *Service { return &Service{cfg: cfg, fence: cfg.Known} }

// admit checks on whose behalf a message comes. A caller's certificate says to which
// cluster it belongs and up to which epoch it may go, whatever the message says; without one
// the first cluster stays until somebody on the host takes the satellite out.
func (s *Service) admit(ctx context.Context, f wire.Fence, opening bool) error {
	caller, certified := callerOf(ctx)
	if certified {
		f.Cluster = caller.Cluster
		if f.Epoch > caller.Epoch {
			return refuseOther("it claims the epoch %d, but its certificate was made in epoch %d", f.Epoch, caller.Epoch)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.fence == f:
		return nil
	case s.fence.Cluster == "":
	case f.Cluster == s.fence.Cluster && f.Epoch < s.fence.Epoch:
		return refuseOlder(s.fence.Epoch, f.Epoch)
	case !opening:
		return refuseOther("the session belongs to another controller")
	case f.Cluster != s.fence.Cluster && !certified:
		return refuseOther("the satellite works for the controllers of another cluster")
	}
	if s.cfg.Admitted != nil {
		// Forgotten by a crash, it would let a deposed controller in afterwards.
		if err := s.cfg.Admitted(f); err != nil {
			return link.Refuse("", apierror.New(v1.FailUnknownError, "The satellite cannot note which controller leads.").
				Because("%v", err).Fix("Make the satellite's state directory writable and free some space.").RC())
		}
	}
	s.fence = f
	return nil
}

// refuseOlder refuses a controller that has been deposed, or looks so.
func refuseOlder(known, yours uint64) error {
	f := apierror.New(v1.FailNotConnected, "The satellite refuses this controller.").
		Because("a newer controller of the same cluster leads (epoch %d, yours is %d)", known, yours).
		Fix("Stop this controller if another one leads. If its database is a copy of an older one, export it and put " +
			"the export back with 'holdfast-controller db import --force': nodes then do nothing before you have seen what would change.")
	r := link.Refuse(string(model.ConnOtherController), f.RC())
	r.Superseded = true
	return r
}

func refuseOther(format string, args ...any) error {
	f := apierror.New(v1.FailNotConnected, "The satellite refuses this controller.").Because(format, args...).
		Fix("Stop the other controller, or delete the node in its cluster and run 'holdfast-satellite leave' on it.")
	return link.Refuse(string(model.ConnOtherController), f.RC())
}

// Hello implements link.Peer.
func (s *Service) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	version := min(h.Version, wire.Version)
	if version < h.MinVersion || version < wire.MinVersion {
		f := apierror.New(v1.FailNotConnected, "Controller and satellite have no protocol version in common.").
			Because("the controller speaks %d to %d, the satellite %d to %d", h.MinVersion, h.Version, wire.MinVersion, wire.Version).
			Fix("Upgrade the older one; versions may differ by one.")
		return wire.Welcome{}, link.Refuse(string(model.ConnVersionMismatch), f.RC())
	}
	if s.cfg.Node != "" && model.Key(s.cfg.Node) != model.Key(h.Node) {
		f := apierror.New(v1.FailNotConnected, "The satellite is not the node '%s'.", h.Node).
			Because("it was started as node '%s'", s.cfg.Node).
			Fix("Correct the node's address, or the satellite's node name.")
		return wire.Welcome{}, link.Refuse(string(model.ConnHostname), f.RC())
	}
	if err := s.admit(ctx, h.Fence, true); err != nil {
		return wire.Welcome{}, err
	}
	w := s.cfg.Support(ctx)
	w.Version, w.Session, w.SetNumber = version, s.cfg.Session, s.cfg.Agent.Number()
	s.cfg.Log.Info("controller connected", "controller", h.Fence.Controller, "epoch", h.Fence.Epoch, "program", h.Program, "version", version)
	return w, nil
}

// Apply implements link.Peer.
func (s *Service) Apply(ctx context.Context, set wire.Set) (wire.Applied, error) {
	if err := s.admit(ctx, set.Fence, false); err != nil {
		return wire.Applied{}, err
	}
	done, err := s.cfg.Agent.Apply(set)
	if errors.Is(err, agent.ErrNeedFull) {
		r := link.Refuse("", apierror.New(v1.FailUnknownError, "The satellite needs the full set.").Because("%v", err).RC())
		r.NeedFull = true
		return wire.Applied{}, r
	}
	if err == nil && s.cfg.Applied != nil {
		s.cfg.Applied(set)
	}
	return done, err
}

// Watch implements link.Peer.
func (s *Service) Watch(ctx context.Context, f wire.Fence, tell func(wire.Report)) error {
	if err := s.admit(ctx, f, false); err != nil {
		return err
	}
	r := s.cfg.Agent.Reports()
	defer r.Close()
	beat := time.NewTicker(heartbeat)
	defer beat.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.News():
			rep := r.Take()
			rep.Session, rep.Number = s.cfg.Session, s.cfg.Agent.Number()
			tell(rep)
		case <-beat.C:
			if err := s.admit(ctx, f, false); err != nil {
				return err
			}
			tell(wire.Report{Heartbeat: true, Session: s.cfg.Session, Number: s.cfg.Agent.Number()})
		}
	}
}

// Ping implements link.Peer.
func (s *Service) Ping(ctx context.Context, f wire.Fence) error { return s.admit(ctx, f, false) }

// Plan implements link.Peer.
func (s *Service) Plan(ctx context.Context, req wire.PlanRequest) (wire.PlanResponse, error) {
	return wire.PlanResponse{Steps: s.cfg.Agent.Plan(ctx, req.Set)}, nil
}

// Physical implements link.Peer.
func (s *Service) Physical(ctx context.Context, req wire.PhysicalRequest) (wire.PhysicalResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.PhysicalResponse{}, err
	}
	return s.cfg.Physical.Physical(ctx, req)
}

// Inspect implements link.Peer.
func (s *Service) Inspect(ctx context.Context, req wire.InspectRequest) (wire.InspectResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.InspectResponse{}, err
	}
	return s.cfg.Inspector.Inspect(ctx, req.Resource)
}

// Snapshot implements link.Peer.
func (s *Service) Snapshot(ctx context.Context, c wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	// Writes that wait are let go for whoever asks.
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
		return wire.LogLevelResponse{}, apierror.New(v1.FailUnknownError, "The log level of this satellite cannot be changed while it runs.").
			Because("it was started without one that can").Fix("Set it in linstor_satellite.toml, section [logging], and restart the satellite.")
	}
	if req.Level != "" {
		level, err := logging.Level(string(req.Level))
		if err != nil {
			return wire.LogLevelResponse{}, apierror.New(v1.FailInvalidRequest, "'%s' is no log level.", req.Level).
				Because("field 'level' has an unknown value").Fix("Use ERROR, WARN, INFO, DEBUG or TRACE.")
		}
		s.cfg.Level.Set(level)
		s.cfg.Log.Info("log level", "level", req.Level)
	}
	return wire.LogLevelResponse{Level: v1.LogLevel(logging.LevelName(s.cfg.Level.Level()))}, nil
}

// Leave implements link.Peer.
func (s *Service) Leave(ctx context.Context, req wire.LeaveRequest) error {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return err
	}
	if held := s.cfg.Agent.Holds().Resources; len(held) > 0 {
		return link.Refuse("", apierror.New(v1.FailInUse, "The satellite does not leave its cluster.").
			Because("it has a part of %d resources, such as '%s'", len(held), held[0].Name).Fix("Delete or move them first.").RC())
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
	return s.cfg.Placer.Place(ctx, req), nil
}

// Ship implements link.Peer.
func (s *Service) Ship(ctx context.Context, req wire.ShipRequest) (wire.ShipResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.ShipResponse{}, err
	}
	return s.cfg.Agent.Ship(req), nil
}
