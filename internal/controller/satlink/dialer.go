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

// handshakeTimeout limits how long it may take to establish an authenticated connection.
const handshakeTimeout = 10 * time.Second

// plaintextWarning is shown for a node whose satellite does not use TLS.
const plaintextWarning = "The connection to the satellite is not encrypted: anyone who can reach its port controls " +
	"the node's disks. Upgrade the satellite, or remove netcom.plain from its configuration."

// Dialer connects to satellites over the network. It verifies that each satellite has the key that is pinned
// for its node. It claims satellites that do not belong to a cluster yet, by issuing them a certificate of
// this cluster.
type Dialer struct {
	Engine *engine.Engine
	// UserTLS is an outer TLS layer with the user's certificates, for interfaces of type SSL.
	UserTLS *tls.Config
	// Special starts the satellite process of a special node. Closing the peer stops the process.
	Special func(node string) (link.Peer, error)
	// JoinToken requires new satellites to present a join token.
	JoinToken bool
	Now       func() time.Time
	Log       *slog.Logger

	conns openConns

	mu sync.Mutex
	// cert is this controller's client certificate, issued at issuedAt for epoch. authority is the CA that
	// issued it, and stored is the database record from which authority was decoded.
	cert      *tls.Certificate
	issuedAt  time.Time
	epoch     uint64
	stored    *model.Authority
	authority pki.Authority
}

// Dial returns a peer for a node. The connection is established with the first request.
func (d *Dialer) Dial(n *model.Node) (link.Peer, error) {
	if n.Type.IsSpecial() && d.Special != nil {
		return d.Special(n.Name)
	}
	i, ok := n.SatelliteAddress()
	if !ok {
		return nil, errors.New("the node has no satellite connection; set one with 'node interface modify --active'")
	}
	if i.Encryption == "SSL" && d.UserTLS == nil {
		return nil, errors.New("the node's connection is of type SSL, " +
			"but this controller has no certificate for satellites")
	}
	address := net.JoinHostPort(i.Address, strconv.Itoa(i.Port))
	var p *httpPeer
	p = newPeer(address, func(ctx context.Context) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
		defer cancel()
		return d.connect(ctx, n, i, address, p)
	})
	p.hasUserTLS = i.Encryption == "SSL"
	p.allowance = func() int { return deviceAllowance(d.Engine.World(), n.Name) }
	return p, nil
}

// connect returns a connection to a satellite whose identity has been verified.
func (d *Dialer) connect(
	ctx context.Context, n *model.Node, i model.NetInterface, address string, p *httpPeer,
) (net.Conn, error) {
	if p.plain.Load() {
		return d.dialPlain(ctx, n, i, address, p)
	}
	for retried := false; ; retried = true {
		c, err := d.dialTLS(ctx, i, address)
		if header, ok := errors.AsType[tls.RecordHeaderError](err); ok && header.Conn != nil {
			return d.dialPlain(ctx, n, i, address, p)
		}
		if err != nil {
			return nil, err
		}
		usable, err := d.authenticate(ctx, n, address, c, retried)
		if usable && err == nil {
			return d.conns.add(c, d.Engine.World), nil
		}
		c.Close()
		if err != nil {
			return nil, err
		}
	}
}

// open connects to a satellite's port, through the user's TLS layer if the interface is of type SSL.
func (d *Dialer) open(ctx context.Context, i model.NetInterface, address string) (net.Conn, error) {
	c, err := (&net.Dialer{Timeout: 5 * time.Second, KeepAlive: 5 * time.Second}).DialContext(ctx, "tcp", address)
	if err != nil || i.Encryption != "SSL" {
		return c, err
	}
	cfg := d.UserTLS.Clone()
	cfg.ServerName = i.Address
	outer := tls.Client(c, cfg)
	if err := outer.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("TLS handshake with the satellite failed (interface of type SSL): %w",
			err), c.Close())
	}
	return outer, nil
}

// dialTLS connects with the cluster's TLS. It does not verify the satellite's identity.
func (d *Dialer) dialTLS(ctx context.Context, i model.NetInterface, address string) (*tls.Conn, error) {
	_, own, err := d.identity()
	if err != nil {
		return nil, err
	}
	c, err := d.open(ctx, i, address)
	if err != nil {
		return nil, err
	}
	// Host names and validity dates are irrelevant here, because authenticate compares the satellite's key.
	t := tls.Client(c, &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true,
		Certificates:       []tls.Certificate{*own},
	})
	if err := t.HandshakeContext(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return t, nil
}

// dialPlain connects without TLS, for satellites of the previous version and for those with netcom.plain. It
// rejects a node that has used TLS before, because that would be a downgrade attack.
func (d *Dialer) dialPlain(
	ctx context.Context, n *model.Node, i model.NetInterface, address string, p *httpPeer,
) (net.Conn, error) {
	current, err := d.currentNode(n)
	if err != nil {
		return nil, err
	}
	switch {
	case current.Identity != "":
		return nil, rejectionError(model.ConnAuthError,
			wrongSatelliteError("the satellite at %s offers no TLS, but node %s has used TLS before", address, n.Name).
				Fix("If TLS was disabled on purpose (netcom.plain), run 'node adopt --force %s'.", n.Name))
	case d.JoinToken:
		return nil, rejectionError(model.ConnAuthError,
			wrongSatelliteError("the satellite at %s offers no TLS, but this cluster requires join tokens", address).
				Fix("Upgrade the satellite, or remove netcom.plain from its configuration."))
	}
	if !p.plain.Swap(true) && !p.hasUserTLS {
		d.Log.Warn("satellite does not use TLS; anyone who can reach its port controls its disks", "node", n.Name,
			"op", address)
	}
	return d.open(ctx, i, address)
}

// joinTokenTTL is how long a join token is valid.
const joinTokenTTL = time.Hour

// NewJoinToken returns a token with which a satellite can join the cluster as the given node.
func (d *Dialer) NewJoinToken(node string) (string, error) {
	n, ok := d.Engine.World().Nodes.Get(node)
	if !ok {
		return "", fmt.Errorf("node '%s' has been deleted", node)
	}
	a, _, err := d.identity()
	if err != nil {
		return "", err
	}
	return a.NewJoinToken(n.UUID, d.Now().Add(joinTokenTTL))
}

// currentNode returns the current version of n, because a session's copy may be outdated.
func (d *Dialer) currentNode(n *model.Node) (*model.Node, error) {
	if now, ok := d.Engine.World().Nodes.Get(n.Name); ok && now.UUID == n.UUID {
		return now, nil
	}
	return nil, fmt.Errorf("node '%s' has been deleted", n.Name)
}

// identity returns the cluster's CA and this controller's certificate. The certificate is reissued for each
// new epoch, and long before it expires.
func (d *Dialer) identity() (pki.Authority, *tls.Certificate, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	stored := d.Engine.World().ClusterCA()
	if stored == nil {
		return pki.Authority{}, nil, errNoAuthority
	}
	if stored != d.stored {
		a, err := readAuthority(stored)
		if err != nil {
			return a, nil, err
		}
		d.stored, d.authority, d.cert = stored, a, nil
	}
	now, epoch := d.Now(), d.Engine.Epoch()
	if d.cert == nil || d.epoch != epoch || now.Sub(d.issuedAt).Abs() > 24*time.Hour {
		own, err := d.authority.IssueController(now, epoch)
		if err != nil {
			return d.authority, nil, err
		}
		d.cert, d.issuedAt, d.epoch = own, now, epoch
	}
	return d.authority, d.cert, nil
}

var errNoAuthority = errors.New("the cluster's certificate authority is missing from the database, " +
	"so no satellite would accept this controller; import the newest backup that contains it")
