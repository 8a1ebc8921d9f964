package satlink

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/satellite/ctrllink"
	"github.com/holdfast-storage/holdfast/internal/satellite/identity"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// fakeSatellite listens on a port and counts the Hello requests that it receives.
type fakeSatellite struct {
	link.Peer
	dir  string
	addr netip.AddrPort
	// outer is the user's TLS layer, for an interface of type SSL.
	outer  *tls.Config
	hellos atomic.Int32
}

func (m *fakeSatellite) Hello(context.Context, wire.Hello) (wire.Welcome, error) {
	m.hellos.Add(1)
	return wire.Welcome{Version: wire.Version}, nil
}

// start serves the satellite, with TLS unless plain is set.
func (m *fakeSatellite) start(t *testing.T, plain bool) *fakeSatellite {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m.addr = netip.MustParseAddrPort(l.Addr().String())
	if m.outer != nil {
		l = tls.NewListener(l, m.outer)
	}
	handler := ctrllink.Handler(m)
	if !plain {
		own, err := identity.Open(identity.Config{
			Dir:       m.dir,
			ClaimTime: time.Hour,
			Log:       slog.New(slog.DiscardHandler),
			Now:       time.Now,
		})
		if err != nil {
			t.Fatal(err)
		}
		l, handler = tls.NewListener(l, own.TLSConfig()), ctrllink.AuthenticatedHandler(own, m)
	}
	srv := &http.Server{Handler: handler, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0)}
	done := make(chan struct{})
	go func() { defer close(done); _ = srv.Serve(l) }()
	t.Cleanup(func() { srv.Close(); <-done })
	return m
}

func newFakeSatellite(t *testing.T) *fakeSatellite {
	return (&fakeSatellite{dir: t.TempDir()}).start(t, false)
}

// fixture is a controller engine with a dialer.
type fixture struct {
	t *testing.T
	*Dialer
}

func newFixture(t *testing.T) fixture {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	e, err := engine.Open(t.Context(), engine.Config{Store: mem.NewDisk().Open(), Holder: "a", Log: log, Now: time.Now,
		NewUUID: uuid.NewString, LeaseTTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- e.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	a, err := pki.NewAuthority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	certificate, key, err := a.Encode()
	if err != nil {
		t.Fatal(err)
	}
	b := fixture{t, &Dialer{Engine: e, Now: time.Now, Log: log}}
	b.do(func(tx *model.Tx) {
		tx.SetAuthority(&model.Authority{Cluster: a.ClusterFingerprint(), Certificate: certificate, Key: key})
	})
	return b
}

func (b fixture) do(f func(tx *model.Tx)) {
	b.t.Helper()
	if _, err := b.Engine.Do(b.t.Context(), "test", func(tx *model.Tx) error { f(tx); return nil }); err != nil {
		b.t.Fatal(err)
	}
}

// setAddress points a node at a satellite.
func (b fixture) setAddress(name string, m *fakeSatellite) {
	b.t.Helper()
	b.do(func(tx *model.Tx) {
		next := model.Node{Name: name, UUID: name, Type: model.NodeSatellite, ActiveInterface: "default"}
		if old, ok := tx.Nodes.Get(name); ok {
			next = *old
		}
		next.Interfaces = []model.NetInterface{{
			Name:       "default",
			Address:    m.addr.Addr().String(),
			Port:       int(m.addr.Port()),
			Encryption: "PLAIN",
		}}
		if m.outer != nil {
			next.Interfaces[0].Encryption = "SSL"
		}
		tx.PutNode(&next)
	})
}

func (b fixture) hello(name string) (wire.Welcome, error) {
	b.t.Helper()
	n, _ := b.Engine.World().Nodes.Get(name)
	p, err := b.Dial(n)
	if err != nil {
		b.t.Fatal(err)
	}
	defer p.Close()
	return p.Hello(b.t.Context(), wire.Hello{Fence: wire.Fence{Epoch: b.Engine.Epoch()}})
}

func isRejection(err error, state model.ConnState, want string) bool {
	var r *link.RefusedError
	return errors.As(err, &r) && r.State == string(state) && strings.Contains(r.Error(), want)
}

// TestImpostorReceivesNothing checks that an attacker who can change a node's address or intercept its
// traffic does not receive the node's instructions, which contain passphrases.
func TestImpostorReceivesNothing(t *testing.T) {
	b, bravo, impostor := newFixture(t), newFakeSatellite(t), newFakeSatellite(t)
	b.setAddress("bravo", bravo)
	if _, err := b.hello("bravo"); err != nil || bravo.hellos.Load() != 1 {
		t.Fatalf("the node was not claimed: %v", err)
	}
	b.setAddress("bravo", impostor)
	if _, err := b.hello("bravo"); !isRejection(err, model.ConnAuthError, "different identity") {
		t.Errorf("with another satellite at the node's address, got %v", err)
	}
	b.setAddress("bravo", impostor.start(t, true))
	if _, err := b.hello("bravo"); !isRejection(err, model.ConnAuthError, "no TLS") {
		t.Errorf("with a satellite without TLS at the node's address, got %v", err)
	}
	// The impostor now has certificates of another cluster.
	other := newFixture(t)
	other.setAddress("x", impostor.start(t, false))
	if _, err := other.hello("x"); err != nil {
		t.Fatal(err)
	}
	hellosBefore := impostor.hellos.Load()
	b.setAddress("fresh", impostor)
	if _, err := b.hello("fresh"); !isRejection(err, model.ConnOtherController, "another cluster") {
		t.Errorf("with a satellite of another cluster, got %v", err)
	}
	if impostor.hellos.Load() != hellosBefore {
		t.Error("the impostor received a request")
	}
	b.setAddress("bravo", bravo.start(t, false))
	if _, err := b.hello("bravo"); err != nil {
		t.Errorf("the real satellite is rejected after a restart: %v", err)
	}
}

func TestSatelliteCannotBeTwoNodes(t *testing.T) {
	b, m := newFixture(t), newFakeSatellite(t)
	b.setAddress("alpha", m)
	b.setAddress("bravo", m)
	if _, err := b.hello("alpha"); err != nil {
		t.Fatal(err)
	}
	if _, err := b.hello("bravo"); !isRejection(err, model.ConnAuthError, "'alpha'") {
		t.Errorf("with a second node for the same satellite, got %v", err)
	}
}

// TestSatelliteWithoutTLS checks that a satellite of the previous version works, with a warning, and that TLS
// is required once it has been upgraded.
func TestSatelliteWithoutTLS(t *testing.T) {
	b := newFixture(t)
	m := (&fakeSatellite{dir: t.TempDir()}).start(t, true)
	b.setAddress("old", m)
	if w, err := b.hello("old"); err != nil || len(w.Warnings) != 1 {
		t.Fatalf("a satellite without TLS: %v, warnings %q", err, w.Warnings)
	}
	b.setAddress("old", m.start(t, false))
	if w, err := b.hello("old"); err != nil || len(w.Warnings) != 0 {
		t.Fatalf("after the upgrade: %v, warnings %q", err, w.Warnings)
	}
	b.setAddress("old", m.start(t, true))
	if _, err := b.hello("old"); !isRejection(err, model.ConnAuthError, "no TLS") {
		t.Errorf("after a downgrade to plaintext, got %v", err)
	}
}

// TestUserTLS checks the user's TLS layer, which wraps the cluster's TLS and does not authenticate roles.
// Satellites of the previous version use only the user's layer.
func TestUserTLS(t *testing.T) {
	key, err := pki.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	der, err := pki.CandidateCertificate(key, nil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	b := newFixture(t)
	b.UserTLS = &tls.Config{InsecureSkipVerify: true}
	m := &fakeSatellite{
		dir:   t.TempDir(),
		outer: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}},
	}
	for _, previousVersion := range []bool{true, false} {
		b.setAddress("bravo", m.start(t, previousVersion))
		if w, err := b.hello("bravo"); err != nil || len(w.Warnings) != 0 {
			t.Errorf("previous version = %v: %v, warnings %q", previousVersion, err, w.Warnings)
		}
	}
	if n, _ := b.Engine.World().Nodes.Get("bravo"); n.Identity == "" {
		t.Error("the satellite's key was not pinned behind the user's TLS layer")
	}
}

func TestJoinTokenIsRequired(t *testing.T) {
	b, m := newFixture(t), newFakeSatellite(t)
	b.JoinToken = true
	b.setAddress("bravo", m)
	if _, err := b.hello("bravo"); !isRejection(err, model.ConnAuthError, "join token") {
		t.Fatalf("with a satellite without a token, got %v", err)
	}
	token, err := b.NewJoinToken("bravo")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := identity.Join(m.dir, token); err != nil {
		t.Fatal(err)
	}
	if _, err := b.hello("bravo"); err != nil {
		t.Errorf("the satellite with a token is rejected: %v", err)
	}
}
