package satlink

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// wrongSatelliteError returns the error for a satellite that is not the expected node.
func wrongSatelliteError(format string, args ...any) *apierror.Error {
	return apierror.New(v1.FailNotConnected, "The controller rejects this satellite.").Because(format, args...)
}

func rejectionError(state model.ConnState, f *apierror.Error) error {
	return link.Refuse(string(state), f.RC())
}

func revokedError(node string) error {
	return rejectionError(model.ConnAuthError, wrongSatelliteError("its key has been revoked").
		Fix("%s", describe.RevokedCorrection(node)))
}

// authenticate verifies the identity of the satellite at the other end of c. If the satellite does not belong
// to a cluster yet, or its certificate is due for renewal, authenticate issues it a certificate and returns
// false. The caller must then connect again and set retried. The key of the first satellite that connects as
// a node is pinned to that node.
func (d *Dialer) authenticate(
	ctx context.Context, n *model.Node, address string, c *tls.Conn, retried bool,
) (usable bool, err error) {
	a, _, err := d.identity()
	if err != nil {
		return false, err
	}
	info, err := a.IdentifySatellite(c.ConnectionState().PeerCertificates, d.Now())
	if err != nil {
		return false, rejectionError(model.ConnAuthError, wrongSatelliteError("%v", err).
			Fix("Check the node's address."))
	}
	current, err := d.currentNode(n)
	if err != nil {
		return false, err
	}
	if err := checkPinnedKey(d.Engine.World(), current, info, address); err != nil {
		return false, err
	}
	switch {
	case info.Affiliation == pki.Foreign:
		return false, rejectionError(model.ConnOtherController,
			wrongSatelliteError("it belongs to another cluster (%s), not to this cluster (%s)",
				info.Cluster, a.ClusterFingerprint()).
				Fix("To move it to this cluster, delete the node in the other cluster and run 'holdfast-satellite "+
					"leave' on it. If that cluster's database is lost, use 'leave --force' and 'holdfast recover'."))
	case info.Affiliation != pki.Member && retried:
		return false, errors.New("the satellite has joined the cluster, but does not present the cluster's certificate")
	case info.Affiliation != pki.Member:
		// The key of an earlier CA may have leaked, so its certificates do not replace a join token.
		if err := d.checkJoinToken(a, current, info); err != nil {
			return false, err
		}
		return false, d.claim(ctx, n, a, info, c)
	case current.Identity == "" || current.TrustsOldCA:
		return true, d.pin(ctx, n, a, info, address)
	case info.NeedsRenewal && !retried:
		if err := d.claim(ctx, n, a, info, c); err != nil {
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
	if w.IsRevoked(m.Identity) {
		return revokedError(n.Name)
	}
	if n.Identity == m.Identity {
		return nil
	}
	if n.Identity != "" {
		return rejectionError(model.ConnAuthError,
			wrongSatelliteError("the satellite at %s has a different identity (%s) than the node (%s)",
				address, m.Identity, n.Identity).
				Fix("Correct the node's address. If the host was replaced or reinstalled, run 'node adopt --force %s'.",
					n.Name))
	}
	for other := range w.Nodes.All {
		if other.Identity == m.Identity && other.Name != n.Name {
			return rejectionError(model.ConnAuthError,
				wrongSatelliteError("the satellite at %s is already registered as node '%s'",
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
		return rejectionError(model.ConnAuthError, wrongSatelliteError("%v, and this cluster requires a join token",
			err).
			Fix("Run 'holdfast-satellite join TOKEN' on the node; 'node join-token %s' prints the token.", n.Name))
	}
	return nil
}

// pin stores the identity of a satellite that has a certificate from the CA a.
func (d *Dialer) pin(ctx context.Context, n *model.Node, a pki.Authority, m pki.SatelliteInfo, address string) error {
	_, err := d.Engine.Do(ctx, "satellite "+n.Name, func(tx *model.Tx) error {
		current, ok := tx.Nodes.Get(n.Name)
		if !ok || current.UUID != n.UUID {
			return fmt.Errorf("node '%s' has been deleted", n.Name)
		}
		if err := checkPinnedKey(tx.World, current, m, address); err != nil {
			return err
		}
		next := *current
		next.Identity = m.Identity
		next.TrustsOldCA = tx.ClusterCA().Cluster != a.ClusterFingerprint() // it may just have been rotated again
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
	body, err := json.Marshal(wire.Claim{Certificate: certificate, Endorsements: a.Endorsements})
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
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(c, maxErrorBytes)), req)
	if err != nil {
		return fmt.Errorf("cannot claim the satellite: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return decodeError(resp, "the host")
	}
	d.Log.Info("issued a cluster certificate to the satellite", "node", n.Name, "identity", m.Identity, "cluster",
		a.ClusterFingerprint())
	return nil
}
