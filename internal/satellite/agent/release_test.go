package agent

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// hookHost has real files, and a post hook whose first calls fail.
type hookHost struct {
	hostio.Host
	failures int32
	posts    atomic.Int32
}

func (h *hookHost) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	if c.Argv[len(c.Argv)-1] == "post" && h.posts.Add(1) <= h.failures {
		return hostio.Result{ExitCode: 1}, nil
	}
	return hostio.Result{}, nil
}

// runPreHook leaves a snapshot after its pre hook, as a killed satellite does.
func runPreHook(t *testing.T, a *Agent) error {
	a.mu.Lock()
	a.snapshots.groups["g"] = &snapshotGroup{hooks: snapshotHooks{paths: map[string]string{"db": "/hooks/default"}}}
	a.mu.Unlock()
	_, err := a.snapshots.runPreHooks(t.Context(), link.SnapshotRequest{Group: "g", LimitMS: 3_600_000})
	return err
}

func TestNextSatelliteRunsPostHook(t *testing.T) {
	for _, tt := range []struct {
		failures, posts int32
		reports         int
	}{{0, 1, 0}, {2, 3, 0}, {100, releaseAttempts, 1}} {
		synctest.Test(t, func(t *testing.T) {
			host := &hookHost{Host: oshost.New(), failures: tt.failures}
			cfg := Config{Host: host, HookDir: "/hooks", StateDir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
			if err := runPreHook(t, New(cfg)); err != nil {
				t.Fatal(err)
			}
			next := New(cfg)
			go next.Run(t.Context())
			synctest.Wait()
			if tt.failures > 0 && runPreHook(t, next) == nil {
				t.Error("a snapshot began while the post hook was due")
			}
			time.Sleep(time.Minute)
			synctest.Wait()
			files, _ := os.ReadDir(cfg.StateDir)
			posts, reports := host.posts.Load(), next.errorReporter.nextNumber
			if posts != tt.posts || reports != tt.reports || len(files) > 0 {
				t.Errorf("%+v: got %d calls, %d error reports and the files %v", tt, posts, reports, files)
			}
		})
	}
}

type suspendedLayer struct {
	layer.Layer
	layer.Suspender
}

func (suspendedLayer) IsSuspended(context.Context, hostio.Host, string) (bool, error) {
	return true, nil
}

func TestResumeIsRetriedUntilItSucceeds(t *testing.T) {
	for name, begin := range map[string]func(*snapshotter, *snapshotGroup){
		"next satellite": func(sn *snapshotter, _ *snapshotGroup) {
			sn.startAbandonedReleases(sn.agent.lifecycle.ctx, new(sync.WaitGroup))
		},
		"same satellite": func(sn *snapshotter, g *snapshotGroup) { _ = sn.resumeIO(sn.agent.lifecycle.ctx, g) },
	} {
		synctest.Test(t, func(t *testing.T) {
			host := &hookHost{Host: oshost.New(), failures: 100}
			a := New(Config{Host: host, StateDir: t.TempDir(), Log: slog.New(slog.DiscardHandler)})
			a.lifecycle.ctx = t.Context()
			a.layers[v1.LayerTypeDrbd] = scannedLayer{layer: suspendedLayer{}}
			r := release{Resource: "db", Layer: v1.LayerTypeDrbd, Argv: []string{"resume", "post"}}
			g := &snapshotGroup{resume: []hostio.Cmd{{Argv: r.Argv}}}
			if err := a.snapshots.storeRelease(t.Context(), g, r); err != nil {
				t.Fatal(err)
			}
			begin(a.snapshots, g)
			time.Sleep(time.Hour)
			synctest.Wait()
			files, _ := os.ReadDir(a.cfg.StateDir)
			calls, reports := host.posts.Load(), a.errorReporter.nextNumber
			if calls != host.failures+1 || reports != 1 || len(files) > 0 {
				t.Errorf("%s: got %d calls, %d error reports and the files %v", name, calls, reports, files)
			}
		})
	}
}
