package sim_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

var errLost = errors.New("the connection was reset")

// linkFaults holds the probability of each kind of message fault.
type linkFaults struct {
	dropRequest, dropReply, duplicate, delay, replay, breakStream float64
}

// faultyLinks manages all controller-satellite connections of a run. It also checks that satellites reject
// deposed controllers.
type faultyLinks struct {
	s   *simulation
	rnd *lockedRand

	mu     sync.Mutex
	faults linkFaults
	// maxEpoch holds the highest epoch that each satellite session has accepted.
	maxEpoch map[string]uint64
	// past holds earlier instruction sets by node, so that they can be delivered again.
	past map[string][]func()
}

func newFaultyLinks(s *simulation, d *lockedRand) *faultyLinks {
	return &faultyLinks{s: s, rnd: d, maxEpoch: map[string]uint64{}, past: map[string][]func(){}}
}

func (w *faultyLinks) setFaults(t linkFaults) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults = t
}

func (w *faultyLinks) currentFaults() linkFaults {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.faults
}

// forget drops the stored messages for a satellite that was restarted.
func (w *faultyLinks) forget(node string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.past, node)
}

func (w *faultyLinks) wrap(n *cluster.Node, p link.Peer) link.Peer {
	return &faultyPeer{Peer: p, w: w, node: n.Name}
}

// faultyPeer is a single connection that injects message faults.
type faultyPeer struct {
	link.Peer
	w       *faultyLinks
	node    string
	session string
}

func (n *faultyPeer) before(ctx context.Context, message string) error {
	perturbSchedule()
	t := n.w.currentFaults()
	if n.w.rnd.chance(t.delay) {
		n.w.s.counts.inc("late messages", 1)
		select {
		case <-time.After(n.w.rnd.upTo(3 * time.Second)):
		case <-ctx.Done():
		}
	}
	if n.w.rnd.chance(t.dropRequest) {
		n.w.s.counts.inc("lost requests", 1)
		n.w.s.journal.logf("link: %s to %s is lost", message, n.node)
		return errLost
	}
	return nil
}

func (n *faultyPeer) after(message string, err error) error {
	perturbSchedule()
	if err == nil && n.w.rnd.chance(n.w.currentFaults().dropReply) {
		n.w.s.counts.inc("lost replies", 1)
		n.w.s.journal.logf("link: the reply to %s from %s is lost", message, n.node)
		return errLost
	}
	return err
}

func (n *faultyPeer) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	if err := n.before(ctx, "hello"); err != nil {
		return wire.Welcome{}, err
	}
	w, err := n.Peer.Hello(ctx, h)
	if err == nil {
		n.session = n.node + " " + w.Session
		n.w.admitted(n.session, h.Fence)
	}
	return w, n.after("hello", err)
}

func (n *faultyPeer) Apply(ctx context.Context, set wire.Set) (wire.Applied, error) {
	if err := n.before(ctx, "set"); err != nil {
		return wire.Applied{}, err
	}
	a, err := n.apply(ctx, set)
	if n.w.rnd.chance(n.w.currentFaults().duplicate) {
		n.w.s.counts.inc("repeated messages", 1)
		_, _ = n.apply(ctx, set)
	}
	if n.w.rnd.chance(max(n.w.currentFaults().replay, .2)) {
		n.w.saveForReplay(n, set)
	}
	return a, n.after("set", err)
}

func (n *faultyPeer) Ping(ctx context.Context, f wire.Fence) error {
	if err := n.before(ctx, "ping"); err != nil {
		return err
	}
	return n.after("ping", n.Peer.Ping(ctx, f))
}

func (n *faultyPeer) Watch(ctx context.Context, f wire.Fence, report func(wire.Report)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err := n.Peer.Watch(ctx, f, func(r wire.Report) {
		perturbSchedule()
		if context.Cause(ctx) != nil {
			return
		}
		if n.w.rnd.chance(n.w.currentFaults().breakStream) {
			n.w.s.counts.inc("broken streams", 1)
			n.w.s.journal.logf("link: the report stream of %s is broken", n.node)
			cancel(errLost)
			return
		}
		report(r)
	})
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// admitted records that a satellite has accepted a controller.
func (w *faultyLinks) admitted(session string, f wire.Fence) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.maxEpoch[session] = max(w.maxEpoch[session], f.Epoch)
}

// apply delivers an instruction set and checks that it is not accepted if it comes from a deposed controller.
func (n *faultyPeer) apply(ctx context.Context, set wire.Set) (wire.Applied, error) {
	n.w.mu.Lock()
	maxEpoch := n.w.maxEpoch[n.session]
	n.w.mu.Unlock()
	a, err := n.Peer.Apply(ctx, set)
	if err == nil && set.Fence.Epoch < maxEpoch {
		n.w.s.fail("satellite %s accepted a set of epoch %d after epoch %d had started",
			n.session, set.Fence.Epoch, maxEpoch)
	}
	return a, err
}

// saveForReplay stores an instruction set so that the network can deliver it again much later.
func (w *faultyLinks) saveForReplay(n *faultyPeer, set wire.Set) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.past[n.node] = append(w.past[n.node], func() {
		_, err := n.apply(context.Background(), set)
		w.s.journal.logf("link: set %d→%d (full %v) arrives at %s again: %v",
			set.Base, set.Number, set.Full, n.node, outcome(err))
	})
}

// replay delivers one randomly chosen stored set.
func (w *faultyLinks) replay(pick func(n int) int) {
	w.mu.Lock()
	var send func()
	names := sortedKeys(w.past)
	if len(names) > 0 {
		past := w.past[names[pick(len(names))]]
		send = past[pick(len(past))]
	}
	w.mu.Unlock()
	if send != nil {
		w.s.counts.inc("stale messages", 1)
		send()
	}
}

func outcome(err error) string {
	if err == nil {
		return "accepted"
	}
	return fmt.Sprintf("rejected: %v", err)
}
