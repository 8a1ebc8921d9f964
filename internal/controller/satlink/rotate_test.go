package satlink

import (
	"context"
	"errors"
	"net"
	"testing"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (b fixture) rotate() {
	b.t.Helper()
	if _, err := b.Engine.Do(b.t.Context(), "test", RotateAuthority); err != nil {
		b.t.Fatal(err)
	}
}

// TestRotation rotates the CA twice while one node is offline, and checks that a copy of the old CA is useless on
// every node that has connected since.
func TestRotation(t *testing.T) {
	b, thief := newFixture(t), newFixture(t)
	thief.do(func(tx *model.Tx) { tx.SetAuthority(b.Engine.World().ClusterCA()) })
	for _, name := range []string{"online", "offline"} {
		m := newFakeSatellite(t)
		for _, controller := range []fixture{b, thief} {
			controller.setAddress(name, m)
			if _, err := controller.hello(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	expectSwitch := func(name string) {
		t.Helper()
		before, _ := b.Engine.World().Nodes.Get(name)
		_, err := b.hello(name)
		if after, _ := b.Engine.World().Nodes.Get(name); err != nil || !before.TrustsOldCA || after.TrustsOldCA {
			t.Errorf("%s: %v, before %+v, after %+v", name, err, before, after)
		}
	}
	n, _ := thief.Engine.World().Nodes.Get("online")
	open, err := thief.Dial(n)
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()
	if _, err := open.Hello(t.Context(), wire.Hello{}); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		b.rotate()
		expectSwitch("online")
	}
	if _, err := open.Hello(t.Context(), wire.Hello{}); !isRejection(err, model.ConnOtherController, "belongs to") {
		t.Errorf("an open connection with the old CA got %v", err)
	}
	expectSwitch("offline")
	thief.rotate() // an endorsement of the old CA must not win the nodes back
	for _, name := range []string{"online", "offline"} {
		if _, err := thief.hello(name); !isRejection(err, model.ConnOtherController, "another cluster") {
			t.Errorf("%s: the old CA got %v", name, err)
		}
	}
}

func TestRotationNeedsCurrentSatellites(t *testing.T) {
	b := newFixture(t)
	b.do(func(tx *model.Tx) {
		tx.PutNode(&model.Node{Name: "old", Identity: "key"})
		tx.SetNodeStatus(&model.NodeStatus{Node: "old", Host: &model.HostInfo{}})
	})
	if _, err := b.Engine.Do(t.Context(), "test", RotateAuthority); err == nil {
		t.Error("the CA was rotated although a satellite would be locked out")
	}
}

// watchedSatellite serves a report stream that never ends.
type watchedSatellite struct{ link.Peer }

func (watchedSatellite) Watch(ctx context.Context, _ wire.Fence, send func(wire.Report)) error {
	send(wire.Report{})
	<-ctx.Done()
	return nil
}

func TestRevocationClosesConnections(t *testing.T) {
	b := newFixture(t)
	m := (&fakeSatellite{dir: t.TempDir(), Peer: watchedSatellite{}}).start(t, false)
	b.setAddress("bravo", m)
	n, _ := b.Engine.World().Nodes.Get("bravo")
	p, err := b.Dial(n)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	err = p.Watch(t.Context(), wire.Fence{}, func(wire.Report) {
		old := b.Engine.World()
		b.do(func(tx *model.Tx) {
			n, _ := tx.Nodes.Get("bravo")
			a := *tx.ClusterCA()
			a.RevokedIdentities = []string{n.Identity}
			tx.SetAuthority(&a)
			tx.DeleteNode("bravo")
		})
		b.OnChange(old, b.Engine.World(), model.Touched{})
	})
	if !errors.Is(err, net.ErrClosed) {
		t.Errorf("the open stream ended with %v", err)
	}
	b.setAddress("again", m)
	if _, err := b.hello("again"); !isRejection(err, model.ConnAuthError, "revoked") {
		t.Errorf("the revoked key under another name got %v", err)
	}
}
