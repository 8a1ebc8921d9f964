package shippingtest

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// Offers are streams that nodes offer each other in memory; the zero value has none.
type Offers struct {
	mu     sync.Mutex
	made   int
	offers map[string]map[string]*shipping.Stream
	// ports are where nodes wait for what LINSTOR's send.
	ports map[int]chan io.ReadCloser
}

// Listen waits for objects as a node does that LINSTOR's send to.
func (o *Offers) Listen(keys []string) shipping.Listener {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ports == nil {
		o.ports = map[int]chan io.ReadCloser{}
	}
	w := &waiting{o: o, at: map[string]int{}}
	for _, k := range keys {
		port := 12000 + len(o.ports)
		w.at[k], o.ports[port] = port, make(chan io.ReadCloser, 1)
	}
	return w
}

// Deliver sends to a node that waits.
func (o *Offers) Deliver(ctx context.Context, _ string, port int, s *shipping.Stream) error {
	o.mu.Lock()
	to, ok := o.ports[port]
	o.mu.Unlock()
	if !ok {
		return ErrCut
	}
	r, w := io.Pipe()
	to <- r
	err := s.WriteFrom(ctx, w, 0)
	w.CloseWithError(err)
	return err
}

// waiting is a node that waits for objects.
type waiting struct {
	shipping.ReadOnly
	o  *Offers
	at map[string]int
}

// Ports implements ship.Listener.
func (w *waiting) Ports() map[string]int { return w.at }

// Close implements ship.Listener.
func (w *waiting) Close() error { return nil }

// Open gives what is sent for an object.
func (w *waiting) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	if from > 0 {
		return nil, shipping.ErrLasting
	}
	w.o.mu.Lock()
	comes := w.o.ports[w.at[key]]
	w.o.mu.Unlock()
	select {
	case r := <-comes:
		return r, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Offer is what a satellite uses to let others read.
func (o *Offers) Offer(streams map[string]*shipping.Stream, _ []link.PortRange) (link.Offer, func(), error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.made++
	token := fmt.Sprintf("offer-%d", o.made)
	if o.offers == nil {
		o.offers = map[string]map[string]*shipping.Stream{}
	}
	o.offers[token] = streams
	return link.Offer{Port: 1, Fingerprint: "none", Token: token}, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.offers, token)
	}, nil
}

// Open gives access to an offer.
func (o *Offers) Open(at link.Offer) shipping.Store {
	return &offered{Bucket: New(), o: o, token: at.Token}
}

// offered is a store that can only be read.
type offered struct {
	*Bucket
	o     *Offers
	token string
}

// Open reads a stream.
func (s *offered) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	s.o.mu.Lock()
	stream, ok := s.o.offers[s.token][key]
	s.o.mu.Unlock()
	if !ok {
		return nil, ErrCut
	}
	r, w := io.Pipe()
	go func() { w.CloseWithError(stream.WriteFrom(ctx, w, from)) }()
	return r, nil
}
