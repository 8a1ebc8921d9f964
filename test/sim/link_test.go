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

var errConnReset = errors.New("the connection was reset")

// linkFaults holds the probability of each kind of message fault.
type linkFaults struct {
	dropRequest, dropReply, duplicate, delay, replay, breakStream float64
}

// faultyLinks manages all controller-satellite connections of a run. It also checks that satellites reject
// controllers with an old epoch.
type faultyLinks struct {
	s   *simulation
	rnd *lockedRand

	mu     sync.Mutex
	faults linkFaults
	// maxEpoch holds the highest epoch that each satellite session has accepted.
	maxEpoch map[string]uint64
	// savedSets holds, by node, functions that deliver an earlier instruction set again.
	savedSets map[string][]func()
}

func newFaultyLinks(s *simulation, d *lockedRand) *faultyLinks {
	return &faultyLinks{s: s, rnd: d, maxEpoch: map[string]uint64{}, savedSets: map[string][]func(){}}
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
	delete(w.savedSets, node)
}

func (w *faultyLinks) wrap(n *cluster.Node, p link.Peer) link.Peer {
	return &faultyPeer{Peer: p, links: w, node: n.Name}
}

// faultyPeer is a single connection that injects message faults.
type faultyPeer struct {
	link.Peer
	links   *faultyLinks
	node    string
	session string
}

func (n *faultyPeer) injectRequestFaults(ctx context.Context, message string) error {
	perturbSchedule()
	t := n.links.currentFaults()
	if n.links.rnd.chance(t.delay) {
		n.links.s.counts.inc("late messages", 1)
		select {
		case <-time.After(n.links.rnd.durationUpTo(3 * time.Second)):
		case <-ctx.Done():
		}
	}
	if n.links.rnd.chance(t.dropRequest) {
		n.links.s.counts.inc("lost requests", 1)
		n.links.s.journal.logf("link: %s to %s is lost", message, n.node)
		return errConnReset
	}
	return nil
}

func (n *faultyPeer) injectReplyFaults(message string, err error) error {
	perturbSchedule()
	if err == nil && n.links.rnd.chance(n.links.currentFaults().dropReply) {
		n.links.s.counts.inc("lost replies", 1)
		n.links.s.journal.logf("link: the reply to %s from %s is lost", message, n.node)
		return errConnReset
	}
	return err
}

func (n *faultyPeer) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	if err := n.injectRequestFaults(ctx, "hello"); err != nil {
		return wire.Welcome{}, err
	}
	w, err := n.Peer.Hello(ctx, h)
	if err == nil {
		n.session = n.node + " " + w.Session
		n.links.recordEpoch(n.session, h.Fence)
	}
	return w, n.injectReplyFaults("hello", err)
}

func (n *faultyPeer) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if err := n.injectRequestFaults(ctx, "set"); err != nil {
		return wire.SetResponse{}, err
	}
	a, err := n.applyChecked(ctx, set)
	if n.links.rnd.chance(n.links.currentFaults().duplicate) {
		n.links.s.counts.inc("repeated messages", 1)
		_, _ = n.applyChecked(ctx, set)
	}
	if n.links.rnd.chance(max(n.links.currentFaults().replay, .2)) {
		n.links.saveForReplay(n, set)
	}
	return a, n.injectReplyFaults("set", err)
}

func (n *faultyPeer) Ping(ctx context.Context, f wire.Fence) error {
	if err := n.injectRequestFaults(ctx, "ping"); err != nil {
		return err
	}
	return n.injectReplyFaults("ping", n.Peer.Ping(ctx, f))
}

func (n *faultyPeer) Watch(ctx context.Context, f wire.Fence, report func(wire.Report)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err := n.Peer.Watch(ctx, f, func(r wire.Report) {
		perturbSchedule()
		if context.Cause(ctx) != nil {
			return
		}
		if n.links.rnd.chance(n.links.currentFaults().breakStream) {
			n.links.s.counts.inc("broken streams", 1)
			n.links.s.journal.logf("link: the report stream of %s is broken", n.node)
			cancel(errConnReset)
			return
		}
		report(r)
	})
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// recordEpoch records that a satellite has accepted a controller with the epoch in f.
func (w *faultyLinks) recordEpoch(session string, f wire.Fence) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.maxEpoch[session] = max(w.maxEpoch[session], f.Epoch)
}

// applyChecked delivers an instruction set and checks that it is rejected if its epoch is old.
func (n *faultyPeer) applyChecked(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	n.links.mu.Lock()
	maxEpoch := n.links.maxEpoch[n.session]
	n.links.mu.Unlock()
	a, err := n.Peer.Apply(ctx, set)
	if err == nil && set.Fence.Epoch < maxEpoch {
		n.links.s.fail("satellite %s accepted a set of epoch %d after epoch %d had started",
			n.session, set.Fence.Epoch, maxEpoch)
	}
	return a, err
}

// saveForReplay stores an instruction set so that the network can deliver it again much later.
func (w *faultyLinks) saveForReplay(n *faultyPeer, set wire.Set) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.savedSets[n.node] = append(w.savedSets[n.node], func() {
		_, err := n.applyChecked(context.Background(), set)
		w.s.journal.logf("link: set %d→%d (full %v) arrives at %s again: %v",
			set.Base, set.Number, set.Full, n.node, describeOutcome(err))
	})
}

// replay delivers one randomly chosen stored set.
func (w *faultyLinks) replay(pick func(n int) int) {
	w.mu.Lock()
	var send func()
	names := sortedKeys(w.savedSets)
	if len(names) > 0 {
		past := w.savedSets[names[pick(len(names))]]
		send = past[pick(len(past))]
	}
	w.mu.Unlock()
	if send != nil {
		w.s.counts.inc("stale messages", 1)
		send()
	}
}

func describeOutcome(err error) string {
	if err == nil {
		return "accepted"
	}
	return fmt.Sprintf("rejected: %v", err)
}
