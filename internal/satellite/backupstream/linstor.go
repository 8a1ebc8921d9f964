package backupstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// This file implements LINSTOR's transfer protocol. The receiving node accepts one connection per volume and
// reads the same stream that would be stored in a bucket. The protocol has no authentication or encryption.

const (
	// acceptTimeout is how long the receiver waits for the sender to connect. dialTimeout limits the sender's
	// attempt to connect.
	acceptTimeout = 10 * time.Minute
	dialTimeout   = 10 * time.Second
	// drainTimeout is how long the receiver may take to write the end of the stream.
	drainTimeout = 5 * time.Minute
)

// listenerSet has one listener for each expected object.
type listenerSet struct {
	shipping.ReadOnly
	byKey   map[string]*net.TCPListener
	senders []netip.Prefix
}

// Listen opens a port for each object that a LINSTOR node will send from one of the networks in senders.
func Listen(keys []string, ports []link.PortRange, senders []string) (shipping.Listener, error) {
	out := &listenerSet{byKey: map[string]*net.TCPListener{}}
	for _, text := range senders {
		network, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("invalid network of senders: %w", err)
		}
		out.senders = append(out.senders, network)
	}
	for _, k := range keys {
		l, err := listen(ports)
		if err != nil {
			return nil, errors.Join(err, out.Close())
		}
		out.byKey[k] = l.(*net.TCPListener)
	}
	return out, nil
}

// Ports implements shipping.Listener.
func (s *listenerSet) Ports() map[string]int {
	out := map[string]int{}
	for k, l := range s.byKey {
		out[k] = l.Addr().(*net.TCPAddr).Port
	}
	return out
}

// Close implements shipping.Listener.
func (s *listenerSet) Close() error {
	var errs error
	for _, l := range s.byKey {
		if err := l.Close(); !errors.Is(err, net.ErrClosed) {
			errs = errors.Join(errs, err)
		}
	}
	return errs
}

// Open returns the stream of the first allowed node that connects for an object. The transfer cannot be retried.
func (s *listenerSet) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	l, ok := s.byKey[key]
	if !ok {
		return nil, shipping.ErrNotFound
	}
	if from > 0 {
		return nil, fmt.Errorf("the sending node aborted the transfer: %w", shipping.ErrPermanent)
	}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	if err := l.SetDeadline(time.Now().Add(acceptTimeout)); err != nil {
		return nil, fmt.Errorf("failed while waiting for the sending node: %w: %w", err, shipping.ErrPermanent)
	}
	c, err := s.accept(l)
	if err != nil {
		return nil, fmt.Errorf("failed while waiting for the sending node: %w: %w", err, shipping.ErrPermanent)
	}
	// Canceling the context must also interrupt a read from a stalled sender.
	context.AfterFunc(ctx, func() { _ = c.Close() })
	return c, l.Close()
}

// accept returns the first connection from an allowed network. Other hosts must not be able to end the transfer.
func (s *listenerSet) accept(l *net.TCPListener) (net.Conn, error) {
	rejected := ""
	for {
		c, err := l.AcceptTCP()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, fmt.Errorf("no connection from %v within %s%s", s.senders, acceptTimeout, rejected)
		}
		if err != nil {
			return nil, err
		}
		from := c.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone("")
		if slices.ContainsFunc(s.senders, func(p netip.Prefix) bool { return p.Contains(from) }) {
			return c, nil
		}
		rejected = fmt.Sprintf("; one from %s was rejected", from)
		// A reset fails the sender, which would take a normal close for the end of a successful transfer.
		_ = errors.Join(c.SetLinger(0), c.Close())
	}
}

// Deliver sends an object to a LINSTOR node that is waiting for it.
func Deliver(ctx context.Context, host string, port int, s shipping.Offered) error {
	c, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return fmt.Errorf("cannot connect to the receiving node: %w", err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err := s.WriteFrom(ctx, c, 0); err != nil {
		return fmt.Errorf("cannot send to the receiving node: %w", err)
	}
	if err := errors.Join(c.(*net.TCPConn).CloseWrite(), c.SetReadDeadline(time.Now().Add(drainTimeout))); err != nil {
		return fmt.Errorf("cannot finish sending: %w", err)
	}
	// The receiver closes the connection after it has processed all data.
	if _, err := io.Copy(io.Discard, c); err != nil {
		return fmt.Errorf("failed while waiting for the receiving node to finish: %w", err)
	}
	return nil
}
