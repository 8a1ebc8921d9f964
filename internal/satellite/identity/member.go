// Package identity manages a satellite's private key and its cluster membership. Both are stored in the state
// directory. The membership is reread before every decision, so that an administrator's changes take effect
// immediately.
//
// A controller claims a satellite by sending it a certificate, which makes the satellite a member of the
// controller's cluster.
//
// Invariants: a satellite that belongs to a cluster rejects all other clusters until a local administrator
// removes it or its cluster releases it. If the membership cannot be read, every controller is rejected.
package identity

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
)

// Files in the state directory.
const (
	keyFile     = "identity.pem"
	clusterFile = "cluster.json"
	tokenFile   = "join-token"
)

// Config configures a Member.
type Config struct {
	// Dir is the satellite's state directory.
	Dir string
	// ClaimTime is how long the satellite can be claimed by the first controller that connects. The period
	// starts at startup and when the satellite leaves a cluster. If it is zero, a join token is required.
	ClaimTime time.Duration
	// Cluster is the fingerprint of the only cluster that may claim the satellite, without a time limit. If
	// it is empty, ClaimTime and join tokens apply. It does not affect an existing membership.
	Cluster string
	Log     *slog.Logger
	Now     func() time.Time
}

// Member is the identity and cluster membership of a running satellite.
type Member struct {
	cfg  Config
	key  *ecdsa.PrivateKey
	self pki.SatelliteInfo

	mu sync.Mutex
	// raw is the content of the cluster file when it was last read, and membership is its parsed form. Both
	// are nil if the satellite is not in a cluster.
	raw        []byte
	membership *membership
	// claimableSince is the start of the period in which the satellite may be claimed.
	claimableSince time.Time
	// leftCluster is the cluster that released the satellite. It must not claim the satellite again by
	// accident.
	leftCluster string
}

// membership records the CA of the satellite's cluster and the certificate that it issued to the satellite.
// Both are written atomically.
type membership struct {
	Authority   []byte    `json:"authority"`
	Certificate []byte    `json:"certificate"`
	Since       time.Time `json:"since"`

	ca      *x509.Certificate
	cluster string
}

// Open loads the satellite's key, or generates it on the first start.
func Open(cfg Config) (*Member, error) {
	key, err := loadOrCreateKey(cfg.Dir, cfg.Log)
	if err != nil {
		return nil, err
	}
	m := &Member{cfg: cfg, key: key, claimableSince: cfg.Now()}
	if m.self, err = newIdentity(key, cfg.Now()); err != nil {
		return nil, err
	}
	current, err := m.refresh()
	switch {
	case err != nil:
		cfg.Log.Error("cannot read the cluster membership; rejecting all controllers", "err", err)
	case current != nil:
		cfg.Log.Info("satellite is a member of a cluster", "identity", m.self.Identity, "cluster", current.cluster)
	case cfg.Cluster != "":
		cfg.Log.Info("satellite is not in a cluster; waiting for the cluster in netcom.cluster", "identity",
			m.self.Identity, "cluster", cfg.Cluster)
	case cfg.ClaimTime > 0:
		cfg.Log.Info("satellite is not in a cluster; it will join the cluster of the first controller that connects",
			"identity", m.self.Identity, "within", cfg.ClaimTime)
	default:
		cfg.Log.Info("satellite is not in a cluster; waiting for 'holdfast-satellite join'", "identity",
			m.self.Identity)
	}
	return m, nil
}

func newIdentity(key *ecdsa.PrivateKey, now time.Time) (pki.SatelliteInfo, error) {
	der, err := pki.CandidateCertificate(key, nil, now)
	if err != nil {
		return pki.SatelliteInfo{}, err
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return pki.SatelliteInfo{}, fmt.Errorf("cannot parse the satellite's certificate: %w", err)
	}
	return pki.SatelliteInfo{Identity: pki.Fingerprint(c), Certificate: c}, nil
}

// TLSConfig returns the configuration for the link's listener. The client is authenticated for each request
// instead of in the handshake, so that a rejection can include the reason.
func (m *Member) TLSConfig() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return m.certificate() }}
}

// certificate returns the certificate that the satellite presents to clients.
func (m *Member) certificate() (*tls.Certificate, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	current, err := m.refresh()
	if err != nil {
		return nil, err
	}
	if current != nil {
		return &tls.Certificate{Certificate: [][]byte{current.Certificate, current.Authority}, PrivateKey: m.key}, nil
	}
	t, err := readToken(m.cfg.Dir)
	if err != nil {
		return nil, err
	}
	der, err := pki.CandidateCertificate(m.key, t, m.cfg.Now())
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: m.key}, nil
}

// refresh rereads the cluster file. The caller must hold mu, unless m is not shared yet.
func (m *Member) refresh() (*membership, error) {
	raw, err := os.ReadFile(filepath.Join(m.cfg.Dir, clusterFile))
	if errors.Is(err, fs.ErrNotExist) {
		if m.membership != nil {
			m.cfg.Log.Warn("satellite left its cluster", "cluster", m.membership.cluster)
			m.claimableSince = m.cfg.Now()
		}
		m.raw, m.membership = nil, nil
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the cluster membership: %w", err)
	}
	if m.membership != nil && bytes.Equal(raw, m.raw) {
		return m.membership, nil
	}
	current, err := parseMembership(raw)
	if err != nil {
		return nil, fmt.Errorf("%s is not a valid cluster membership file (%w); "+
			"run 'holdfast-satellite leave' to remove it",
			filepath.Join(m.cfg.Dir, clusterFile), err)
	}
	m.raw, m.membership = raw, current
	return current, nil
}

func parseMembership(raw []byte) (*membership, error) {
	current := new(membership)
	if err := json.Unmarshal(raw, current); err != nil {
		return nil, err
	}
	ca, err := x509.ParseCertificate(current.Authority)
	if err != nil {
		return nil, err
	}
	current.ca, current.cluster = ca, pki.Fingerprint(ca)
	return current, nil
}

// Admit verifies that a certificate chain belongs to a controller of the satellite's cluster.
func (m *Member) Admit(chain []*x509.Certificate) (pki.ControllerInfo, error) {
	caller, err := pki.IdentifyController(chain, m.cfg.Now())
	if err != nil {
		return caller, authenticationError(err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	current, err := m.refresh()
	switch {
	case err != nil:
		return caller, authenticationError(err)
	case current == nil:
		return caller, notInClusterError()
	case current.cluster != caller.Cluster:
		return caller, otherClusterError(current.cluster, caller.Cluster)
	}
	return caller, nil
}

// Claim makes the satellite a member of the caller's cluster. If it is already a member, Claim renews its
// certificate. If its CA has endorsed the caller's CA, the satellite trusts only the caller's CA from then on.
func (m *Member) Claim(chain []*x509.Certificate, c wire.Claim) error {
	caller, err := pki.IdentifyController(chain, m.cfg.Now())
	if err != nil {
		return authenticationError(err)
	}
	ca := chain[1]
	issued, err := x509.ParseCertificate(c.Certificate)
	if err != nil || pki.Fingerprint(issued) != m.self.Identity || issued.CheckSignatureFrom(ca) != nil {
		return authenticationError(errors.New("the controller sent a certificate that is not for this satellite"))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	current, err := m.refresh()
	switch {
	case err != nil:
		return authenticationError(err)
	case current == nil:
		err = m.checkClaim(caller.Cluster)
	case current.cluster != caller.Cluster && pki.Successor(current.ca, c.Endorsements) != caller.Cluster:
		err = otherClusterError(current.cluster, caller.Cluster)
	}
	if err != nil {
		return err
	}
	if err := m.saveMembership(membership{
		Authority:   ca.Raw,
		Certificate: c.Certificate,
		Since:       m.cfg.Now().UTC(),
	}); err != nil {
		return authenticationError(err)
	}
	if current == nil {
		m.cfg.Log.Warn("satellite joined a cluster and now rejects all other clusters", "identity", m.self.Identity,
			"cluster", caller.Cluster)
	} else if current.cluster != caller.Cluster {
		m.cfg.Log.Warn("the cluster has rotated its CA; the previous CA is no longer trusted", "cluster",
			caller.Cluster, "previous", current.cluster)
	}
	return nil
}

func (m *Member) saveMembership(current membership) error {
	data, err := json.Marshal(current)
	if err != nil {
		return fmt.Errorf("cannot encode the cluster membership: %w", err)
	}
	if err := atomicfile.Write(filepath.Join(m.cfg.Dir, clusterFile), data); err != nil {
		return err
	}
	if err := atomicfile.Remove(filepath.Join(m.cfg.Dir, tokenFile)); err != nil {
		return err
	}
	_, err = m.refresh()
	return err
}

// checkClaim returns an error unless the cluster may claim the satellite, which is not in a cluster.
func (m *Member) checkClaim(cluster string) error {
	t, err := readToken(m.cfg.Dir)
	switch {
	case err != nil:
		return authenticationError(err)
	case m.cfg.Cluster != "" && m.cfg.Cluster != cluster:
		return configMismatchError(m.cfg.Cluster, cluster)
	case t != nil && t.Cluster != cluster:
		return tokenMismatchError(t.Cluster, cluster)
	case t != nil:
		return nil
	case m.leftCluster == cluster:
		return formerClusterError()
	case m.cfg.Cluster == cluster:
		return nil
	case m.cfg.ClaimTime == 0:
		return missingTokenError()
	case m.cfg.Now().Sub(m.claimableSince) > m.cfg.ClaimTime:
		return lateClaimError(m.cfg.ClaimTime)
	}
	return nil
}

// Leave removes the satellite from its cluster at the request of a controller of that cluster.
func (m *Member) Leave() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	current, err := m.refresh()
	if err != nil || current == nil {
		return err
	}
	if err := removeMembership(m.cfg.Dir); err != nil {
		return err
	}
	m.leftCluster = current.cluster
	_, err = m.refresh()
	return err
}
