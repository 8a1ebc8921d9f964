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

// wrongSatellite returns the error for a satellite that is not the expected node.
func wrongSatellite(format string, args ...any) *apierror.Error {
	return apierror.New(v1.FailNotConnected, "The controller rejects this satellite.").Because(format, args...)
}

func refuse(state model.ConnState, f *apierror.Error) error {
	return link.Refuse(string(state), f.RC())
}

// authenticate verifies the identity of the satellite at the other end of c. It claims a satellite without a
// cluster, and renews a certificate that is due. Both require a new connection, for which the caller sets
// retried. The key of the first satellite that connects as a node is pinned to that node.
func (d *Dialer) authenticate(
	ctx context.Context, n *model.Node, address string, c *tls.Conn, retried bool,
) (usable bool, err error) {
	a, _, err := d.identity()
	if err != nil {
		return false, err
	}
	m, err := a.IdentifySatellite(c.ConnectionState().PeerCertificates, d.Now())
	if err != nil {
		return false, refuse(model.ConnAuthError, wrongSatellite("%v", err).Fix("Check the node's address."))
	}
	now, err := d.currentNode(n)
	if err != nil {
		return false, err
	}
	if err := checkPinnedKey(d.Engine.World(), now, m, address); err != nil {
		return false, err
	}
	switch {
	case m.Affiliation == pki.Foreign:
		return false, refuse(model.ConnOtherController,
			wrongSatellite("it belongs to another cluster (%s), not to this cluster (%s)", m.Cluster, a.Cluster()).
				Fix("To move it to this cluster, delete the node in the other cluster and run 'holdfast-satellite "+
					"leave' on it."))
	case m.Affiliation == pki.Unclaimed && retried:
		return false, errors.New("the satellite has joined the cluster, but does not present the cluster's certificate")
	case m.Affiliation == pki.Unclaimed:
		if err := d.checkJoinToken(a, now, m); err != nil {
			return false, err
		}
		return false, d.claim(ctx, n, a, m, c)
	case now.Identity == "":
		return true, d.pin(ctx, n, m, address)
	case m.Renew && !retried:
		if err := d.claim(ctx, n, a, m, c); err != nil {
			// The old certificate remains usable as long as the key is the same.
			d.Log.Warn("failed to renew the satellite's certificate", "node", n.Name, "err", err)
		}
		return false, nil
	}
	return true, nil
}

// checkPinnedKey compares a satellite's key with the keys that are pinned for this node and for all other
// nodes.
func checkPinnedKey(w *model.World, n *model.Node, m pki.SatelliteInfo, address string) error {
	if n.Identity == m.Identity {
		return nil
	}
	if n.Identity != "" {
		return refuse(model.ConnAuthError,
			wrongSatellite("the satellite at %s has a different identity (%s) than the node (%s)",
				address, m.Identity, n.Identity).
				Fix("Correct the node's address. If the host was replaced or reinstalled, run 'node adopt --force %s'.",
					n.Name))
	}
	for other := range w.Nodes.All {
		if other.Identity == m.Identity && other.Name != n.Name {
			return refuse(model.ConnAuthError, wrongSatellite("the satellite at %s is already registered as node '%s'",
				address, other.Name).
				Fix("Delete node '%s'. If its host was cloned from the other host, remove identity.pem and "+
					"cluster.json from the clone's state directory and restart its satellite.", n.Name))
		}
	}
	return nil
}

// checkJoinToken verifies the join token of a new satellite, if the cluster requires tokens.
func (d *Dialer) checkJoinToken(a pki.Authority, n *model.Node, m pki.SatelliteInfo) error {
	if !d.JoinToken || n.Identity != "" {
		return nil
	}
	if err := a.VerifyJoinToken(m, n.UUID, d.Now()); err != nil {
		return refuse(model.ConnAuthError, wrongSatellite("%v, and this cluster requires a join token", err).
			Fix("Run 'holdfast-satellite join TOKEN' on the node; 'node join-token %s' prints the token.", n.Name))
	}
	return nil
}

// pin stores the satellite's identity in the node.
func (d *Dialer) pin(ctx context.Context, n *model.Node, m pki.SatelliteInfo, address string) error {
	_, err := d.Engine.Do(ctx, "satellite "+n.Name, func(tx *model.Tx) error {
		now, ok := tx.Nodes.Get(n.Name)
		if !ok || now.UUID != n.UUID {
			return fmt.Errorf("node '%s' has been deleted", n.Name)
		}
		if err := checkPinnedKey(tx.World, now, m, address); err != nil || now.Identity != "" {
			return err
		}
		next := *now
		next.Identity = m.Identity
		tx.PutNode(&next)
		return nil
	})
	if err == nil {
		d.Log.Info("pinned the satellite's identity", "node", n.Name, "identity", m.Identity)
	}
	return err
}

// claim issues a cluster certificate to a satellite. The connection must not be used for anything else.
func (d *Dialer) claim(ctx context.Context, n *model.Node, a pki.Authority, m pki.SatelliteInfo, c net.Conn) error {
	certificate, err := a.IssueSatellite(d.Now(), m.Certificate)
	if err != nil {
		return err
	}
	body, err := json.Marshal(wire.Claim{Certificate: certificate})
	if err != nil {
		return fmt.Errorf("cannot encode the claim: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://satellite"+wire.PathClaim,
		bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("cannot create the claim request: %w", err)
	}
	if err := c.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return fmt.Errorf("cannot claim the satellite: %w", err)
	}
	if err := req.Write(c); err != nil {
		return fmt.Errorf("cannot claim the satellite: %w", err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(c), req)
	if err != nil {
		return fmt.Errorf("cannot claim the satellite: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return decodeError(resp, "the host")
	}
	d.Log.Info("issued a cluster certificate to the satellite", "node", n.Name, "identity", m.Identity, "cluster",
		a.Cluster())
	return nil
}
