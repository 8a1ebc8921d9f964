// Package server assembles and runs the satellite: the agent, the providers and layers, the promoter, and the
// node's end of the controller link.
package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/satellite/backupstream"
	"github.com/holdfast-storage/holdfast/internal/satellite/ctrllink"
	"github.com/holdfast-storage/holdfast/internal/satellite/diskstats"
	"github.com/holdfast-storage/holdfast/internal/satellite/drbdmetrics"
	"github.com/holdfast-storage/holdfast/internal/satellite/identity"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	layers "github.com/holdfast-storage/holdfast/internal/satellite/layer/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/mounts"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/targetfile"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/s3"
)

// attachTimeout limits how long startup waits for the devices of the previous run.
const attachTimeout = 2 * time.Minute

// mountTimeout limits how long startup then waits for mounts. The sum is below the start timeout of the service.
const mountTimeout = 30 * time.Second

// Config configures a satellite.
type Config struct {
	// Listen is the listen address of the controller link.
	Listen string
	// UserTLS is an optional outer TLS layer that uses the user's own certificates.
	UserTLS *tls.Config
	// DisableTLS disables the built-in TLS, so that any client that can reach the link may use it.
	DisableTLS bool
	// ClaimTime is how long after startup the first controller may claim a satellite that is not in a
	// cluster. If it is zero, a join token is required.
	ClaimTime time.Duration
	// Cluster is the fingerprint of the only cluster that may claim the satellite. If it is empty, any
	// cluster may.
	Cluster string
	// Node overrides the node name. If it is empty, the name sent by the controller is used.
	Node string
	// StateDir stores the node's desired state across restarts.
	StateDir string
	Workers  int
	Log      *slog.Logger
	// Level is the level of Log, or nil if it cannot be changed.
	Level   *slog.LevelVar
	Version string
	// OnReady is called when the devices are up and the link is listening.
	OnReady func(addr string)
	// Host runs commands and accesses files on the node.
	Host hostio.Host
	// Disks provides access to volume contents.
	Disks hostio.DiskOpener
	// SetStallTimeout is that of agent.Config. It is nil on a simulated host.
	SetStallTimeout func(time.Duration)
	// StartWatchdog arranges for suspended I/O to resume even if the satellite is killed; see agent.Config.
	// It is nil on a simulated host.
	StartWatchdog func(after time.Duration, cmds []hostio.Cmd) (stop func(), err error)
	// Freezer freezes mounted file systems for snapshots. It is nil on a simulated host.
	Freezer agent.Freezer
	// Mounts holds the volumes that are mounted at boot. It is nil on a simulated host.
	Mounts *mounts.Table
	// SetLinks maintains the links to devices; see agent.Config.
	SetLinks func(resource string, devices map[int]string) (dir string, err error)
	// Layers lists the layers that the agent manages. If it is nil, all layers are used.
	Layers []layer.Layer
	// Handlers lists the executables that DRBD may run in addition to those of drbd-utils.
	Handlers []string
	// ExtFileDirs lists the directories that external files may be written to.
	ExtFileDirs []string
	// TokenFile receives the node's API token. If it is empty, the token is not written.
	TokenFile string
	// ProbeTLS inspects the host's TLS handshake daemons. It is nil if the node does not replicate.
	ProbeTLS func() (tlshd.Daemons, error)
	// Targets is shared with the node's promoter. Run sets it.
	Targets *promoter.Confirmation
	// isSpecialNode is true for the satellite of a special node, which manages only remote storage services.
	isSpecialNode bool
}

// Run runs a satellite until the context is canceled.
func Run(ctx context.Context, cfg Config) error {
	if cfg.Layers == nil {
		cfg.Layers = layers.Layers(cfg.Handlers...)
	}
	cfg.Targets = new(promoter.Confirmation)
	l, err := net.Listen("tcp", cfg.Listen)
	if err != nil {
		return fmt.Errorf("cannot listen on %s: %w", cfg.Listen, err)
	}
	ag := newAgent(cfg)
	cache := &stateCache{
		path:  filepath.Join(cfg.StateDir, identity.DesiredStateFile),
		log:   cfg.Log,
		agent: ag,
		dirty: make(chan struct{}, 1),
	}
	fence := fenceFile{path: filepath.Join(cfg.StateDir, identity.FenceFile), log: cfg.Log}
	srv, limited := httplimit.NewServer(l, nil, 2*time.Minute, cfg.Log)
	link, handler, err := secureLink(cfg, limited, ag, cache.markDirty, fence)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	cache.load()
	srv.Handler = handler
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { ag.Run(gctx); return nil })
	g.Go(func() error { cache.run(gctx); return nil })
	g.Go(func() error {
		cache.bringUp(gctx)
		startMounts(gctx, g, cfg, ag)
		if cfg.OnReady != nil {
			cfg.OnReady(l.Addr().String())
		}
		cfg.Log.Info("satellite is ready", "op", l.Addr().String())
		exporters := drbdmetrics.New(cfg.Host, cfg.Log)
		defer exporters.Set(nil)
		// Start the promoter after the node's volumes, because its services depend on them.
		promoter.Run(gctx, promoter.Config{
			Host:         cfg.Host,
			Log:          cfg.Log,
			Targets:      cfg.Targets,
			SetExporters: exporters.Set,
			IsManaged:    func(name string) bool { return managesResource(ag, name) },
			Node:         func(ctx context.Context) string { return promoter.NodeName(ctx, cfg.Host) },
		})
		return nil
	})
	g.Go(func() error { return serve(srv, link) })
	g.Go(func() error {
		<-gctx.Done()
		// A graceful shutdown would wait forever for the controllers' watch requests.
		return srv.Close()
	})
	return g.Wait()
}

func newAgent(cfg Config) *agent.Agent {
	return agent.New(agent.Config{
		Host:            cfg.Host,
		Providers:       all.Providers(),
		Layers:          cfg.Layers,
		Finishers:       layers.Finishers(),
		Log:             cfg.Log,
		Workers:         cfg.Workers,
		AttachOnly:      true,
		StartWatchdog:   cfg.StartWatchdog,
		SetStallTimeout: cfg.SetStallTimeout,
		Freezer:         cfg.Freezer,
		SetLinks:        cfg.SetLinks,
		HookDir:         agent.DefaultHookDir,
		Disks:           cfg.Disks,
		OpenRemote:      openRemote,
		Offer:           backupstream.Offer,
		Deliver:         backupstream.Deliver,
		StateDir:        cfg.StateDir,
		Node:            nodeName(cfg),
		Version:         cfg.Version,
	})
}

// startMounts maintains the mounts in the background. It returns once the volumes that are ready have
// been mounted, so that services that start after the satellite find them.
func startMounts(ctx context.Context, g *errgroup.Group, cfg Config, ag *agent.Agent) {
	if cfg.Mounts == nil {
		return
	}
	started := make(chan struct{})
	supervisor := &mounts.Supervisor{Table: *cfg.Mounts, Volumes: ag, Log: cfg.Log}
	g.Go(func() error { supervisor.Run(ctx, func() { close(started) }); return nil })
	select {
	case <-started:
	case <-time.After(mountTimeout):
		cfg.Log.Warn("not all volumes are mounted yet; continuing startup")
	}
}

// openRemote opens an S3 bucket, or the streams that a node of another cluster offers or sends.
func openRemote(r wire.Remote) (shipping.Store, error) {
	if len(r.Listen) > 0 {
		return backupstream.Listen(r.Listen, r.Ports, r.Senders)
	}
	if r.Offer != nil {
		return backupstream.Open(*r.Offer)
	}
	return s3.New(r)
}

// managesResource reports whether the resource is in the agent's desired state.
func managesResource(ag *agent.Agent, resource string) bool {
	return slices.ContainsFunc(ag.CurrentSet().Resources, func(r wire.Resource) bool { return r.Name == resource })
}

func serve(srv *http.Server, l net.Listener) error {
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("cannot serve the link: %w", err)
	}
	return nil
}

// secureLink wraps the link's listener and handler with TLS and controller authentication.
func secureLink(
	cfg Config, l net.Listener, ag *agent.Agent, onApplied func(wire.Set), fence fenceFile,
) (net.Listener, http.Handler, error) {
	if cfg.UserTLS != nil {
		l = tls.NewListener(l, cfg.UserTLS)
	}
	if cfg.DisableTLS {
		cfg.Log.Warn("TLS is disabled: any client that can reach the link's port controls this node's disks", "key",
			"netcom.plain")
		return l, ctrllink.Handler(newService(cfg, ag, onApplied, fence, nil)), nil
	}
	m, err := identity.Open(identity.Config{
		Dir:       cfg.StateDir,
		ClaimTime: cfg.ClaimTime,
		Cluster:   cfg.Cluster,
		Log:       cfg.Log,
		Now:       time.Now,
	})
	if err != nil {
		return nil, nil, err
	}
	return tls.NewListener(l, m.TLSConfig()), ctrllink.AuthenticatedHandler(m,
		newService(cfg, ag, onApplied, fence, m.Leave)), nil
}

// NewService returns the node's end of the link for an agent.
func NewService(cfg Config, ag *agent.Agent, onApplied func(wire.Set)) *ctrllink.Service {
	cfg.Targets = cmp.Or(cfg.Targets, new(promoter.Confirmation))
	return newService(cfg, ag, onApplied, fenceFile{}, nil)
}

func newService(
	cfg Config, ag *agent.Agent, onApplied func(wire.Set), fence fenceFile, leave func() error,
) *ctrllink.Service {
	if cfg.Layers == nil {
		cfg.Layers = layers.Layers(cfg.Handlers...)
	}
	var handshakes *tlshd.Installer
	if cfg.ProbeTLS != nil {
		handshakes = tlshd.New(cfg.Host, cfg.StateDir, cfg.ProbeTLS)
	}
	capabilities := &capabilityCache{
		probe: func(ctx context.Context) wire.Welcome {
			w := probeCapabilities(ctx, cfg)
			w.ReplicationKey = replicationKey(ctx, handshakes)
			return w
		},
		listRunning: func(ctx context.Context) []wire.DRBDRunning { return runningResources(ctx, cfg) },
	}
	return ctrllink.New(ctrllink.Config{
		InitialFence:     fence.read(),
		SaveFence:        fence.write,
		InitialStamp:     fence.readStamp(),
		Agent:            ag,
		Devices:          deviceHandler{cfg.Host},
		Inspector:        inspector{cfg.Host, ag, diskstats.New(cfg.Host, counterReader(cfg.Host))},
		ServiceInstaller: targetfile.New(cfg.Host, cfg.Targets),
		Host:             newHostTools(cfg, capabilities, handshakes),
		Log:              cfg.Log,
		Level:            cfg.Level,
		Now:              time.Now,
		Session:          uuid.NewString(),
		Node:             cfg.Node,
		OnApplied:        onApplied,
		Capabilities:     capabilities.forHandshake,
		NeedsHandshake:   capabilities.needsHandshake,
		Leave:            leave,
	})
}

// stateCache persists the node's desired state, so that devices come up after a reboot even if no controller
// is reachable, and its records. While the controller's database exists, losing the file loses nothing.
type stateCache struct {
	path  string
	log   *slog.Logger
	agent *agent.Agent
	dirty chan struct{}
	// stamp is the stamp of the last set, or nil if it has been saved.
	stamp atomic.Pointer[string]
}

// savedState is the content of the cache file.
type savedState struct {
	wire.Set
	Records       wire.Records `json:"current_records,omitzero"`
	FormerRecords wire.Records `json:"former_records,omitzero"`
}

// saveInterval is the minimum time between two writes of the cache.
const saveInterval = time.Second

func (c *stateCache) markDirty(set wire.Set) {
	c.stamp.Store(&set.Stamp)
	select {
	case c.dirty <- struct{}{}:
	default:
	}
}

func (c *stateCache) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.dirty:
			c.write()
		}
		select {
		case <-ctx.Done():
			c.write()
			return
		case <-time.After(saveInterval):
		}
	}
}

func (c *stateCache) write() {
	state := savedState{Set: withoutSecrets(c.agent.CurrentSet())}
	state.Records, state.FormerRecords = c.agent.Records()
	data, err := json.Marshal(state)
	if err == nil {
		err = atomicfile.Write(c.path, data)
	}
	if stamp := c.stamp.Swap(nil); stamp != nil {
		err = errors.Join(err, atomicfile.Write(stampPath(c.path), []byte(*stamp)))
	}
	if err != nil {
		c.log.Warn("failed to save the desired state", "err", err)
	}
}

// load passes the state of the previous run to the agent. It must run before the link is served, or the first
// controller would not learn about the records, and would replace them.
func (c *stateCache) load() {
	data, err := os.ReadFile(c.path)
	if err != nil {
		return
	}
	var state savedState
	if err := json.Unmarshal(data, &state); err != nil {
		c.log.Warn("cannot read the saved desired state; waiting for the controller", "err", err)
		return
	}
	c.agent.PreloadRecords(state.Records, state.FormerRecords)
	c.agent.Preload(state.Set)
}

// bringUp waits until the devices of the previous run are attached.
func (c *stateCache) bringUp(ctx context.Context) {
	deadline := time.NewTimer(attachTimeout)
	defer deadline.Stop()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !c.agent.IsIdle() {
		select {
		case <-ctx.Done():
			return
		case <-deadline.C:
			c.log.Warn("not all devices are up yet; continuing startup")
			return
		case <-tick.C:
		}
	}
}

// nodeName returns the name that identifies this host in error reports.
func nodeName(cfg Config) string {
	if cfg.Node != "" {
		return cfg.Node
	}
	// Without a name, the controller can still identify the node that sent a report.
	name, _ := os.Hostname()
	return name
}
