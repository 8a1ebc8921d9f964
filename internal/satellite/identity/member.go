// Package identity is to whom a satellite belongs: its own key, and the cluster whose
// controllers it obeys. Both lie in its state folder, and the folder is read again
// whenever it counts, so that what an administrator changes there holds at once.
//
// Invariant: a satellite that belongs to a cluster obeys nobody else until somebody on its
// host takes it out, or that cluster lets it go. What cannot be read lets nobody in.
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

// Files of the state folder.
const (
	keyFile     = "identity.pem"
	clusterFile = "cluster.json"
	tokenFile   = "join-token"
)

// Config is what a member is made of.
type Config struct {
	// Dir is the satellite's state folder.
	Dir string
	// ClaimTime is how long after its start, and after it has left a cluster, a satellite
	// lets the first controller claim it that greets it. Zero asks for a join token.
	ClaimTime time.Duration
	// Cluster is the fingerprint of the only cluster that may claim the satellite, at any time.
	// Empty leaves the choice to ClaimTime and join tokens. A membership that exists is kept.
	Cluster string
	Log     *slog.Logger
	Now     func() time.Time
}

// Member is the standing of a running satellite.
type Member struct {
	cfg Config
	key *ecdsa.PrivateKey
	own pki.Machine

	mu sync.Mutex
	// raw is the cluster's file as it was read last, and bond what it says; nil for none.
	raw  []byte
	bond *bond
	// open is since when the satellite may be claimed.
	open time.Time
	// left is the cluster that has let the satellite go, and must not take it again by the way.
	left string
}

// bond is the note of the cluster that a satellite belongs to, with the certificate that it
// got there. Both are written at once.
type bond struct {
	Authority   []byte    `json:"authority"`
	Certificate []byte    `json:"certificate"`
	Since       time.Time `json:"since"`

	cluster string
}

// Open reads the satellite's key, and makes one at the first start.
func Open(cfg Config) (*Member, error) {
	key, err := ownKey(cfg.Dir, cfg.Log)
	if err != nil {
		return nil, err
	}
	m := &Member{cfg: cfg, key: key, open: cfg.Now()}
	if m.own, err = machine(key, cfg.Now()); err != nil {
		return nil, err
	}
	b, err := m.refresh()
	switch {
	case err != nil:
		cfg.Log.Error("no controller is let in", "err", err)
	case b != nil:
		cfg.Log.Info("this satellite obeys one cluster", "identity", m.own.Identity, "cluster", b.cluster)
	case cfg.Cluster != "":
		cfg.Log.Info("this satellite belongs to no cluster yet; it waits for the cluster in netcom.cluster", "identity", m.own.Identity, "cluster", cfg.Cluster)
	case cfg.ClaimTime > 0:
		cfg.Log.Info("this satellite belongs to no cluster yet; the first controller that greets it takes it",
			"identity", m.own.Identity, "within", cfg.ClaimTime)
	default:
		cfg.Log.Info("this satellite belongs to no cluster yet; it waits for 'holdfast-satellite join'", "identity", m.own.Identity)
	}
	return m, nil
}

func machine(key *ecdsa.PrivateKey, now time.Time) (pki.Machine, error) {
	der, err := pki.Candidate(key, nil, now)
	if err != nil {
		return pki.Machine{}, err
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return pki.Machine{}, fmt.Errorf("read this machine's own certificate: %w", err)
	}
	return pki.Machine{Identity: pki.Fingerprint(c), Certificate: c}, nil
}

// TLS is the configuration of the link's listener. Who calls is checked with every request,
// so that a refusal can say why.
func (m *Member) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return m.shown() }}
}

// shown is what the satellite shows to callers.
func (m *Member) shown() (*tls.Certificate, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.refresh()
	if err != nil {
		return nil, err
	}
	if b != nil {
		return &tls.Certificate{Certificate: [][]byte{b.Certificate, b.Authority}, PrivateKey: m.key}, nil
	}
	t, err := readToken(m.cfg.Dir)
	if err != nil {
		return nil, err
	}
	der, err := pki.Candidate(m.key, t, m.cfg.Now())
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: m.key}, nil
}

// refresh reads the cluster's file; the caller holds mu, or nobody else has m yet.
func (m *Member) refresh() (*bond, error) {
	raw, err := os.ReadFile(filepath.Join(m.cfg.Dir, clusterFile))
	if errors.Is(err, fs.ErrNotExist) {
		if m.bond != nil {
			m.cfg.Log.Warn("this satellite has left its cluster", "cluster", m.bond.cluster)
			m.open = m.cfg.Now()
		}
		m.raw, m.bond = nil, nil
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read to which cluster this satellite belongs: %w", err)
	}
	if m.bond != nil && bytes.Equal(raw, m.raw) {
		return m.bond, nil
	}
	b, err := parseBond(raw)
	if err != nil {
		return nil, fmt.Errorf("%s does not say to which cluster this satellite belongs (%w); 'holdfast-satellite leave' removes it",
			filepath.Join(m.cfg.Dir, clusterFile), err)
	}
	m.raw, m.bond = raw, b
	return b, nil
}

func parseBond(raw []byte) (*bond, error) {
	b := new(bond)
	if err := json.Unmarshal(raw, b); err != nil {
		return nil, err
	}
	authority, err := x509.ParseCertificate(b.Authority)
	if err != nil {
		return nil, err
	}
	b.cluster = pki.Fingerprint(authority)
	return b, nil
}

// Admit tells whether a caller is a controller of the satellite's cluster.
func (m *Member) Admit(shown []*x509.Certificate) (pki.Caller, error) {
	caller, err := pki.Controller(shown, m.cfg.Now())
	if err != nil {
		return caller, refuseCaller(err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.refresh()
	switch {
	case err != nil:
		return caller, refuseCaller(err)
	case b == nil:
		return caller, refuseFree()
	case b.cluster != caller.Cluster:
		return caller, refuseForeign(b.cluster, caller.Cluster)
	}
	return caller, nil
}

// Claim makes the satellite a member of the caller's cluster, or gives it a newer
// certificate there.
func (m *Member) Claim(shown []*x509.Certificate, c wire.Claim) error {
	caller, err := pki.Controller(shown, m.cfg.Now())
	if err != nil {
		return refuseCaller(err)
	}
	authority := shown[1]
	own, err := x509.ParseCertificate(c.Certificate)
	if err != nil || pki.Fingerprint(own) != m.own.Identity || own.CheckSignatureFrom(authority) != nil {
		return refuseCaller(errors.New("the certificate that the controller has sent is not for this satellite"))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.refresh()
	switch {
	case err != nil:
		return refuseCaller(err)
	case b == nil:
		err = m.mayClaim(caller.Cluster)
	case b.cluster != caller.Cluster:
		err = refuseForeign(b.cluster, caller.Cluster)
	}
	if err != nil {
		return err
	}
	if err := m.bind(bond{Authority: authority.Raw, Certificate: c.Certificate, Since: m.cfg.Now().UTC()}); err != nil {
		return refuseCaller(err)
	}
	if b == nil {
		m.cfg.Log.Warn("this satellite belongs to a cluster from now on and obeys no other one", "identity", m.own.Identity, "cluster", caller.Cluster)
	}
	return nil
}

func (m *Member) bind(b bond) error {
	data, err := json.Marshal(b)
	if err != nil {
		return fmt.Errorf("encode to which cluster this satellite belongs: %w", err)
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

// mayClaim tells whether a cluster may take the satellite, which belongs to none.
func (m *Member) mayClaim(cluster string) error {
	t, err := readToken(m.cfg.Dir)
	switch {
	case err != nil:
		return refuseCaller(err)
	case m.cfg.Cluster != "" && m.cfg.Cluster != cluster:
		return refuseUnnamed(m.cfg.Cluster, cluster)
	case t != nil && t.Cluster != cluster:
		return refuseToken(t.Cluster, cluster)
	case t != nil:
		return nil
	case m.left == cluster:
		return refuseLeft()
	case m.cfg.Cluster == cluster:
		return nil
	case m.cfg.ClaimTime == 0:
		return refuseWithoutToken()
	case m.cfg.Now().Sub(m.open) > m.cfg.ClaimTime:
		return refuseLate(m.cfg.ClaimTime)
	}
	return nil
}

// Leave takes the satellite out of its cluster, at the wish of one of its controllers.
func (m *Member) Leave() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, err := m.refresh()
	if err != nil || b == nil {
		return err
	}
	if err := forget(m.cfg.Dir); err != nil {
		return err
	}
	m.left = b.cluster
	_, err = m.refresh()
	return err
}
