package agent

import (
	"context"
	"log/slog"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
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
