package satlink

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// stranger begins the reason why a connection is not used: what answers is not the node.
func stranger(format string, args ...any) *apierror.Fault {
	return apierror.New(v1.FailNotConnected, "The controller refuses this machine.").Because(format, args...)
}

func refuse(state model.ConnState, f *apierror.Fault) error {
	return link.Refuse(string(state), f.RC())
}

// meet looks whom a connection has reached. A machine without a cluster is claimed, which
// needs a new connection, as does one that gets a newer certificate; again tells that this
// was done. The first machine of a node is noted for good.
func (d *Dialer) meet(ctx context.Context, n *model.Node, address string, c *tls.Conn, again bool) (usable bool, err error) {
	a, _, err := d.identity()
	if err != nil {
		return false, err
	}
	m, err := a.Machine(c.ConnectionState().PeerCertificates, d.Now())
	if err != nil {
		return false, refuse(model.ConnAuthError, stranger("%v", err).Fix("Check the node's address."))
	}
	now, err := d.present(n)
	if err != nil {
		return false, err
	}
	if err := known(d.Engine.World(), now, m, address); err != nil {
		return false, err
	}
	switch {
	case m.Standing == pki.Foreign:
		return false, refuse(model.ConnOtherController, stranger("it belongs to another cluster (%s), not to this one (%s)", m.Cluster, a.Cluster()).
			Fix("If it is to change over, delete the node in its cluster and run 'holdfast-satellite leave' on it."))
	case m.Standing == pki.Free && again:
		return false, errors.New("the satellite has joined the cluster, but does not show it")
	case m.Standing == pki.Free:
		if err := d.invited(a, now, m); err != nil {
			return false, err
		}
		return false, d.claim(ctx, n, a, m, c)
	case now.Identity == "":
		return true, d.pin(ctx, n, m, address)
	case m.Renew && !again:
		if err := d.claim(ctx, n, a, m, c); err != nil {
			// The old one does as long as the key is the same.
			d.Log.Warn("the satellite has not taken a newer certificate", "node", n.Name, "err", err)
		}
		return false, nil
	}
	return true, nil
}

// known compares a machine with what is known of the node, and of the other ones.
func known(w *model.World, n *model.Node, m pki.Machine, address string) error {
	if n.Identity == m.Identity {
		return nil
	}
	if n.Identity != "" {
		return refuse(model.ConnAuthError, stranger("what answers at %s is another machine (%s) than the node (%s)", address, m.Identity, n.Identity).
			Fix("Correct the node's address. If the host was replaced or installed anew, use 'node adopt --force %s'.", n.Name))
	}
	for other := range w.Nodes.All {
		if other.Identity == m.Identity && other.Name != n.Name {
			return refuse(model.ConnAuthError, stranger("the machine at %s is the node '%s' already", address, other.Name).
				Fix("Delete the node '%s'. If its host is a copy of the other one's disk, remove identity.pem and cluster.json from the copy's state folder and restart its satellite.", n.Name))
		}
	}
	return nil
}

// invited asks a machine that was never a member for its token, where the cluster wants one.
func (d *Dialer) invited(a pki.Authority, n *model.Node, m pki.Machine) error {
	if !d.JoinToken || n.Identity != "" {
		return nil
	}
	if err := a.Invited(m, n.UUID, d.Now()); err != nil {
		return refuse(model.ConnAuthError, stranger("%v, and this cluster asks for one", err).
			Fix("Run 'holdfast-satellite join TOKEN' on the node; 'node join-token %s' prints the token.", n.Name))
	}
	return nil
}

// pin notes the machine that a node is.
func (d *Dialer) pin(ctx context.Context, n *model.Node, m pki.Machine, address string) error {
	_, err := d.Engine.Do(ctx, "satellite "+n.Name, func(tx *model.Tx) error {
		now, ok := tx.Nodes.Get(n.Name)
		if !ok || now.UUID != n.UUID {
			return fmt.Errorf("the node '%s' has been deleted", n.Name)
		}
		if err := known(tx.World, now, m, address); err != nil || now.Identity != "" {
			return err
		}
		next := *now
		next.Identity = m.Identity
		tx.PutNode(&next)
		return nil
	})
	if err == nil {
		d.Log.Info("the node is this machine from now on", "node", n.Name, "identity", m.Identity)
	}
	return err
}

// claim gives a machine a certificate of the cluster, over a connection that is used for
// nothing else.
func (d *Dialer) claim(ctx context.Context, n *model.Node, a pki.Authority, m pki.Machine, c net.Conn) error {
	certificate, err := a.Satellite(d.Now(), m.Certificate)
	if err != nil {
		return err
	}
	body, err := json.Marshal(wire.Claim{Certificate: certificate})
	if err != nil {
		return fmt.Errorf("encode the claim: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://satellite"+wire.PathClaim, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("make the claim: %w", err)
	}
	if err := c.SetDeadline(time.Now().Add(handshake)); err != nil {
		return fmt.Errorf("claim the satellite: %w", err)
	}
	if err := req.Write(c); err != nil {
		return fmt.Errorf("claim the satellite: %w", err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(c), req)
	if err != nil {
		return fmt.Errorf("claim the satellite: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return refusalOf(resp, "the machine")
	}
	d.Log.Info("the satellite has a certificate of this cluster", "node", n.Name, "identity", m.Identity, "cluster", a.Cluster())
	return nil
}
