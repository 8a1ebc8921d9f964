package transfer

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// offerVolumes serves the volumes of a snapshot to a node of another cluster until the transfer ends.
func (t *transfer) offerVolumes(ctx context.Context) (err error) {
	if t.m.cfg.Offer == nil {
		return apierror.New(v1.FailImplementationError, "This satellite cannot serve volumes to other clusters.").
			Because("it was built without support for shipping between clusters").Fix("Use another node.")
	}
	streams := map[string]shipping.Offered{}
	for _, v := range t.job.Volumes {
		src, rep, done, sourceErr := t.openSource(ctx, v)
		if sourceErr != nil {
			return sourceErr
		}
		defer func() { err = errors.Join(err, done()) }()
		s := shipping.NewStream(src)
		s.OnRead, s.OnSent = func(n int64) { t.readBytes.Add(n) }, func(n int64) { t.throttle(ctx, n) }
		streams[v.Objects[0].Key] = s
		t.mu.Lock()
		t.volumes = append(t.volumes, rep)
		t.mu.Unlock()
	}
	offer, stop, err := t.m.cfg.Offer(streams, t.job.Remote.Ports)
	if err != nil {
		return err
	}
	defer stop()
	t.mu.Lock()
	t.offer = &offer
	t.mu.Unlock()
	select {
	case <-ctx.Done():
		return nil
	case to := <-t.destination:
		return t.deliverAll(ctx, to, streams)
	}
}

// sendTo requests delivery of the offered streams to a node of a LINSTOR cluster, which does not fetch data
// itself.
func (t *transfer) sendTo(node *link.Delivery) {
	if node == nil {
		return
	}
	select {
	case t.destination <- *node:
	default: // a delivery is already pending
	}
}

// deliverAll sends all volumes concurrently, because their receivers time out quickly.
func (t *transfer) deliverAll(ctx context.Context, to link.Delivery, streams map[string]shipping.Offered) error {
	g, ctx := errgroup.WithContext(ctx)
	for key, s := range streams {
		port, ok := to.Ports[key]
		if !ok {
			return apierror.New(v1.FailInvalidRequest, "The target cluster does not expect all volumes.").
				Because("it returned no port for '%s'", key).Fix("Ship the resource again.")
		}
		g.Go(func() error { return t.m.cfg.Deliver(ctx, to.Host, port, s) })
	}
	return g.Wait()
}
