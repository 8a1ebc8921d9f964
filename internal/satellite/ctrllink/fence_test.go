package ctrllink_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/satellite/ctrllink"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// stateDir holds the state that survives a restart of the satellite.
type stateDir struct {
	fence    wire.Fence
	diskFull bool
	now      time.Time
}

func (d *stateDir) startService() *ctrllink.Service {
	log := slog.New(slog.DiscardHandler)
	return ctrllink.New(ctrllink.Config{Log: log, Now: func() time.Time { return d.now },
		Agent:        agent.New(agent.Config{Host: simhost.NewMachine("n1"), Log: log}),
		Capabilities: func(context.Context) wire.Welcome { return wire.Welcome{} },
		InitialFence: d.fence,
		SaveFence: func(f wire.Fence) error {
			if d.diskFull {
				return errors.New("no space left on device")
			}
			d.fence = f
			return nil
		}})
}

func hello(s *ctrllink.Service, f wire.Fence) error {
	_, err := s.Hello(context.Background(), wire.Hello{
		Fence:      f,
		Version:    wire.Version,
		MinVersion: wire.MinVersion,
		Node:       "n1",
	})
	return err
}

// TestDeposedControllerIsRejectedAfterRestart restarts the satellite between the handshake of a new leader
// and a late message from the previous leader.
func TestDeposedControllerIsRejectedAfterRestart(t *testing.T) {
	old := wire.Fence{Cluster: "c", Controller: "a", Epoch: 1}
	current := wire.Fence{Cluster: "c", Controller: "b", Epoch: 2}
	d := &stateDir{now: time.Unix(1000, 0)}
	s := d.startService()
	for _, f := range []wire.Fence{old, current} {
		if err := hello(s, f); err != nil {
			t.Fatalf("epoch %d: %v", f.Epoch, err)
		}
	}
	s = d.startService()
	var refused *link.RefusedError
	if err := hello(s, old); !errors.As(err, &refused) || refused.State != string(model.ConnOtherController) ||
		!refused.Superseded {
		t.Errorf("the deposed controller got %v", err)
	}
	if err := s.Ping(context.Background(), old); err == nil {
		t.Error("a late message from the deposed controller was accepted")
	}
	if err := s.Ping(context.Background(), current); err != nil {
		t.Errorf("the leader was rejected: %v", err)
	}
	// Another cluster must not gain access, no matter how long the controller has been offline.
	s = d.startService()
	d.now = d.now.Add(24 * time.Hour)
	if err := hello(s, wire.Fence{Cluster: "other", Controller: "x", Epoch: 1}); err == nil {
		t.Error("another cluster was admitted while the satellite's own controller was offline")
	}
}

func TestControllerIsRejectedIfFenceCannotBeSaved(t *testing.T) {
	d := &stateDir{diskFull: true, now: time.Unix(1000, 0)}
	s := d.startService()
	if err := hello(s, wire.Fence{Cluster: "c", Controller: "a", Epoch: 1}); err == nil {
		t.Fatal("a controller was admitted although its fence could not be saved")
	}
	d.diskFull = false
	if err := hello(s, wire.Fence{Cluster: "c", Controller: "a", Epoch: 1}); err != nil {
		t.Fatal(err)
	}
}
