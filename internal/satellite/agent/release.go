package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"sync"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"golang.org/x/sync/errgroup"
)

// An abandoned release is retried, because a hook can fail while its volume is still frozen. After releaseAttempts, the
// failure is reported, and only the attempts to resume I/O continue.
const (
	releaseAttempts   = 6
	releaseRetryDelay = 10 * time.Second
)

// errBadRelease marks the failures that need an administrator: those of a hook, and a damaged or missing record.
var errBadRelease = errors.New("the satellite does not try again")

// release is a command that ends a snapshot's pause: it resumes I/O, or is a post hook. It is stored from before the
// pause until it has run, because the watchdog can be killed together with the satellite. The next satellite then runs
// it, without a controller.
type release struct {
	Resource string
	// Either Layer is the kind of the suspended layer, or Hook is the path of the hook.
	Layer   v1.LayerType
	Hook    string
	Argv    []string
	Timeout time.Duration
}

// storeRelease fails while an abandoned release is pending, which would end the new pause too early.
func (sn *snapshotter) storeRelease(ctx context.Context, g *snapshotGroup, r release) error {
	if sn.agent.cfg.StateDir == "" {
		return nil
	}
	file := path.Join(sn.agent.cfg.StateDir, r.Resource+"."+cmp.Or(string(r.Layer), "hook")+".release")
	if _, isPending := sn.abandoned.Load(file); isPending {
		return fmt.Errorf("the satellite is still ending an interrupted snapshot of '%s'", r.Resource)
	}
	data, _ := json.Marshal(r) // strings and numbers cannot fail
	if err := sn.agent.cfg.Host.WriteFile(ctx, hostio.File{Path: file, Data: data}); err != nil {
		return fmt.Errorf("cannot store the command that ends the snapshot's pause: %w", err)
	}
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	g.releaseFiles = append(g.releaseFiles, file)
	return nil
}

// storeResumes stores the releases of layers. It writes concurrently, because file systems may already be frozen.
func (sn *snapshotter) storeResumes(ctx context.Context, g *snapshotGroup, targets []suspendTarget) error {
	var eg errgroup.Group
	for _, target := range targets {
		r := release{Resource: target.spec.Name, Layer: target.kind, Argv: target.resume.Argv}
		eg.Go(func() error { return sn.storeRelease(ctx, g, r) })
	}
	return eg.Wait()
}

func (sn *snapshotter) takeReleases(g *snapshotGroup) []string {
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	files := g.releaseFiles
	g.releaseFiles = nil
	return files
}

func (sn *snapshotter) forgetReleases(ctx context.Context, g *snapshotGroup) {
	for _, file := range sn.takeReleases(g) {
		sn.removeRelease(ctx, file)
	}
}

// retryReleases continues in the background with a group whose I/O could not be resumed.
func (sn *snapshotter) retryReleases(g *snapshotGroup) {
	for _, file := range sn.takeReleases(g) {
		sn.abandoned.Store(file, true)
		go sn.finishRelease(sn.agent.lifecycle.ctx, file)
	}
}

func (sn *snapshotter) removeRelease(ctx context.Context, file string) {
	if err := sn.agent.cfg.Host.Remove(ctx, file); err != nil {
		sn.agent.cfg.Log.Warn("the end of a snapshot will be repeated when the satellite restarts", "err", err)
	}
}

// startAbandonedReleases starts the releases that an earlier satellite has left. It must precede all snapshots.
func (sn *snapshotter) startAbandonedReleases(ctx context.Context, wg *sync.WaitGroup) {
	if sn.agent.cfg.StateDir == "" {
		return
	}
	files, err := sn.agent.cfg.Host.Glob(ctx, path.Join(sn.agent.cfg.StateDir, "*.release"))
	if err != nil {
		sn.reportFailedRelease(err)
	}
	for _, file := range files {
		sn.abandoned.Store(file, true)
		wg.Go(func() { sn.finishRelease(ctx, file) })
	}
}

func (sn *snapshotter) finishRelease(ctx context.Context, file string) {
	for attempt := 1; ctx.Err() == nil; attempt++ {
		err := sn.runRelease(ctx, file)
		if ctx.Err() != nil {
			return
		}
		givesUp := attempt >= releaseAttempts && errors.Is(err, errBadRelease)
		if givesUp || (err != nil && attempt == releaseAttempts) {
			sn.reportFailedRelease(err)
		}
		if err == nil || givesUp {
			sn.removeRelease(ctx, file)
			sn.abandoned.Delete(file)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(releaseRetryDelay):
		}
	}
}

func (sn *snapshotter) runRelease(ctx context.Context, file string) error {
	data, err := sn.agent.cfg.Host.ReadFile(ctx, file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var r release
	if err := json.Unmarshal(data, &r); err != nil || len(r.Argv) < 2 {
		return fmt.Errorf("%s is damaged or missing; %w", file, errBadRelease)
	}
	sn.agent.cfg.Log.Info("ending an interrupted snapshot", "resource", r.Resource, "step", cmp.Or(r.Hook, "resume"))
	cmd := hostio.Cmd{Argv: r.Argv, Timeout: r.Timeout}
	if suspender, ok := sn.agent.layers[r.Layer].layer.(layer.Suspender); ok {
		return resumeIfSuspended(ctx, sn.agent.cfg.Host, suspender, r.Resource, cmd)
	}
	if err = sn.checkHookOwner(ctx, r.Hook); err == nil {
		_, err = sn.runHooks(ctx, map[string]hostio.Cmd{r.Resource: cmd})
	}
	if err != nil {
		return fmt.Errorf("%w; %w", err, errBadRelease)
	}
	return nil
}

// resumeIfSuspended checks first, because the watchdog or a reboot may have ended the pause, and the command would
// also end a later suspension that protects the data.
func resumeIfSuspended(ctx context.Context, h hostio.Host, l layer.Suspender, resource string, c hostio.Cmd) error {
	isSuspended, err := l.IsSuspended(ctx, h, resource)
	if isSuspended {
		_, err = hostio.RunChecked(ctx, h, c)
	}
	if err != nil {
		return fmt.Errorf("cannot resume I/O of resource '%s': %w", resource, err)
	}
	return nil
}

// reportFailedRelease creates an error report, because no request is left that could fail.
func (sn *snapshotter) reportFailedRelease(err error) {
	sn.agent.cfg.Log.Error("cannot end an interrupted snapshot", "err", err)
	problem := &v1.ApiCallRc{Message: stillPausedMessage, Cause: err.Error(),
		Correction: "Check the application. On the node, run 'drbdadm resume-io RESOURCE', " +
			"'fsfreeze --unfreeze MOUNT_POINT' or its hook with 'post', depending on the cause."}
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	if report, ok := sn.agent.errorReporter.report("", "end an interrupted snapshot", problem, time.Now()); ok {
		sn.agent.outbox.addError(report)
	}
}
