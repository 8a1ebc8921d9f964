package agent

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// offerVolumes lets another cluster's node read the volumes of a snapshot until the work ends.
func (w *shipWork) offerVolumes(ctx context.Context) (err error) {
	if w.a.cfg.Offer == nil {
		return apierror.New(v1.FailImplError, "This satellite cannot offer volumes to others.").Because("it was built without that").Fix("Use another node.")
	}
	streams := map[string]*shipping.Stream{}
	for _, v := range w.job.Volumes {
		src, rep, done, failed := w.source(ctx, v)
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, done()) }()
		s := shipping.NewStream(src)
		s.Read, s.Sent = func(n int64) { w.looked.Add(n) }, func(n int64) { w.went(ctx, n) }
		streams[v.Objects[0].Key] = s
		w.mu.Lock()
		w.volumes = append(w.volumes, rep)
		w.mu.Unlock()
	}
	at, stop, err := w.a.cfg.Offer(streams, w.job.Remote.Ports)
	if err != nil {
		return err
	}
	defer stop()
	w.mu.Lock()
	w.offer = &at
	w.mu.Unlock()
	select {
	case <-ctx.Done():
		return nil
	case to := <-w.deliver:
		return w.deliverAll(ctx, to, streams)
	}
}

// sendTo has what is offered sent to a node of a LINSTOR cluster, which fetches nothing itself.
func (w *shipWork) sendTo(node *link.Delivery) {
	if node == nil {
		return
	}
	select {
	case w.deliver <- *node:
	default: // it has been told
	}
}

// deliverAll sends all volumes at once, as their receivers do not wait for long.
func (w *shipWork) deliverAll(ctx context.Context, to link.Delivery, streams map[string]*shipping.Stream) error {
	g, ctx := errgroup.WithContext(ctx)
	for key, s := range streams {
		port, ok := to.Ports[key]
		if !ok {
			return apierror.New(v1.FailInvalidRequest, "The other cluster does not wait for all volumes.").Because("it gave no port for '%s'", key).Fix("Ship the resource again.")
		}
		g.Go(func() error { return w.a.cfg.Deliver(ctx, to.Host, port, s) })
	}
	return g.Wait()
}
