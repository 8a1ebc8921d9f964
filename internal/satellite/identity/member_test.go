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

// host is a satellite's folder with a clock.
type host struct {
	t      *testing.T
	dir    string
	now    time.Time
	window time.Duration
	// named is the setting netcom.cluster.
	named string
}

func newHost(t *testing.T) *host {
	return &host{t: t, dir: t.TempDir(), now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), window: 10 * time.Minute}
}

func (h *host) start() *Member {
	h.t.Helper()
	m, err := Open(Config{Dir: h.dir, ClaimTime: h.window, Cluster: h.named, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return h.now }})
	if err != nil {
		h.t.Fatal(err)
	}
	return m
}

func cluster(t *testing.T, now time.Time) pki.Authority {
	t.Helper()
	a, err := pki.NewAuthority(now)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// certificates parses what one side shows to the other.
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

func controller(t *testing.T, a pki.Authority, now time.Time) []*x509.Certificate {
	t.Helper()
	c, err := a.Controller(now, 1)
	if err != nil {
		t.Fatal(err)
	}
	return certificates(t, c.Certificate, nil)
}

func shown(t *testing.T, m *Member) []*x509.Certificate {
	t.Helper()
	c, err := m.shown()
	if err != nil {
		t.Fatal(err)
	}
	return certificates(t, c.Certificate, nil)
}

// claim is what a controller does with a machine that it has reached.
func claim(t *testing.T, a pki.Authority, m *Member, now time.Time) error {
	t.Helper()
	der, err := a.Satellite(now, shown(t, m)[0])
	if err != nil {
		t.Fatal(err)
	}
	return m.Claim(controller(t, a, now), wire.Claim{Certificate: der})
}

func state(err error) model.ConnState {
	var r *link.Refused
	if errors.As(err, &r) {
		return model.ConnState(r.State)
	}
	return ""
}

func TestTheFirstClusterKeepsTheSatellite(t *testing.T) {
	h := newHost(t)
	mine, other := cluster(t, h.now), cluster(t, h.now)
	m := h.start()
	if _, err := m.Admit(controller(t, mine, h.now)); state(err) != model.ConnAuthError {
		t.Errorf("a satellite that nobody has claimed answered more than a claim: %v", err)
	}
	if err := claim(t, mine, m, h.now); err != nil {
		t.Fatal(err)
	}
	for name, m := range map[string]*Member{"at once": m, "after a restart": h.start()} {
		if err := claim(t, other, m, h.now); state(err) != model.ConnOtherController {
			t.Errorf("%s another cluster's claim got %v", name, err)
		}
		if _, err := m.Admit(controller(t, other, h.now)); state(err) != model.ConnOtherController {
			t.Errorf("%s another cluster's controller got %v", name, err)
		}
		if _, err := m.Admit(controller(t, mine, h.now)); err != nil {
			t.Errorf("%s the cluster's own controller is refused: %v", name, err)
		}
		if got, err := mine.Machine(shown(t, m), h.now); err != nil || got.Standing != pki.Ours || got.Identity != m.own.Identity {
			t.Errorf("%s the satellite shows %+v, %v", name, got, err)
		}
	}
}

// TestASatelliteIsNoController is about a node that was broken into: its certificate must not
// open the other ones.
func TestASatelliteIsNoController(t *testing.T) {
	h, thief := newHost(t), newHost(t)
	mine := cluster(t, h.now)
	m, stolen := h.start(), thief.start()
	for _, m := range []*Member{m, stolen} {
		if err := claim(t, mine, m, h.now); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := m.Admit(shown(t, stolen)); err == nil {
		t.Error("the certificate of a satellite was taken for a controller's")
	}
	forged := controller(t, cluster(t, h.now), h.now)
	forged[1] = controller(t, mine, h.now)[1]
	if _, err := m.Admit(forged); err == nil {
		t.Error("a certificate that the cluster's authority has not signed was accepted beside the authority's own")
	}
	if _, err := m.Admit(nil); err == nil {
		t.Error("a caller without a certificate was let in")
	}
}

func TestClaimsEndSoonAfterTheStart(t *testing.T) {
	h := newHost(t)
	a := cluster(t, h.now)
	m := h.start()
	h.now = h.now.Add(h.window + time.Second)
	if err := claim(t, a, m, h.now); err == nil || !strings.Contains(err.Error(), "within 10m0s") {
		t.Fatalf("a late claim got %v", err)
	}
	if err := claim(t, a, h.start(), h.now); err != nil {
		t.Errorf("after a restart the claim is refused: %v", err)
	}
}

func TestOnlyTheNamedClusterClaims(t *testing.T) {
	h := newHost(t)
	mine, other := cluster(t, h.now), cluster(t, h.now)
	h.named = mine.Cluster()
	m := h.start()
	if err := claim(t, other, m, h.now); state(err) != model.ConnOtherController {
		t.Fatalf("a stranger who came first got %v", err)
	}
	h.now = h.now.Add(h.window + time.Hour)
	if err := claim(t, mine, m, h.now); err != nil {
		t.Fatalf("the named cluster, which came late, got %v", err)
	}
	h.named = other.Cluster()
	m = h.start()
	if _, err := m.Admit(controller(t, mine, h.now)); err != nil {
		t.Errorf("a changed setting has taken the satellite from its cluster: %v", err)
	}
	if err := claim(t, other, m, h.now); state(err) != model.ConnOtherController {
		t.Errorf("a changed setting has given the satellite away: %v", err)
	}
}

func TestJoinToken(t *testing.T) {
	h := newHost(t)
	h.window = 0
	mine, other := cluster(t, h.now), cluster(t, h.now)
	m := h.start()
	if err := claim(t, mine, m, h.now); err == nil {
		t.Fatal("a satellite that asks for a token was claimed without one")
	}
	if seen, _ := mine.Machine(shown(t, m), h.now); mine.Invited(seen, "node-uuid", h.now) == nil {
		t.Error("a machine without a token counts as invited")
	}
	token, err := mine.Invite("node-uuid", h.now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Join(h.dir, token[:len(token)-3]); err == nil {
		t.Error("half a token was accepted")
	}
	if _, err := Join(h.dir, token); err != nil {
		t.Fatal(err)
	}
	seen, err := mine.Machine(shown(t, m), h.now)
	if err != nil {
		t.Fatal(err)
	}
	if err := mine.Invited(seen, "node-uuid", h.now); err != nil {
		t.Errorf("the invited machine is refused: %v", err)
	}
	if mine.Invited(seen, "another", h.now) == nil || mine.Invited(seen, "node-uuid", h.now.Add(2*time.Hour)) == nil {
		t.Error("the token counts for another node, or after its end")
	}
	if err := claim(t, other, m, h.now); state(err) != model.ConnOtherController {
		t.Errorf("the satellite has a token of one cluster, and another one's claim got %v", err)
	}
	if err := claim(t, mine, m, h.now); err != nil {
		t.Errorf("the cluster of the token is refused: %v", err)
	}
}

func TestLeaving(t *testing.T) {
	h := newHost(t)
	mine, other := cluster(t, h.now), cluster(t, h.now)
	m := h.start()
	if err := claim(t, mine, m, h.now); err != nil {
		t.Fatal(err)
	}
	wanted := filepath.Join(h.dir, WantedFile)
	if err := os.WriteFile(wanted, []byte(`{"resources":[{"name":"db"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Leave(h.dir, false); err == nil || !strings.Contains(err.Error(), "db") {
		t.Errorf("a node with a volume leaves its cluster: %v", err)
	}
	h.now = h.now.Add(24 * time.Hour)
	if err := Leave(h.dir, true); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Admit(controller(t, mine, h.now)); err == nil {
		t.Error("the running satellite still obeys the cluster that it has left")
	}
	if err := claim(t, other, m, h.now); err != nil {
		t.Errorf("the next cluster is refused: %v", err)
	}
	// Let go by its controller, it is not taken back by the way.
	if err := m.Leave(); err != nil {
		t.Fatal(err)
	}
	if err := claim(t, other, m, h.now); err == nil {
		t.Error("the cluster that has let the satellite go claimed it again at once")
	}
}

func TestDamagedNotesLetNobodyIn(t *testing.T) {
	h := newHost(t)
	a := cluster(t, h.now)
	m := h.start()
	if err := claim(t, a, m, h.now); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(h.dir, clusterFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Admit(controller(t, cluster(t, h.now), h.now)); err == nil {
		t.Error("a damaged note of the cluster opens the satellite")
	}
	if _, err := h.start().shown(); err == nil {
		t.Error("a damaged note of the cluster makes the satellite a free one")
	}
}

// TestClocks: a node whose clock is wrong by hours works, and one that was off for years
// gets a new certificate.
func TestClocks(t *testing.T) {
	h := newHost(t)
	a := cluster(t, h.now)
	m := h.start()
	if err := claim(t, a, m, h.now.Add(9*time.Hour)); err != nil {
		t.Fatal(err)
	}
	for _, shift := range []time.Duration{-9 * time.Hour, 9 * time.Hour, 20 * 365 * 24 * time.Hour} {
		if _, err := m.Admit(controller(t, a, h.now.Add(shift))); err != nil {
			t.Errorf("a controller whose clock is off by %s is refused: %v", shift, err)
		}
	}
	later := h.now.Add(3 * 365 * 24 * time.Hour)
	if got, err := a.Machine(shown(t, m), later); err != nil || got.Standing != pki.Ours || !got.Renew {
		t.Errorf("after three years the satellite counts as %+v, %v", got, err)
	}
	if got, _ := a.Machine(shown(t, m), h.now.Add(24*time.Hour)); got.Renew {
		t.Error("a certificate of yesterday is made anew")
	}
	if err := claim(t, a, m, later); err != nil {
		t.Errorf("the renewal is refused: %v", err)
	}
	if got, _ := a.Machine(shown(t, m), later); got.Renew {
		t.Error("the renewed certificate is not shown")
	}
}

func TestStatusAndKeyOutliveTheProcess(t *testing.T) {
	h := newHost(t)
	if st, err := Look(h.dir); err != nil || st.Identity != "" {
		t.Errorf("before the first start: %+v, %v", st, err)
	}
	m := h.start()
	a := cluster(t, h.now)
	if err := claim(t, a, m, h.now); err != nil {
		t.Fatal(err)
	}
	st, err := Look(h.dir)
	if err != nil || st.Identity != m.own.Identity || st.Cluster != a.Cluster() || h.start().own.Identity != st.Identity {
		t.Errorf("status %+v, %v; want identity %s in cluster %s", st, err, m.own.Identity, a.Cluster())
	}
	for _, name := range []string{keyFile, clusterFile} {
		if info, err := os.Stat(filepath.Join(h.dir, name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s can be read by others: %v, %v", name, info, err)
		}
	}
}
