package ctrllink

import (
	"context"
	"maps"
	"slices"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
)

const (
	// The keys in the queue of a fileWatch.
	keyServices, keyFiles = "services", "files"
	// activeInterval is how often targets are inspected while one is starting, is stopping or has a problem.
	activeInterval = 2 * time.Second
	// fileInterval is how often targets are inspected otherwise, and how often external files are retried.
	fileInterval = time.Minute
	// daemonInterval is how often the TLS handshake daemon is checked.
	daemonInterval = 15 * time.Second
	// installTimeout limits one pass over all files.
	installTimeout = 2 * time.Minute
)

// fileWatch reconciles the gateway targets and external files while a controller is watching. Without a
// controller, the instructions may be outdated, so the files stay as they are.
type fileWatch struct {
	s       *Service
	queue   *workqueue.Queue
	reports chan wire.Report
	// inUse holds the last reported use of the targets' resources. Only observe accesses it.
	inUse map[string]bool
}

// applySet stores the instructions of a set. The lock ensures that the files are those of the agent's set.
func (s *Service) applySet(set wire.Set) (wire.SetResponse, error) {
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	applied, err := s.cfg.Agent.Apply(set)
	if err != nil {
		return applied, err
	}
	wake := func(key string) {
		for _, w := range s.watches {
			w.queue.Add(key)
		}
	}
	if set.Full || set.Files != nil {
		s.files.Store(set.Files)
		wake(keyFiles)
	}
	if set.Full || set.Services != nil {
		s.services.Store(set.Services)
		wake(keyServices)
	}
	return applied, nil
}

func newFileWatch(s *Service) *fileWatch {
	w := &fileWatch{s: s, reports: make(chan wire.Report), inUse: map[string]bool{}}
	w.queue = workqueue.New(1, w.process)
	return w
}

// run reconciles the files until ctx is canceled.
func (w *fileWatch) run(ctx context.Context) {
	s := w.s
	s.filesMu.Lock()
	s.watches = append(s.watches, w)
	s.filesMu.Unlock()
	w.queue.Add(keyFiles)
	w.queue.Add(keyServices)
	w.queue.Run(ctx)
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	s.watches = slices.DeleteFunc(s.watches, func(o *fileWatch) bool { return o == w })
}

// observe inspects the targets again if a report shows that the promoter has started or stopped one.
func (w *fileWatch) observe(rep wire.Report) {
	req := w.s.services.Load()
	if req == nil {
		return
	}
	for _, r := range rep.Resources {
		if !slices.ContainsFunc(req.Files, func(f wire.ServiceFile) bool { return f.Resource == r.Name }) {
			delete(w.inUse, r.Name)
			continue
		}
		inUse := r.InUse != nil && *r.InUse
		if was, known := w.inUse[r.Name]; !known || was != inUse {
			w.inUse[r.Name] = inUse
			w.queue.Add(keyServices)
		}
	}
}

func (w *fileWatch) process(ctx context.Context, key string) (time.Duration, error) {
	if rep, again := w.install(ctx, key); rep.Files != nil || rep.Services != nil {
		select {
		case w.reports <- rep:
			return again, nil
		case <-ctx.Done():
		}
	}
	return 0, nil
}

// install applies the current instruction for a key. It returns the result and the time until the next pass.
func (w *fileWatch) install(ctx context.Context, key string) (rep wire.Report, again time.Duration) {
	// The watch of a broken connection may still be running.
	select {
	case w.s.installing <- struct{}{}:
		defer func() { <-w.s.installing }()
	case <-ctx.Done():
		return rep, 0
	}
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	if req := w.s.files.Load(); key == keyFiles && req != nil {
		rep.Files, again = w.s.installFiles(ctx, *req)
		w.queue.Add(keyServices) // an external file may configure a service
	}
	if req := w.s.services.Load(); key == keyServices && req != nil {
		rep.Services, again = w.s.installServices(ctx, *req)
	}
	return rep, again
}

func (s *Service) installServices(
	ctx context.Context, req wire.ServicesRequest,
) (*wire.ServicesResponse, time.Duration) {
	resp := s.cfg.ServiceInstaller.Install(ctx, req)
	isStarting := slices.ContainsFunc(slices.Collect(maps.Values(resp.LocalServices)),
		func(missing string) bool { return missing != "" })
	if isStarting || len(resp.Stopping) > 0 || len(resp.Problems) > 0 {
		return &resp, activeInterval
	}
	return &resp, fileInterval
}

func (s *Service) installFiles(ctx context.Context, req wire.FilesRequest) (*wire.FilesResponse, time.Duration) {
	resp, err := s.cfg.Host.Files(ctx, req)
	resp.Fingerprint = req.Fingerprint
	if err != nil {
		resp.Problem = err.Error()
	}
	if req.TLS != nil {
		resp.TLS = s.cfg.Host.InstallTLS(ctx, *req.TLS)
		return &resp, daemonInterval
	}
	if err != nil {
		return &resp, fileInterval
	}
	for _, state := range resp.Files {
		if state.Problem != "" {
			return &resp, fileInterval
		}
	}
	if req.Token.Secret != "" {
		return &resp, fileInterval // the token's group may be created later
	}
	return &resp, 0
}
