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

// machine answers at a port and counts what it is told.
type machine struct {
	link.Peer
	dir  string
	addr netip.AddrPort
	// outer is the user's own TLS, for a connection of type SSL.
	outer *tls.Config
	heard atomic.Int32
}

func (m *machine) Hello(context.Context, wire.Hello) (wire.Welcome, error) {
	m.heard.Add(1)
	return wire.Welcome{Version: wire.Version}, nil
}

// start serves the machine, with TLS or as satellites did before there was any.
func (m *machine) start(t *testing.T, plain bool) *machine {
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
		own, err := identity.Open(identity.Config{Dir: m.dir, ClaimTime: time.Hour, Log: slog.New(slog.DiscardHandler), Now: time.Now})
		if err != nil {
			t.Fatal(err)
		}
		l, handler = tls.NewListener(l, own.TLS()), ctrllink.Guarded(own, m)
	}
	srv := &http.Server{Handler: handler, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0)}
	done := make(chan struct{})
	go func() { defer close(done); _ = srv.Serve(l) }()
	t.Cleanup(func() { srv.Close(); <-done })
	return m
}

func newMachine(t *testing.T) *machine { return (&machine{dir: t.TempDir()}).start(t, false) }

// base is a controller's state with a dialer.
type base struct {
	t *testing.T
	*Dialer
}

func newBase(t *testing.T) base {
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
	b := base{t, &Dialer{Engine: e, Now: time.Now, Log: log}}
	b.do(func(tx *model.Tx) { tx.SetAuthority(&model.Authority{Certificate: certificate, Key: key}) })
	return b
}

func (b base) do(f func(tx *model.Tx)) {
	b.t.Helper()
	if _, err := b.Engine.Do(b.t.Context(), "test", func(tx *model.Tx) error { f(tx); return nil }); err != nil {
		b.t.Fatal(err)
	}
}

// at says where a node's satellite is.
func (b base) at(name string, m *machine) {
	b.t.Helper()
	b.do(func(tx *model.Tx) {
		next := model.Node{Name: name, UUID: name, Type: model.NodeSatellite, Active: "default"}
		if old, ok := tx.Nodes.Get(name); ok {
			next = *old
		}
		next.Interfaces = []model.NetInterface{{Name: "default", Address: m.addr.Addr().String(), Port: int(m.addr.Port()), Encryption: "PLAIN"}}
		if m.outer != nil {
			next.Interfaces[0].Encryption = "SSL"
		}
		tx.PutNode(&next)
	})
}

func (b base) greet(name string) (wire.Welcome, error) {
	b.t.Helper()
	n, _ := b.Engine.World().Nodes.Get(name)
	p, err := b.Dial(n)
	if err != nil {
		b.t.Fatal(err)
	}
	defer p.Close()
	return p.Hello(b.t.Context(), wire.Hello{Fence: wire.Fence{Epoch: b.Engine.Epoch()}})
}

func refused(err error, state model.ConnState, says string) bool {
	var r *link.Refused
	return errors.As(err, &r) && r.State == string(state) && strings.Contains(r.Error(), says)
}

// TestAnotherMachineGetsNothing: whoever can change a node's address, or its traffic, must not
// be told the node's instructions, which have passphrases.
func TestAnotherMachineGetsNothing(t *testing.T) {
	b, bravo, impostor := newBase(t), newMachine(t), newMachine(t)
	b.at("bravo", bravo)
	if _, err := b.greet("bravo"); err != nil || bravo.heard.Load() != 1 {
		t.Fatalf("the node was not claimed: %v", err)
	}
	b.at("bravo", impostor)
	if _, err := b.greet("bravo"); !refused(err, model.ConnAuthError, "another machine") {
		t.Errorf("another machine at the node's address got %v", err)
	}
	b.at("bravo", impostor.start(t, true))
	if _, err := b.greet("bravo"); !refused(err, model.ConnAuthError, "no TLS") {
		t.Errorf("a machine without TLS at the node's address got %v", err)
	}
	// One that has certificates of a cluster of its own.
	other := newBase(t)
	other.at("x", impostor.start(t, false))
	if _, err := other.greet("x"); err != nil {
		t.Fatal(err)
	}
	heard := impostor.heard.Load()
	b.at("fresh", impostor)
	if _, err := b.greet("fresh"); !refused(err, model.ConnOtherController, "another cluster") {
		t.Errorf("a machine of another cluster got %v", err)
	}
	if impostor.heard.Load() != heard {
		t.Error("the impostor was told something")
	}
	b.at("bravo", bravo.start(t, false))
	if _, err := b.greet("bravo"); err != nil {
		t.Errorf("the node itself is refused after a restart: %v", err)
	}
}

func TestOneMachineIsOneNode(t *testing.T) {
	b, m := newBase(t), newMachine(t)
	b.at("alpha", m)
	b.at("bravo", m)
	if _, err := b.greet("alpha"); err != nil {
		t.Fatal(err)
	}
	if _, err := b.greet("bravo"); !refused(err, model.ConnAuthError, "'alpha'") {
		t.Errorf("the second node of one machine got %v", err)
	}
}

// TestASatelliteWithoutTLS is one of the version before: it works, with a warning, and has
// TLS for good once it is upgraded.
func TestASatelliteWithoutTLS(t *testing.T) {
	b := newBase(t)
	m := (&machine{dir: t.TempDir()}).start(t, true)
	b.at("old", m)
	if w, err := b.greet("old"); err != nil || len(w.Warnings) != 1 {
		t.Fatalf("a satellite without TLS: %v, warnings %q", err, w.Warnings)
	}
	b.at("old", m.start(t, false))
	if w, err := b.greet("old"); err != nil || len(w.Warnings) != 0 {
		t.Fatalf("after the upgrade: %v, warnings %q", err, w.Warnings)
	}
	b.at("old", m.start(t, true))
	if _, err := b.greet("old"); !refused(err, model.ConnAuthError, "no TLS") {
		t.Errorf("back without TLS it got %v", err)
	}
}

// TestTheUsersOwnTLS goes around the cluster's: it says nothing about roles. Satellites of the
// version before have it alone.
func TestTheUsersOwnTLS(t *testing.T) {
	key, err := pki.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	der, err := pki.Candidate(key, nil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	b := newBase(t)
	b.UserTLS = &tls.Config{InsecureSkipVerify: true}
	m := &machine{dir: t.TempDir(), outer: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}}
	for _, before := range []bool{true, false} {
		b.at("bravo", m.start(t, before))
		if w, err := b.greet("bravo"); err != nil || len(w.Warnings) != 0 {
			t.Errorf("of the version before %v: %v, warnings %q", before, err, w.Warnings)
		}
	}
	if n, _ := b.Engine.World().Nodes.Get("bravo"); n.Identity == "" {
		t.Error("behind the user's TLS the machine is not known by its key")
	}
}

func TestJoinTokensAreAskedFor(t *testing.T) {
	b, m := newBase(t), newMachine(t)
	b.JoinToken = true
	b.at("bravo", m)
	if _, err := b.greet("bravo"); !refused(err, model.ConnAuthError, "join token") {
		t.Fatalf("a machine without a token got %v", err)
	}
	token, err := b.Invite("bravo")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := identity.Join(m.dir, token); err != nil {
		t.Fatal(err)
	}
	if _, err := b.greet("bravo"); err != nil {
		t.Errorf("the invited machine is refused: %v", err)
	}
}
