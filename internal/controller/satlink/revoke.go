package satlink

import (
	"crypto/tls"
	"fmt"
	"net"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// openConns maps each open connection to the identity of its satellite. Requests may outlive their session, so
// ending a session does not close all of its connections.
type openConns struct{ identities sync.Map }

type trackedConn struct {
	*tls.Conn
	all *openConns
}

// Close implements net.Conn.
func (c trackedConn) Close() error {
	c.all.identities.Delete(c.Conn)
	return c.Conn.Close()
}

// add tracks an authenticated connection.
func (o *openConns) add(c *tls.Conn, world func() *model.World) net.Conn {
	identity := pki.Fingerprint(c.ConnectionState().PeerCertificates[0])
	o.identities.Store(c, identity)
	if world().IsRevoked(identity) { // since the handshake
		_ = c.NetConn().Close()
	}
	return trackedConn{c, o}
}

// OnChange is a listener of the engine. It closes the connections to revoked satellites.
func (d *Dialer) OnChange(old, now *model.World, _ model.Touched) {
	if old.ClusterCA() == now.ClusterCA() {
		return
	}
	for c, identity := range d.conns.identities.Range {
		if conn, ok := c.(*tls.Conn); ok && now.IsRevoked(fmt.Sprint(identity)) {
			// A revoked node gets no TLS shutdown. Closing may still block, and a listener must not.
			go conn.NetConn().Close()
		}
	}
}
