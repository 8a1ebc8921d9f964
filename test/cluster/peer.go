package cluster

import (
	"context"
	"errors"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// inProcessPeer is an in-process peer whose calls are canceled when the satellite is killed.
type inProcessPeer struct {
	link.Peer
	ctx context.Context
}

func (d *inProcessPeer) Watch(ctx context.Context, f wire.Fence, report func(wire.Report)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(d.ctx, cancel)
	defer stop()
	return d.Peer.Watch(ctx, f, report)
}

// Disconnect breaks the node's connections to the controllers and rejects new ones until AllowConnections is called.
// DRBD's connections are not affected.
func (n *Node) Disconnect() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unreachable = true
	n.breakConnections()
}

// AllowConnections undoes Disconnect.
func (n *Node) AllowConnections() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unreachable = false
}

// SatelliteExited reports whether the satellite was started and its process has since exited.
func (n *Node) SatelliteExited() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process != nil && !n.process.Alive()
}

// breakConnections terminates all open connections. The caller must hold n.mu.
func (n *Node) breakConnections() {
	close(n.broken)
	n.broken = make(chan struct{})
}

func (n *Node) connect() (link.Peer, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.peer == nil || n.unreachable || !n.process.Alive() {
		return nil, errors.New("connection refused")
	}
	return &connection{Peer: n.peer, process: n.process, broken: n.broken}, nil
}

// connection is a link to a satellite. It fails permanently once the node is disconnected or the satellite
// exits.
type connection struct {
	link.Peer
	process *simhost.Process
	broken  <-chan struct{}
}

var errNoRoute = errors.New("no route to host")

func (c *connection) check() error {
	select {
	case <-c.broken:
		return errNoRoute
	default:
	}
	if !c.process.Alive() {
		return errNoRoute
	}
	return nil
}

// deliverResponse returns out and err, or an error if the connection broke before the response arrived. The
// request has taken effect in either case.
func deliverResponse[T any](c *connection, out T, err error) (T, error) {
	if connErr := c.check(); connErr != nil {
		var zero T
		return zero, connErr
	}
	return out, err
}

func (c *connection) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	if err := c.check(); err != nil {
		return wire.Welcome{}, err
	}
	w, err := c.Peer.Hello(ctx, h)
	return deliverResponse(c, w, err)
}

func (c *connection) Apply(ctx context.Context, s wire.Set) (wire.SetResponse, error) {
	if err := c.check(); err != nil {
		return wire.SetResponse{}, err
	}
	a, err := c.Peer.Apply(ctx, s)
	return deliverResponse(c, a, err)
}

func (c *connection) Ping(ctx context.Context, f wire.Fence) error {
	if err := c.check(); err != nil {
		return err
	}
	return c.Peer.Ping(ctx, f)
}

func (c *connection) Watch(ctx context.Context, f wire.Fence, report func(wire.Report)) error {
	if err := c.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-ctx.Done():
		case <-c.broken:
			cancel(errNoRoute)
		}
	}()
	err := c.Peer.Watch(ctx, f, func(r wire.Report) {
		if err := c.check(); err != nil {
			cancel(err)
			return
		}
		report(r)
	})
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}
