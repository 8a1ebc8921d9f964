package shippingtest

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// Offers simulates in memory the streams that nodes offer to each other. The zero value is ready to use.
type Offers struct {
	mu        sync.Mutex
	lastToken int
	offers    map[string]*offer
	// ports holds the ports on which nodes listen for streams from LINSTOR nodes.
	ports map[int]chan io.ReadCloser
}

// offer is a set of streams. Its context ends when it is withdrawn.
type offer struct {
	streams map[string]shipping.Offered
	ctx     context.Context
	readers sync.WaitGroup
}

// Listen listens for objects, like a node that receives from a LINSTOR cluster.
func (o *Offers) Listen(keys []string) shipping.Listener {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ports == nil {
		o.ports = map[int]chan io.ReadCloser{}
	}
	w := &listener{o: o, ports: map[string]int{}}
	for _, k := range keys {
		port := 12000 + len(o.ports)
		w.ports[k], o.ports[port] = port, make(chan io.ReadCloser, 1)
	}
	return w
}

// Deliver sends a stream to a listening node.
func (o *Offers) Deliver(ctx context.Context, _ string, port int, s shipping.Offered) error {
	o.mu.Lock()
	to, ok := o.ports[port]
	o.mu.Unlock()
	if !ok {
		return ErrConnectionLost
	}
	r, w := io.Pipe()
	to <- r
	err := s.WriteFrom(ctx, w, 0)
	w.CloseWithError(err)
	return err
}

// listener is a node that listens for objects.
type listener struct {
	shipping.ReadOnly
	o     *Offers
	ports map[string]int
}

// Ports implements shipping.Listener.
func (w *listener) Ports() map[string]int { return w.ports }

// Close implements shipping.Listener.
func (w *listener) Close() error { return nil }

// Open waits for the stream of an object and returns it.
func (w *listener) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	if from > 0 {
		return nil, shipping.ErrPermanent
	}
	w.o.mu.Lock()
	incoming := w.o.ports[w.ports[key]]
	w.o.mu.Unlock()
	select {
	case r := <-incoming:
		return r, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Offer makes streams readable by other nodes. It returns the offer and a function that withdraws it.
func (o *Offers) Offer(streams map[string]shipping.Offered, _ []link.PortRange) (link.Offer, func(), error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lastToken++
	token := fmt.Sprintf("offer-%d", o.lastToken)
	if o.offers == nil {
		o.offers = map[string]*offer{}
	}
	ctx, cancel := context.WithCancel(context.Background())
	offered := &offer{streams: streams, ctx: ctx}
	o.offers[token] = offered
	return link.Offer{Port: 1, Fingerprint: "none", Token: token}, func() {
		o.mu.Lock()
		delete(o.offers, token)
		o.mu.Unlock()
		cancel()
		offered.readers.Wait()
	}, nil
}

// Open returns a store that reads the streams of an offer.
func (o *Offers) Open(offer link.Offer) shipping.Store {
	return &offerStore{Bucket: New(), o: o, token: offer.Token}
}

// offerStore is a store that reads the streams of one offer.
type offerStore struct {
	*Bucket
	o     *Offers
	token string
}

// Open reads a stream, starting at byte offset from.
func (s *offerStore) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	offered := s.o.offers[s.token]
	if offered == nil || offered.streams[key] == nil {
		return nil, ErrConnectionLost
	}
	r, w := io.Pipe()
	offered.readers.Go(func() {
		// Either side can break the connection.
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(offered.ctx, cancel)()
		context.AfterFunc(ctx, func() { w.CloseWithError(ErrConnectionLost) })
		w.CloseWithError(offered.streams[key].WriteFrom(ctx, w, from))
	})
	return r, nil
}
