// Package filerunner has the nodes keep the external files that go with their resources: it tells
// each satellite when these change, and when it comes back.
package filerunner

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/extfile"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

const (
	// lookEvery is how often the state is compared with what nodes were told.
	lookEvery = 500 * time.Millisecond
	// againEvery is how often a node is told again that could not do everything.
	againEvery = time.Minute
	// answerLimit bounds how long one node may take.
	answerLimit = 20 * time.Second
)

// Config is what a Keeper is made of.
type Config struct {
	Engine *engine.Engine
	// Peer finds the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	Log   *slog.Logger
}

// Keeper keeps external files.
type Keeper struct {
	cfg Config

	mu    sync.Mutex
	nodes map[string]*node
}

// node is what one satellite was told last, and what it said.
type node struct {
	// busy makes callers wait for each other.
	busy sync.Mutex
	// session is the run of the satellite that was told.
	session string
	told    [32]byte
	at      time.Time
	wrong   map[string]string
}

// New makes a Keeper.
func New(cfg Config) *Keeper { return &Keeper{cfg: cfg, nodes: map[string]*node{}} }

// Run works until the context ends.
func (k *Keeper) Run(ctx context.Context) {
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	var seen *model.World
	looked := time.Time{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		w := k.cfg.Engine.World()
		if w == seen && time.Since(looked) < againEvery {
			continue
		}
		seen, looked = w, time.Now()
		k.Settle(ctx)
	}
}

// Settle tells all online nodes what they have not been told yet, and answers what is not as it
// shall be, as warnings.
func (k *Keeper) Settle(ctx context.Context) []v1.ApiCallRc {
	w := k.cfg.Engine.World()
	wanted := extfile.On(w)
	var wg sync.WaitGroup
	for n := range w.Nodes.All {
		files := wanted[model.Key(n.Name)]
		peer, online := k.cfg.Peer(n.Name)
		if online {
			wg.Go(func() { k.tell(ctx, n.Name, sessionOf(w, n.Name), peer, files) })
		}
	}
	wg.Wait()
	return k.warnings(w, wanted)
}

func (k *Keeper) node(name string) *node {
	k.mu.Lock()
	defer k.mu.Unlock()
	n, ok := k.nodes[model.Key(name)]
	if !ok {
		n = &node{}
		k.nodes[model.Key(name)] = n
	}
	return n
}

// sessionOf names the run of a node's satellite.
func sessionOf(w *model.World, node string) string {
	if st, ok := w.NodeStatus.Get(node); ok && st.Host != nil {
		return st.Host.Session
	}
	return ""
}

func (k *Keeper) tell(ctx context.Context, name, session string, peer link.Peer, files []wire.ExternalFile) {
	// Plain data cannot fail.
	data, _ := json.Marshal(files)
	sum := sha256.Sum256(data)
	n := k.node(name)
	n.busy.Lock()
	defer n.busy.Unlock()
	if n.session == session && n.told == sum && (len(n.wrong) == 0 || time.Since(n.at) < againEvery) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	answer, err := peer.Files(ctx, wire.FilesRequest{Fence: k.cfg.Fence(), Files: files, Ceded: ceded(k.cfg.Engine.World())})
	wrong := map[string]string{}
	for path, s := range answer.Files {
		if s.Problem != "" {
			wrong[path] = s.Problem
		}
	}
	if err != nil {
		for _, f := range files {
			wrong[f.Path] = "its satellite did not take the file: " + err.Error()
		}
	}
	k.publish(ctx, name, wrong)
	k.mu.Lock()
	defer k.mu.Unlock()
	for path, why := range wrong {
		if n.wrong[path] != why {
			k.cfg.Log.Warn("an external file is not as it shall be", "node", name, "file", path, "why", why)
		}
	}
	n.session, n.told, n.at, n.wrong = session, sum, time.Now(), wrong
}

// publish stores a node's problems in its status, where alerts are derived from.
func (k *Keeper) publish(ctx context.Context, node string, problems map[string]string) {
	if len(problems) == 0 {
		problems = nil
	}
	// The context may have expired while the satellite did not answer.
	ctx = context.WithoutCancel(ctx)
	err := k.cfg.Engine.UpdateNodeStatus(ctx, node, func(st *model.NodeStatus) { st.FileProblems = problems })
	if err != nil {
		k.cfg.Log.Debug("the state of external files was not published", "node", node, "err", err)
	}
}

// ceded are the files of targets: removing the external file that a target was made from would stop the target.
func ceded(w *model.World) (paths []string) {
	for t := range w.Targets.All {
		paths = append(paths, gatewayconf.Path(t))
	}
	return paths
}

// warnings tells what is in the way, by file and node.
func (k *Keeper) warnings(w *model.World, wanted map[string][]wire.ExternalFile) []v1.ApiCallRc {
	k.mu.Lock()
	defer k.mu.Unlock()
	var out []v1.ApiCallRc
	warn := func(code v1.Code, name, path, why, fix string) {
		out = append(out, v1.ApiCallRc{RetCode: code, Message: "The external file '" + path + "' is not as it shall be on node '" + name + "'.",
			Cause: why, Correction: fix, ObjRefs: map[string]string{"Node": name, "ExtFile": path}})
	}
	for n := range w.Nodes.All {
		if _, online := k.cfg.Peer(n.Name); !online {
			for _, f := range wanted[model.Key(n.Name)] {
				warn(v1.WarnNotConnected, n.Name, f.Path, "the satellite is not connected", "It gets the file when it comes back.")
			}
			continue
		}
		told, ok := k.nodes[model.Key(n.Name)]
		if !ok {
			continue
		}
		for _, path := range slices.Sorted(maps.Keys(told.wrong)) {
			warn(v1.WarnInvalidConfig, n.Name, path, told.wrong[path], "Mend the cause; the satellite tries again every minute.")
		}
	}
	return out
}

// Look asks a node how a file is there.
func (k *Keeper) Look(ctx context.Context, peer link.Peer, f wire.ExternalFile) (wire.FileState, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	answer, err := peer.Files(ctx, wire.FilesRequest{Fence: k.cfg.Fence(), Files: []wire.ExternalFile{f}, CheckOnly: true})
	return answer.Files[f.Path], err
}
