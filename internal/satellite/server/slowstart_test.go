package server

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/satellite/ctrllink"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// slowLayer is a DRBD layer whose tools take a given time to respond.
type slowLayer struct {
	layer.Layer
	delay  time.Duration
	probes atomic.Int32
}

func (*slowLayer) Kind() v1.LayerType { return v1.LayerTypeDrbd }

func (l *slowLayer) Support(ctx context.Context, _ hostio.Host) layer.Support {
	l.probes.Add(1)
	select {
	case <-time.After(l.delay):
		return layer.Support{}
	case <-ctx.Done():
		return layer.Support{Reasons: []string{ctx.Err().Error()}}
	}
}

func newSlowService(l *slowLayer) *ctrllink.Service {
	host, log := simhost.NewMachine("n1"), slog.New(slog.DiscardHandler)
	cfg := Config{Host: host, Log: log, Layers: []layer.Layer{l}}
	return newService(cfg, agent.New(agent.Config{Host: host, Log: log}), func(wire.Set) {}, fenceFile{}, nil)
}

// connect runs a session for up to a simulated hour, and reports whether the satellite has ended it.
func connect(t *testing.T, s *ctrllink.Service) (w wire.Welcome, wasEnded bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	fence := wire.Fence{Cluster: "c", Controller: "a", Epoch: 1}
	w, err := s.Hello(ctx, wire.Hello{Fence: fence, Version: wire.Version, MinVersion: wire.MinVersion, Node: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	_ = s.Watch(ctx, fence, func(wire.Report) {}) // always ends with an error
	return w, ctx.Err() == nil
}

// A satellite that starts on an overloaded host, as in a rolling upgrade, must not stay without DRBD.
func TestFirstProbeThatTimesOutIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSlowService(&slowLayer{delay: 4 * probeTimeout})
		if w, wasEnded := connect(t, s); !wasEnded || !isPartial(&w) {
			t.Errorf("first session: ended %v, warnings %q; want an end and a warning", wasEnded, w.Warnings)
		}
		w, wasEnded := connect(t, s)
		if wasEnded || isPartial(&w) || !slices.Contains(w.Layers, v1.LayerTypeDrbd) {
			t.Errorf("second session: ended %v, warnings %q, layers %v", wasEnded, w.Warnings, w.Layers)
		}
	})
}

func TestHangingToolKeepsTheNodeConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &slowLayer{delay: 24 * time.Hour}
		if _, wasEnded := connect(t, newSlowService(l)); wasEnded {
			t.Error("the satellite has ended the session")
		}
		if n := l.probes.Load(); n > 8 {
			t.Errorf("the tool was started %d times in an hour", n)
		}
		time.Sleep(l.delay) // simulated time, for the last probe
	})
}
