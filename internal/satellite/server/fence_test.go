package server

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestFenceSurvivesRestart(t *testing.T) {
	f := fenceFile{path: filepath.Join(t.TempDir(), "state", "controller.json"), log: slog.New(slog.DiscardHandler)}
	if got := f.read(); got != (wire.Fence{}) {
		t.Errorf("before the first controller: %+v", got)
	}
	want := wire.Fence{Cluster: "c", Controller: "a", Epoch: 1<<32 + 7}
	if err := f.write(want); err != nil {
		t.Fatal(err)
	}
	if got := f.read(); got != want {
		t.Errorf("read %+v, want %+v", got, want)
	}
	if err := os.WriteFile(f.path, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := f.read(); got != (wire.Fence{}) {
		t.Errorf("reading a corrupt file returned %+v", got)
	}
}

func TestStampSurvivesRestart(t *testing.T) {
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	cfg := Config{Log: log, Host: simhost.NewMachine("n1")}
	ag := agent.New(agent.Config{Host: cfg.Host, Log: log})
	cache := &stateCache{path: filepath.Join(dir, "wanted.json"), log: log, agent: ag}
	fence := fenceFile{path: filepath.Join(dir, "controller.json"), log: log}
	set := wire.Set{Full: true, Number: 1, Stamp: "signed"}
	if _, err := newService(cfg, ag, cache.markDirty, fence, nil).Apply(t.Context(), set); err != nil {
		t.Fatal(err)
	}
	cache.write()
	w, err := newService(cfg, ag, nil, fence, nil).Hello(t.Context(), wire.Hello{Version: wire.Version})
	if err != nil || w.Stamp != set.Stamp {
		t.Errorf("after a restart, the stamp is %q (%v)", w.Stamp, err)
	}
}
