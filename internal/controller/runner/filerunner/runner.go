// Package filerunner distributes external files to the nodes whose resources use them. It updates a satellite
// when its files change and when it restarts.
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
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/extfile"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

const (
	// changeDelay is the time between a change and the comparison of the desired files with the files last sent
	// to each node. It combines changes.
	changeDelay = 500 * time.Millisecond
	// retryInterval is how often files are resent to a node that reported problems.
	retryInterval = time.Minute
	// requestTimeout limits how long a node may take to respond.
	requestTimeout = 20 * time.Second
)

// Config holds the dependencies of a Runner.
type Config struct {
	Engine *engine.Engine
	// Peer returns the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	Log   *slog.Logger
}

// Runner keeps the external files on the nodes up to date.
type Runner struct {
	cfg   Config
	queue *workqueue.Queue

	mu    sync.Mutex
	nodes map[string]*nodeState
}

// nodeState records the last request to a satellite and its result.
type nodeState struct {
	// sendMu serializes requests to the node.
	sendMu sync.Mutex
	// session identifies the satellite process that received the request.
	session  string
	sentHash [32]byte
	sentAt   time.Time
	problems map[string]string
}

// New returns a Runner. It registers a listener with the engine, so the engine must not be running yet.
func New(cfg Config) *Runner {
	r := &Runner{cfg: cfg, nodes: map[string]*nodeState{}}
	r.queue = workqueue.New(1, func(ctx context.Context, _ string) (time.Duration, error) {
		r.Settle(ctx)
		return retryInterval, nil
	})
	cfg.Engine.Listen(func(_, _ *model.World, _ model.Touched) { r.queue.AddAfter("files", changeDelay) })
	return r
}

// Run distributes files until ctx is canceled.
func (r *Runner) Run(ctx context.Context) { r.queue.Run(ctx) }

// Settle sends pending changes to all online nodes. It returns a warning for each file that is not in its
// desired state.
func (r *Runner) Settle(ctx context.Context) []v1.ApiCallRc {
	w := r.cfg.Engine.World()
	wanted := extfile.FilesByNode(w)
	var wg sync.WaitGroup
	for n := range w.Nodes.All {
		files := wanted[model.Key(n.Name)]
		peer, online := r.cfg.Peer(n.Name)
		if online {
			wg.Go(func() { r.sendFiles(ctx, n.Name, sessionOf(w, n.Name), peer, files) })
		}
	}
	wg.Wait()
	return r.warnings(w, wanted)
}

func (r *Runner) stateOf(name string) *nodeState {
	r.mu.Lock()
	defer r.mu.Unlock()
	n, ok := r.nodes[model.Key(name)]
	if !ok {
		n = &nodeState{}
		r.nodes[model.Key(name)] = n
	}
	return n
}

// sessionOf returns the ID of the current satellite process on a node.
func sessionOf(w *model.World, node string) string {
	if st, ok := w.NodeStatus.Get(node); ok && st.Host != nil {
		return st.Host.Session
	}
	return ""
}

func (r *Runner) sendFiles(ctx context.Context, name, session string, peer link.Peer, files []wire.ExternalFile) {
	// Marshaling plain data cannot fail.
	data, _ := json.Marshal(files)
	sum := sha256.Sum256(data)
	n := r.stateOf(name)
	n.sendMu.Lock()
	defer n.sendMu.Unlock()
	retryDue := len(n.problems) > 0 && time.Since(n.sentAt) >= retryInterval
	if n.session == session && n.sentHash == sum && !retryDue {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := peer.Files(ctx, wire.FilesRequest{
		Fence:            r.cfg.Fence(),
		Files:            files,
		TransferredPaths: targetFilePaths(r.cfg.Engine.World()),
	})
	problems := map[string]string{}
	for path, s := range resp.Files {
		if s.Problem != "" {
			problems[path] = s.Problem
		}
	}
	if err != nil {
		for _, f := range files {
			problems[f.Path] = "the satellite did not accept the file: " + err.Error()
		}
	}
	r.publishProblems(ctx, name, problems)
	r.mu.Lock()
	defer r.mu.Unlock()
	for path, reason := range problems {
		if n.problems[path] != reason {
			r.cfg.Log.Warn("failed to deploy an external file", "node", name, "file", path, "reason", reason)
		}
	}
	n.session, n.sentHash, n.sentAt, n.problems = session, sum, time.Now(), problems
}

// publishProblems stores a node's problems in its status, from which alerts are derived.
func (r *Runner) publishProblems(ctx context.Context, node string, problems map[string]string) {
	if len(problems) == 0 {
		problems = nil
	}
	// The context may have expired while waiting for the satellite.
	ctx = context.WithoutCancel(ctx)
	err := r.cfg.Engine.UpdateNodeStatus(ctx, node, func(st *model.NodeStatus) { st.FileProblems = problems })
	if err != nil {
		r.cfg.Log.Debug("failed to publish the state of external files", "node", node, "err", err)
	}
}

// targetFilePaths returns the paths of the files that belong to gateway targets. The satellite must not
// remove such a file, even if it was an external file before the target was adopted, because that would stop
// the target.
func targetFilePaths(w *model.World) (paths []string) {
	for t := range w.Targets.All {
		paths = append(paths, gatewayconf.Path(t))
	}
	return paths
}

// warnings returns a warning for each file and node with a problem.
func (r *Runner) warnings(w *model.World, wanted map[string][]wire.ExternalFile) []v1.ApiCallRc {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []v1.ApiCallRc
	warn := func(code v1.Code, name, path, reason, fix string) {
		out = append(out, v1.ApiCallRc{
			RetCode:    code,
			Message:    "The external file '" + path + "' is not up to date on node '" + name + "'.",
			Cause:      reason,
			Correction: fix,
			ObjRefs:    map[string]string{"Node": name, "ExtFile": path},
		})
	}
	for n := range w.Nodes.All {
		if _, online := r.cfg.Peer(n.Name); !online {
			for _, f := range wanted[model.Key(n.Name)] {
				warn(v1.WarnNotConnected, n.Name, f.Path, "the satellite is not connected",
					"The file is deployed when the satellite reconnects.")
			}
			continue
		}
		state, ok := r.nodes[model.Key(n.Name)]
		if !ok {
			continue
		}
		for _, path := range slices.Sorted(maps.Keys(state.problems)) {
			warn(v1.WarnInvalidConfig, n.Name, path, state.problems[path],
				"Fix the problem; the satellite retries every minute.")
		}
	}
	return out
}

// Inspect returns the state of a file on a node without changing it.
func (r *Runner) Inspect(ctx context.Context, peer link.Peer, f wire.ExternalFile) (wire.FileState, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := peer.Files(ctx, wire.FilesRequest{
		Fence:     r.cfg.Fence(),
		Files:     []wire.ExternalFile{f},
		CheckOnly: true,
	})
	return resp.Files[f.Path], err
}
