package backupstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// The way of LINSTOR's nodes: the receiving one waits for a connection for each volume, and gets the
// same stream there that a bucket would. Nobody proves who he is, and others on the network can read it.

const (
	// senderLimit is how long a node may take to connect, dialLimit how long to be reached.
	senderLimit = 10 * time.Minute
	dialLimit   = 10 * time.Second
	// storeLimit is how long a node may take to write down the end of what it was sent.
	storeLimit = 5 * time.Minute
)

// waiting has a port for each object that is to come.
type waiting struct {
	shipping.ReadOnly
	at map[string]*net.TCPListener
}

// Listen waits for objects that LINSTOR's nodes send.
func Listen(keys []string, ports []link.PortRange) (shipping.Listener, error) {
	out := &waiting{at: map[string]*net.TCPListener{}}
	for _, k := range keys {
		l, err := listen(ports)
		if err != nil {
			return nil, errors.Join(err, out.Close())
		}
		out.at[k] = l.(*net.TCPListener)
	}
	return out, nil
}

// Ports implements ship.Listener.
func (w *waiting) Ports() map[string]int {
	out := map[string]int{}
	for k, l := range w.at {
		out[k] = l.Addr().(*net.TCPAddr).Port
	}
	return out
}

// Close implements ship.Listener.
func (w *waiting) Close() error {
	var all error
	for _, l := range w.at {
		if err := l.Close(); !errors.Is(err, net.ErrClosed) {
			all = errors.Join(all, err)
		}
	}
	return all
}

// Open gives what the first node sends that connects for an object. There is no second try.
func (w *waiting) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	l, ok := w.at[key]
	if !ok {
		return nil, shipping.ErrNotFound
	}
	if from > 0 {
		return nil, fmt.Errorf("the sending node has broken off: %w", shipping.ErrLasting)
	}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	if err := l.SetDeadline(time.Now().Add(senderLimit)); err != nil {
		return nil, fmt.Errorf("wait for the sending node: %w: %w", err, shipping.ErrLasting)
	}
	c, err := l.Accept()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("none has connected within %s", senderLimit)
	}
	if err != nil {
		return nil, fmt.Errorf("wait for the sending node: %w: %w", err, shipping.ErrLasting)
	}
	// An abort must also end a read from a sender that has fallen silent.
	context.AfterFunc(ctx, func() { _ = c.Close() })
	return c, l.Close()
}

// Deliver sends an object to a node of LINSTOR's that waits for it.
func Deliver(ctx context.Context, host string, port int, s *shipping.Stream) error {
	c, err := (&net.Dialer{Timeout: dialLimit}).DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return fmt.Errorf("reach the receiving node: %w", err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err := s.WriteFrom(ctx, c, 0); err != nil {
		return fmt.Errorf("send to the receiving node: %w", err)
	}
	if err := errors.Join(c.(*net.TCPConn).CloseWrite(), c.SetReadDeadline(time.Now().Add(storeLimit))); err != nil {
		return fmt.Errorf("end the sending: %w", err)
	}
	// It closes the connection once it has taken everything.
	if _, err := io.Copy(io.Discard, c); err != nil {
		return fmt.Errorf("wait until the receiving node has taken everything: %w", err)
	}
	return nil
}
