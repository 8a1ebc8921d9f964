package agent

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/file"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// recordingFinisher finishes immediately and records the fingerprint of each call.
type recordingFinisher struct{ calls *[]string }

func (recordingFinisher) Name() string { return "counted" }

func (c recordingFinisher) Finish(_ context.Context, _ hostio.Host, f layer.FinishInput) (layer.FinishResult, error) {
	*c.calls = append(*c.calls, f.Resource.Fingerprint)
	return layer.FinishResult{Done: true}, nil
}

// TestFinishedOncePerInstruction checks that a finisher runs once per instruction. It runs again if an
// earlier instruction is sent again after a different one, because the changes in between must be undone.
func TestFinishedOncePerInstruction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls []string
		top := &fakeLayer{kind: v1.LayerTypeDrbd}
		a, _ := startStackedAgent(t, top, &fakeLayer{kind: v1.LayerTypeLuks})
		a.cfg.Finishers = []layer.Finisher{recordingFinisher{&calls}}
		apply(t, a, link.Set{
			Full:      true,
			Pools:     testPools(),
			Resources: []link.Resource{stackedReplica("plain", false)},
		})
		for _, fingerprint := range []string{"plain", "limited", "plain"} {
			apply(t, a, link.Set{Resources: []link.Resource{stackedReplica(fingerprint, false)}})
			time.Sleep(time.Minute)
			top.emitEvent("r")
			time.Sleep(time.Minute)
			synctest.Wait()
		}
		if want := []string{"plain", "limited", "plain"}; !slices.Equal(calls, want) {
			t.Errorf("finisher ran for %q, want %q", calls, want)
		}
	})
}

// loopingLayer is a layer whose step never converges and triggers an event.
type loopingLayer struct {
	*fakeLayer
	steps int
}

func (s *loopingLayer) Plan(in layer.Input) (layer.Output, error) {
	out, err := s.fakeLayer.Plan(in)
	if err == nil && len(out.Steps) == 0 {
		s.steps++
		s.emitEvent(in.Resource.Name)
		out.Steps = append(out.Steps, layer.Step{Step: provider.Step{
			Why:    "ineffective step",
			Effect: provider.EffectCreate,
			Write:  &hostio.File{Path: s.path(in.Resource), Data: []byte("x")},
		}})
	}
	return out, err
}

// TestNonConvergingStepsBackOff checks that the events from a resource's own steps do not cause a busy loop.
// The resource is retried after a pause, and its observed state is reported.
func TestNonConvergingStepsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		top := &loopingLayer{fakeLayer: &fakeLayer{kind: v1.LayerTypeDrbd}}
		m := simhost.NewMachine("n1")
		m.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 30})
		m.MakeDir("/state")
		a := New(Config{
			Host:      m.Process(),
			Providers: []provider.Provider{file.New()},
			Layers:    []layer.Layer{top, &fakeLayer{kind: v1.LayerTypeLuks}},
			Log:       slog.New(slog.DiscardHandler),
			Workers:   2,
		})
		ctx, cancel := context.WithCancel(context.Background())
		var wg sync.WaitGroup
		wg.Go(func() { a.Run(ctx) })
		defer func() { cancel(); wg.Wait() }()
		synctest.Wait()
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{stackedReplica("up", false)}})
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if limit := maxRounds * 12; top.steps < 2*maxRounds || top.steps > limit {
			t.Errorf("%d steps in ten seconds, want %d to %d", top.steps, 2*maxRounds, limit)
		}
		rep := a.outbox.resources["r"]
		if rep.Progress != progressFailed || len(rep.Volumes) != 1 || rep.Volumes[0].UsableKiB == 0 {
			t.Errorf("reported as %+v", rep)
		}
	})
}
