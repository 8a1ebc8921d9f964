package identity

import (
	"crypto/x509"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// host is a satellite's state directory with a fake clock.
type host struct {
	t         *testing.T
	dir       string
	now       time.Time
	claimTime time.Duration
	// configuredCluster is the value of netcom.cluster.
	configuredCluster string
}

func newHost(t *testing.T) *host {
	return &host{t: t, dir: t.TempDir(), now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), claimTime: 10 * time.Minute}
}

func (h *host) start() *Member {
	h.t.Helper()
	m, err := Open(Config{
		Dir:       h.dir,
		ClaimTime: h.claimTime,
		Cluster:   h.configuredCluster,
		Log:       slog.New(slog.DiscardHandler),
		Now:       func() time.Time { return h.now },
	})
	if err != nil {
		h.t.Fatal(err)
	}
	return m
}

func newCluster(t *testing.T, now time.Time) pki.Authority {
	t.Helper()
	a, err := pki.NewAuthority(now)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// certificates parses a certificate chain.
func certificates(t *testing.T, ders [][]byte, err error) []*x509.Certificate {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	out := make([]*x509.Certificate, len(ders))
	for i, der := range ders {
		if out[i], err = x509.ParseCertificate(der); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func controllerChain(t *testing.T, a pki.Authority, now time.Time) []*x509.Certificate {
	t.Helper()
	c, err := a.IssueController(now, 1)
	if err != nil {
		t.Fatal(err)
	}
	return certificates(t, c.Certificate, nil)
}

func satelliteChain(t *testing.T, m *Member) []*x509.Certificate {
	t.Helper()
	c, err := m.certificate()
	if err != nil {
		t.Fatal(err)
	}
	return certificates(t, c.Certificate, nil)
}

// claim claims the satellite as a controller does after connecting.
func claim(t *testing.T, a pki.Authority, m *Member, now time.Time) error {
	t.Helper()
	der, err := a.IssueSatellite(now, satelliteChain(t, m)[0])
	if err != nil {
		t.Fatal(err)
	}
	return m.Claim(controllerChain(t, a, now), wire.Claim{Certificate: der})
}

func connState(err error) model.ConnState {
	if r, ok := errors.AsType[*link.RefusedError](err); ok {
		return model.ConnState(r.State)
	}
	return ""
}

func TestFirstClaimWins(t *testing.T) {
	h := newHost(t)
	home, other := newCluster(t, h.now), newCluster(t, h.now)
	m := h.start()
	if _, err := m.Admit(controllerChain(t, home, h.now)); connState(err) != model.ConnAuthError {
		t.Errorf("an unclaimed satellite admitted a request other than a claim: %v", err)
	}
	if err := claim(t, home, m, h.now); err != nil {
		t.Fatal(err)
	}
	for name, m := range map[string]*Member{"immediately": m, "after a restart": h.start()} {
		if err := claim(t, other, m, h.now); connState(err) != model.ConnOtherController {
			t.Errorf("%s: claim by another cluster returned %v", name, err)
		}
		if _, err := m.Admit(controllerChain(t, other, h.now)); connState(err) != model.ConnOtherController {
			t.Errorf("%s: admitting another cluster's controller returned %v", name, err)
		}
		if _, err := m.Admit(controllerChain(t, home, h.now)); err != nil {
			t.Errorf("%s: the cluster's own controller was rejected: %v", name, err)
		}
		if got, err := home.IdentifySatellite(satelliteChain(t, m), h.now); err != nil ||
			got.Affiliation != pki.Member || got.Identity != m.self.Identity {
			t.Errorf("%s: the satellite presents %+v, %v", name, got, err)
		}
	}
}

// TestSatelliteCertificateIsRejected checks that the certificate of a compromised node does not grant access
// to other nodes.
func TestSatelliteCertificateIsRejected(t *testing.T) {
	h, compromised := newHost(t), newHost(t)
	home := newCluster(t, h.now)
	m, stolen := h.start(), compromised.start()
	for _, m := range []*Member{m, stolen} {
		if err := claim(t, home, m, h.now); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := m.Admit(satelliteChain(t, stolen)); err == nil {
		t.Error("a satellite certificate was accepted as a controller certificate")
	}
	forged := controllerChain(t, newCluster(t, h.now), h.now)
	forged[1] = controllerChain(t, home, h.now)[1]
	if _, err := m.Admit(forged); err == nil {
		t.Error("a certificate that the cluster's CA did not sign was accepted together with the CA certificate")
	}
	if _, err := m.Admit(nil); err == nil {
		t.Error("a client without a certificate was accepted")
	}
}

func TestClaimTimeExpires(t *testing.T) {
	h := newHost(t)
	a := newCluster(t, h.now)
	m := h.start()
	h.now = h.now.Add(h.claimTime + time.Second)
	if err := claim(t, a, m, h.now); err == nil || !strings.Contains(err.Error(), "within 10m0s") {
		t.Fatalf("a late claim returned %v", err)
	}
	if err := claim(t, a, h.start(), h.now); err != nil {
		t.Errorf("the claim was rejected after a restart: %v", err)
	}
}

func TestOnlyConfiguredClusterCanClaim(t *testing.T) {
	h := newHost(t)
	home, other := newCluster(t, h.now), newCluster(t, h.now)
	h.configuredCluster = home.ClusterFingerprint()
	m := h.start()
	if err := claim(t, other, m, h.now); connState(err) != model.ConnOtherController {
		t.Fatalf("an earlier claim by another cluster returned %v", err)
	}
	h.now = h.now.Add(h.claimTime + time.Hour)
	if err := claim(t, home, m, h.now); err != nil {
		t.Fatalf("a late claim by the configured cluster returned %v", err)
	}
	h.configuredCluster = other.ClusterFingerprint()
	m = h.start()
	if _, err := m.Admit(controllerChain(t, home, h.now)); err != nil {
		t.Errorf("changing netcom.cluster removed the satellite from its cluster: %v", err)
	}
	if err := claim(t, other, m, h.now); connState(err) != model.ConnOtherController {
		t.Errorf("changing netcom.cluster allowed another cluster to claim the satellite: %v", err)
	}
}

func TestJoinToken(t *testing.T) {
	h := newHost(t)
	h.claimTime = 0
	home, other := newCluster(t, h.now), newCluster(t, h.now)
	m := h.start()
	if err := claim(t, home, m, h.now); err == nil {
		t.Fatal("a satellite that requires a token was claimed without one")
	}
	if seen, _ := home.IdentifySatellite(satelliteChain(t, m), h.now); home.VerifyJoinToken(seen, "node-uuid",
		h.now) == nil {
		t.Error("a node without a join token passed the token check")
	}
	token, err := home.NewJoinToken("node-uuid", h.now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Join(h.dir, token[:len(token)-3]); err == nil {
		t.Error("a truncated token was accepted")
	}
	if _, err := Join(h.dir, token); err != nil {
		t.Fatal(err)
	}
	seen, err := home.IdentifySatellite(satelliteChain(t, m), h.now)
	if err != nil {
		t.Fatal(err)
	}
	if err := home.VerifyJoinToken(seen, "node-uuid", h.now); err != nil {
		t.Errorf("the node with the join token was rejected: %v", err)
	}
	if home.VerifyJoinToken(seen, "another", h.now) == nil ||
		home.VerifyJoinToken(seen, "node-uuid", h.now.Add(2*time.Hour)) == nil {
		t.Error("the token is valid for another node or after it expired")
	}
	if err := claim(t, other, m, h.now); connState(err) != model.ConnOtherController {
		t.Errorf("claim by a cluster that did not issue the token returned %v", err)
	}
	if err := claim(t, home, m, h.now); err != nil {
		t.Errorf("the cluster that issued the token was rejected: %v", err)
	}
}

func TestLeave(t *testing.T) {
	h := newHost(t)
	home, other := newCluster(t, h.now), newCluster(t, h.now)
	m := h.start()
	if err := claim(t, home, m, h.now); err != nil {
		t.Fatal(err)
	}
	desiredFile := filepath.Join(h.dir, DesiredStateFile)
	if err := os.WriteFile(desiredFile, []byte(`{"resources":[{"name":"db"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Leave(h.dir, false); err == nil || !strings.Contains(err.Error(), "db") {
		t.Errorf("leaving with a volume returned %v, want an error that names the resource", err)
	}
	h.now = h.now.Add(24 * time.Hour)
	if err := Leave(h.dir, true); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Admit(controllerChain(t, home, h.now)); err == nil {
		t.Error("the running satellite still admits the cluster that it left")
	}
	if err := claim(t, other, m, h.now); err != nil {
		t.Errorf("the next cluster was rejected: %v", err)
	}
	// A cluster that released the satellite must not claim it again by accident.
	if err := m.Leave(); err != nil {
		t.Fatal(err)
	}
	if err := claim(t, other, m, h.now); err == nil {
		t.Error("the cluster that released the satellite claimed it again immediately")
	}
}

func TestCorruptMembershipRejectsAll(t *testing.T) {
	h := newHost(t)
	a := newCluster(t, h.now)
	m := h.start()
	if err := claim(t, a, m, h.now); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(h.dir, clusterFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Admit(controllerChain(t, newCluster(t, h.now), h.now)); err == nil {
		t.Error("a controller was admitted although the membership file is corrupt")
	}
	if _, err := h.start().certificate(); err == nil {
		t.Error("a satellite with a corrupt membership file presents itself as unclaimed")
	}
}

// TestClockSkew checks that a clock difference of hours is tolerated, and that a node that was powered off
// for years gets a new certificate.
func TestClockSkew(t *testing.T) {
	h := newHost(t)
	a := newCluster(t, h.now)
	m := h.start()
	if err := claim(t, a, m, h.now.Add(9*time.Hour)); err != nil {
		t.Fatal(err)
	}
	for _, shift := range []time.Duration{-9 * time.Hour, 9 * time.Hour, 20 * 365 * 24 * time.Hour} {
		if _, err := m.Admit(controllerChain(t, a, h.now.Add(shift))); err != nil {
			t.Errorf("a controller whose clock is off by %s was rejected: %v", shift, err)
		}
	}
	later := h.now.Add(3 * 365 * 24 * time.Hour)
	if got, err := a.IdentifySatellite(satelliteChain(t, m), later); err != nil || got.Affiliation != pki.Member ||
		!got.NeedsRenewal {
		t.Errorf("after three years the satellite is identified as %+v, %v", got, err)
	}
	if got, _ := a.IdentifySatellite(satelliteChain(t, m), h.now.Add(24*time.Hour)); got.NeedsRenewal {
		t.Error("a one-day-old certificate is due for renewal")
	}
	if err := claim(t, a, m, later); err != nil {
		t.Errorf("the renewal was rejected: %v", err)
	}
	if got, _ := a.IdentifySatellite(satelliteChain(t, m), later); got.NeedsRenewal {
		t.Error("the satellite does not present the renewed certificate")
	}
}

func TestStatusAndKeySurviveRestart(t *testing.T) {
	h := newHost(t)
	if st, err := ReadStatus(h.dir); err != nil || st.Identity != "" {
		t.Errorf("before the first start: %+v, %v", st, err)
	}
	m := h.start()
	a := newCluster(t, h.now)
	if err := claim(t, a, m, h.now); err != nil {
		t.Fatal(err)
	}
	st, err := ReadStatus(h.dir)
	matches := st.Identity == m.self.Identity && st.Cluster == a.ClusterFingerprint()
	if err != nil || !matches || h.start().self.Identity != st.Identity {
		t.Errorf("status %+v, %v; want identity %s in cluster %s", st, err, m.self.Identity, a.ClusterFingerprint())
	}
	for _, name := range []string{keyFile, clusterFile} {
		if info, err := os.Stat(filepath.Join(h.dir, name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s is readable by other users: %v, %v", name, info, err)
		}
	}
}
