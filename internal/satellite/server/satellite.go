// Package server assembles and runs the satellite: agent, providers and the
// node's end of the link.
package server

import (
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
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/satellite/backupstream"
	"github.com/holdfast-storage/holdfast/internal/satellite/ctrllink"
	"github.com/holdfast-storage/holdfast/internal/satellite/drbdmetrics"
	"github.com/holdfast-storage/holdfast/internal/satellite/identity"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	layers "github.com/holdfast-storage/holdfast/internal/satellite/layer/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/targetfile"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/s3"
)

// rescan is how often the machine is looked at without being asked.
const rescan = time.Minute

// attachTime bounds how long the start waits for the devices of the last run.
const attachTime = 2 * time.Minute

// Config is what a satellite needs to know.
type Config struct {
	// Listen is the address of the link.
	Listen string
	// UserTLS is an outer layer with the user's own certificates; nil for none.
	UserTLS *tls.Config
	// Plain leaves the link without TLS, and open to whoever reaches it.
	Plain bool
	// ClaimTime is how long after the start a satellite without a cluster lets the first
	// controller claim it; zero asks for a join token.
	ClaimTime time.Duration
	// Cluster is the fingerprint of the only cluster that may claim the satellite; empty for any.
	Cluster string
	// Node overrides the node's name; empty takes what the controller says.
	Node string
	// StateDir keeps a copy of what the node shall have, for the next start.
	StateDir string
	Workers  int
	Log      *slog.Logger
	// Level is how much Log takes; nil if that cannot be changed.
	Level   *slog.LevelVar
	Version string
	// Ready is called when the devices are up and the link listens.
	Ready func(addr string)
	// Host is the machine.
	Host hostio.Host
	// Disks gives the content of its volumes.
	Disks hostio.Disks
	// Guard lets held writes go although the satellite may have been killed; see
	// agent.Config. It is nil on a machine that is simulated.
	Guard func(after time.Duration, cmds []hostio.Cmd) (stop func(), err error)
	// Freezer freezes mounted file systems for snapshots. It is nil on a simulated machine.
	Freezer agent.Freezer
	// Layers are those that the agent drives; nil for all.
	Layers []layer.Layer
	// Handlers are programs that DRBD may run beside those of drbd-utils.
	Handlers []string
	// FileFolders are those that external files may be written to.
	FileFolders []string
	// special satellites drive storage services alone.
	special bool
}

// Run runs a satellite until the context ends.
func Run(ctx context.Context, cfg Config) error {
	if cfg.Layers == nil {
		cfg.Layers = layers.Layers(cfg.Handlers...)
	}
	l, err := net.Listen("tcp", cfg.Listen)
	if err != nil {
		return fmt.Errorf("listen on %s: %w", cfg.Listen, err)
	}
	ag := agent.New(agent.Config{Host: cfg.Host, Providers: all.Providers(), Layers: cfg.Layers, Finishers: layers.Finishers(), Log: cfg.Log, Workers: cfg.Workers, Rescan: rescan, AttachOnly: true,
		Guard: cfg.Guard, Freezer: cfg.Freezer, Disks: cfg.Disks, Remote: openRemote, Offer: backupstream.Offer, Deliver: backupstream.Deliver, StateDir: cfg.StateDir, Node: nameOf(cfg), Version: cfg.Version})
	keep := &keeper{path: filepath.Join(cfg.StateDir, identity.WantedFile), log: cfg.Log, agent: ag, dirty: make(chan struct{}, 1)}
	memory := fenceFile{path: filepath.Join(cfg.StateDir, identity.FenceFile), log: cfg.Log}
	link, handler, err := guard(cfg, httplimit.Limit(l, cfg.Log), ag, keep.applied, memory)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	srv := httplimit.Server(handler, 2*time.Minute, cfg.Log)
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { ag.Run(gctx); return nil })
	g.Go(func() error { keep.run(gctx); return nil })
	g.Go(func() error {
		keep.bringUp(gctx)
		if cfg.Ready != nil {
			cfg.Ready(l.Addr().String())
		}
		cfg.Log.Info("satellite is ready", "op", l.Addr().String())
		exporters := drbdmetrics.New(cfg.Host, cfg.Log)
		defer exporters.Set(nil)
		// After the node's volumes: whatever runs on them needs them.
		promoter.Run(gctx, promoter.Config{Host: cfg.Host, Log: cfg.Log, Export: exporters.Set, Held: func(name string) bool { return holds(ag, name) },
			Node: func(ctx context.Context) string { return promoter.NodeName(ctx, cfg.Host) }})
		return nil
	})
	g.Go(func() error { return serve(srv, link) })
	g.Go(func() error {
		<-gctx.Done()
		// Watching controllers would keep a graceful stop waiting.
		return srv.Close()
	})
	return g.Wait()
}

// openRemote gives access to a bucket, or to what another cluster's node offers or sends.
func openRemote(r wire.Remote) (shipping.Store, error) {
	if len(r.Listen) > 0 {
		return backupstream.Listen(r.Listen, r.Ports)
	}
	if r.Offer != nil {
		return backupstream.Open(*r.Offer)
	}
	return s3.New(r)
}

// holds tells whether the agent brings a resource up.
func holds(ag *agent.Agent, resource string) bool {
	return slices.ContainsFunc(ag.Holds().Resources, func(r wire.Resource) bool { return r.Name == resource })
}

func serve(srv *http.Server, l net.Listener) error {
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the link: %w", err)
	}
	return nil
}

// guard puts the layers around the link that keep strangers out.
func guard(cfg Config, l net.Listener, ag *agent.Agent, applied func(wire.Set), memory fenceFile) (net.Listener, http.Handler, error) {
	if cfg.UserTLS != nil {
		l = tls.NewListener(l, cfg.UserTLS)
	}
	if cfg.Plain {
		cfg.Log.Warn("the link has no TLS: whoever reaches its port commands this node's disks", "key", "netcom.plain")
		return l, ctrllink.Handler(newService(cfg, ag, applied, memory, nil)), nil
	}
	m, err := identity.Open(identity.Config{Dir: cfg.StateDir, ClaimTime: cfg.ClaimTime, Cluster: cfg.Cluster, Log: cfg.Log, Now: time.Now})
	if err != nil {
		return nil, nil, err
	}
	return tls.NewListener(l, m.TLS()), ctrllink.Guarded(m, newService(cfg, ag, applied, memory, m.Leave)), nil
}

// NewService makes the node's end of the link around an agent.
func NewService(cfg Config, ag *agent.Agent, applied func(wire.Set)) *ctrllink.Service {
	return newService(cfg, ag, applied, fenceFile{}, nil)
}

func newService(cfg Config, ag *agent.Agent, applied func(wire.Set), memory fenceFile, leave func() error) *ctrllink.Service {
	if cfg.Layers == nil {
		cfg.Layers = layers.Layers(cfg.Handlers...)
	}
	can := &kindSupport{look: func(ctx context.Context) wire.Welcome { return support(ctx, cfg) }}
	return ctrllink.New(ctrllink.Config{Known: memory.read(), Admitted: memory.write,
		Agent: ag, Physical: devices{cfg.Host}, Inspector: inspector{cfg.Host, ag}, Placer: targetfile.New(cfg.Host), Host: newTools(cfg, can), Log: cfg.Log, Level: cfg.Level, Now: time.Now, Session: uuid.NewString(),
		Node: cfg.Node, Applied: applied, Support: can.ask, Leave: leave})
}

// keeper keeps what the node shall have, so that devices come up after a reboot
// even while no controller answers. It is a cache: without it nothing is lost.
type keeper struct {
	path  string
	log   *slog.Logger
	agent *agent.Agent
	dirty chan struct{}
}

// keepEvery bounds how often the copy is written.
const keepEvery = time.Second

func (k *keeper) applied(wire.Set) {
	select {
	case k.dirty <- struct{}{}:
	default:
	}
}

func (k *keeper) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.dirty:
			k.write()
		}
		select {
		case <-ctx.Done():
			k.write()
			return
		case <-time.After(keepEvery):
		}
	}
}

func (k *keeper) write() {
	data, err := json.Marshal(withoutSecrets(k.agent.Holds()))
	if err == nil {
		err = atomicfile.Write(k.path, data)
	}
	if err != nil {
		k.log.Warn("keep what the node shall have", "err", err)
	}
}

// bringUp attaches the devices of the last run.
func (k *keeper) bringUp(ctx context.Context) {
	data, err := os.ReadFile(k.path)
	if err != nil {
		return
	}
	var set wire.Set
	if err := json.Unmarshal(data, &set); err != nil {
		k.log.Warn("the kept copy of what the node shall have cannot be read; waiting for the controller", "err", err)
		return
	}
	k.agent.Preload(set)
	deadline := time.NewTimer(attachTime)
	defer deadline.Stop()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !k.agent.Settled() {
		select {
		case <-ctx.Done():
			return
		case <-deadline.C:
			k.log.Warn("not all devices are up yet; going on")
			return
		case <-tick.C:
		}
	}
}

// nameOf is the name by which error reports of this host can be told from others'.
func nameOf(cfg Config) string {
	if cfg.Node != "" {
		return cfg.Node
	}
	// Without a name they are still told apart by the node that sent them.
	name, _ := os.Hostname()
	return name
}
