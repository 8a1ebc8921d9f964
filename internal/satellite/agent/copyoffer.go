package agent

import (
	"context"
	"errors"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// snapshotOffer is a snapshot that other nodes can read for their block copies.
type snapshotOffer struct {
	at     link.Offer
	cancel context.CancelFunc
	// done is closed when the offer has ended and no reader has the snapshot open.
	done chan struct{}
}

func isOffered(s link.Snapshot) bool { return len(s.OfferPorts) > 0 && !s.Delete }

// offerSnapshots starts the offers that an instruction requests, and adds them to the plan's reports.
func (cp *copier) offerSnapshots(it *workItem, p *resourcePlan) {
	for i, s := range p.spec.Snapshots {
		if !isOffered(s) || !p.snapshots[i].Created {
			continue
		}
		var err error
		if p.snapshots[i].Offer, err = cp.ensureOffer(it, p.spec.Name, s); err != nil {
			p.snapshots[i].Problem = toProblem(
				apierror.New(v1.FailNotConnected, "Other nodes cannot read snapshot '%s'.", s.Name).
					Because("%v", err).Fix("Fix the cause; the satellite retries every minute."))
		}
	}
}

func (cp *copier) ensureOffer(it *workItem, name string, s link.Snapshot) (*link.Offer, error) {
	cp.agent.mu.Lock()
	defer cp.agent.mu.Unlock()
	if o := it.offers[s.UUID]; o != nil {
		return &o.at, nil
	}
	if cp.agent.attachOnly || it.forgotten || cp.agent.cfg.Offer == nil {
		return nil, errors.New("the satellite is not serving other nodes")
	}
	resource, _ := link.ParseInstructionName(name)
	sources := map[string]shipping.Offered{}
	for _, v := range s.Volumes {
		sources[v.UUID] = cp.agent.transfers.BlockSource(resource, s.Name, v)
	}
	at, stop, err := cp.agent.cfg.Offer(sources, s.OfferPorts)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(cp.agent.lifecycle.ctx)
	o := &snapshotOffer{at: at, cancel: cancel, done: make(chan struct{})}
	if err := cp.agent.lifecycle.start(func() { <-ctx.Done(); stop(); close(o.done) }); err != nil {
		stop()
		return nil, err
	}
	if it.offers == nil {
		it.offers = map[string]*snapshotOffer{}
	}
	it.offers[s.UUID] = o
	return &o.at, nil
}

// withdrawOffers ends the offers that an instruction no longer requests, and waits until their snapshots are
// closed.
func (cp *copier) withdrawOffers(it *workItem, spec link.Resource) {
	var ended []*snapshotOffer
	cp.agent.mu.Lock()
	for uuid, o := range it.offers {
		if !slices.ContainsFunc(spec.Snapshots, func(s link.Snapshot) bool { return s.UUID == uuid && isOffered(s) }) {
			ended = append(ended, o)
			delete(it.offers, uuid)
		}
	}
	cp.agent.mu.Unlock()
	for _, o := range ended {
		o.cancel()
		<-o.done
		cp.agent.raiseFreshness(it, cp.agent.requireAllFreshScans())
	}
}
