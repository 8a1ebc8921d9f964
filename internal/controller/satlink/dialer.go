package satlink

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// handshake bounds how long a satellite may take until its connection can be used.
const handshake = 10 * time.Second

// warnPlain is shown with a node whose satellite answers without TLS.
const warnPlain = "The link to the satellite is not encrypted: whoever reaches its port commands the node's disks. " +
	"Upgrade the satellite, or remove netcom.plain from its settings."

// Dialer connects to satellites over the network, each only as the machine that the node
// is known to be. A machine that belongs to no cluster yet becomes a member on the way.
type Dialer struct {
	Engine *engine.Engine
	// UserTLS is an outer layer with the user's own certificates, for interfaces of type SSL.
	UserTLS *tls.Config
	// Special starts the satellite of a special node, which ends when the peer is closed.
	Special func(node string) (link.Peer, error)
	// JoinToken asks new machines for a token.
	JoinToken bool
	Now       func() time.Time
	Log       *slog.Logger

	mu sync.Mutex
	// own is what this controller shows, made at a time for an epoch by an authority.
	own       *tls.Certificate
	made      time.Time
	epoch     uint64
	stored    *model.Authority
	authority pki.Authority
}

// Dial makes a peer; it connects with the first call.
func (d *Dialer) Dial(n *model.Node) (link.Peer, error) {
	if n.Type.Special() && d.Special != nil {
		return d.Special(n.Name)
	}
	i, ok := n.SatelliteAddress()
	if !ok {
		return nil, errors.New("the node has no satellite connection; set one with 'node interface modify --active'")
	}
	if i.Encryption == "SSL" && d.UserTLS == nil {
		return nil, errors.New("the node's connection is of type SSL, but this controller has no certificate for satellites")
	}
	address := net.JoinHostPort(i.Address, strconv.Itoa(i.Port))
	var p *httpPeer
	p = newPeer(address, func(ctx context.Context) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, handshake)
		defer cancel()
		return d.connect(ctx, n, i, address, p)
	})
	p.outer = i.Encryption == "SSL"
	return p, nil
}

// connect answers a connection that may be used for everything.
func (d *Dialer) connect(ctx context.Context, n *model.Node, i model.NetInterface, address string, p *httpPeer) (net.Conn, error) {
	if p.plain.Load() {
		return d.plain(ctx, n, i, address, p)
	}
	for again := false; ; again = true {
		c, err := d.secure(ctx, i, address)
		if header, ok := errors.AsType[tls.RecordHeaderError](err); ok && header.Conn != nil {
			return d.plain(ctx, n, i, address, p)
		}
		if err != nil {
			return nil, err
		}
		usable, err := d.meet(ctx, n, address, c, again)
		if usable && err == nil {
			return c, nil
		}
		c.Close()
		if err != nil {
			return nil, err
		}
	}
}

// open connects to a satellite's port, through the user's own TLS where the interface has it.
func (d *Dialer) open(ctx context.Context, i model.NetInterface, address string) (net.Conn, error) {
	c, err := (&net.Dialer{Timeout: 5 * time.Second, KeepAlive: 5 * time.Second}).DialContext(ctx, "tcp", address)
	if err != nil || i.Encryption != "SSL" {
		return c, err
	}
	cfg := d.UserTLS.Clone()
	cfg.ServerName = i.Address
	outer := tls.Client(c, cfg)
	if err := outer.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("the satellite's own certificate (type SSL): %w", err), c.Close())
	}
	return outer, nil
}

// secure connects with the cluster's own TLS. Whom it has reached is not looked at yet.
func (d *Dialer) secure(ctx context.Context, i model.NetInterface, address string) (*tls.Conn, error) {
	_, own, err := d.identity()
	if err != nil {
		return nil, err
	}
	c, err := d.open(ctx, i, address)
	if err != nil {
		return nil, err
	}
	// Names and dates say nothing here: meet compares the machine's key.
	t := tls.Client(c, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, Certificates: []tls.Certificate{*own}})
	if err := t.HandshakeContext(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return t, nil
}

// plain connects without TLS, as satellites of the version before and those with
// netcom.plain want it. A machine that has had TLS once is not taken at its word.
func (d *Dialer) plain(ctx context.Context, n *model.Node, i model.NetInterface, address string, p *httpPeer) (net.Conn, error) {
	now, err := d.present(n)
	if err != nil {
		return nil, err
	}
	switch {
	case now.Identity != "":
		return nil, refuse(model.ConnAuthError, stranger("what answers at %s has no TLS, but the node %s has it", address, n.Name).
			Fix("If the satellite was told to do without (netcom.plain), use 'node adopt --force %s'.", n.Name))
	case d.JoinToken:
		return nil, refuse(model.ConnAuthError, stranger("what answers at %s has no TLS, and this cluster asks for join tokens", address).
			Fix("Upgrade the satellite, or remove netcom.plain from its settings."))
	}
	if !p.plain.Swap(true) && !p.outer {
		d.Log.Warn("a satellite answers without TLS; whoever reaches its port commands its disks", "node", n.Name, "op", address)
	}
	return d.open(ctx, i, address)
}

// tokenTime is how long a join token can be used.
const tokenTime = time.Hour

// Invite makes a token by which a machine joins as the node.
func (d *Dialer) Invite(node string) (string, error) {
	n, ok := d.Engine.World().Nodes.Get(node)
	if !ok {
		return "", fmt.Errorf("the node '%s' has been deleted", node)
	}
	a, _, err := d.identity()
	if err != nil {
		return "", err
	}
	return a.Invite(n.UUID, d.Now().Add(tokenTime))
}

// present is the node as it is now: what a session knows of it may be older.
func (d *Dialer) present(n *model.Node) (*model.Node, error) {
	if now, ok := d.Engine.World().Nodes.Get(n.Name); ok && now.UUID == n.UUID {
		return now, nil
	}
	return nil, fmt.Errorf("the node '%s' has been deleted", n.Name)
}

// identity is the cluster's authority, and the certificate that this controller shows. It
// is made anew in a new epoch, and long before it expires.
func (d *Dialer) identity() (pki.Authority, *tls.Certificate, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	stored := d.Engine.World().Authority()
	if stored == nil {
		return pki.Authority{}, nil, errNoAuthority
	}
	if stored != d.stored {
		a, err := pki.ReadAuthority(stored.Certificate, stored.Key)
		if err != nil {
			return a, nil, err
		}
		d.stored, d.authority, d.own = stored, a, nil
	}
	now, epoch := d.Now(), d.Engine.Epoch()
	if d.own == nil || d.epoch != epoch || now.Sub(d.made).Abs() > 24*time.Hour {
		own, err := d.authority.Controller(now, epoch)
		if err != nil {
			return d.authority, nil, err
		}
		d.own, d.made, d.epoch = own, now, epoch
	}
	return d.authority, d.own, nil
}

var errNoAuthority = errors.New("the cluster's certificate authority is missing from the database, so no satellite would obey; " +
	"import the newest backup that has it")
