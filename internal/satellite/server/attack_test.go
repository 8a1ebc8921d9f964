package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"log/slog"
	"math"
	"net/http"
	"testing"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// testSatellite is a running satellite that an attacker can reach over the network.
type testSatellite struct {
	t       *testing.T
	addr    string
	machine *simhost.Machine
}

func startSatellite(t *testing.T) testSatellite {
	t.Helper()
	m := simhost.NewMachine("n1")
	m.MakeDir("/pool")
	m.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 30, Reflink: true})
	ready := make(chan string, 1)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- Run(ctx, Config{
			Listen:    "127.0.0.1:0",
			Host:      m.Process(),
			Node:      "n1",
			StateDir:  t.TempDir(),
			ClaimTime: time.Hour,
			Workers:   1,
			Log:       slog.New(slog.DiscardHandler),
			OnReady:   func(addr string) { ready <- addr },
		})
	}()
	t.Cleanup(func() { cancel(); <-done })
	select {
	case addr := <-ready:
		return testSatellite{t, addr, m}
	case err := <-done:
		t.Fatal(err)
	}
	return testSatellite{}
}

// send posts a message with a client certificate and returns the HTTP status, or 0 if the connection was
// rejected.
func (g testSatellite) send(scheme string, cert *tls.Certificate, path string, in any) (int, []*x509.Certificate) {
	g.t.Helper()
	body, err := json.Marshal(in)
	if err != nil {
		g.t.Fatal(err)
	}
	cfg := &tls.Config{InsecureSkipVerify: true}
	if cert != nil {
		cfg.Certificates = []tls.Certificate{*cert}
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}
	resp, err := client.Post(scheme+"://"+g.addr+path, "application/json", bytes.NewReader(body))
	if err != nil {
		return 0, nil
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body)
	if resp.TLS == nil {
		return resp.StatusCode, nil
	}
	return resp.StatusCode, resp.TLS.PeerCertificates
}

func newCluster(t *testing.T) (pki.Authority, *tls.Certificate) {
	t.Helper()
	a, err := pki.NewAuthority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	c, err := a.IssueController(time.Now(), 1)
	if err != nil {
		t.Fatal(err)
	}
	return a, c
}

func (g testSatellite) claim(a pki.Authority, cert *tls.Certificate) int {
	g.t.Helper()
	// Any request reveals the satellite's certificate.
	_, chain := g.send("https", cert, wire.PathPing, wire.Fence{})
	if len(chain) == 0 {
		g.t.Fatal("the satellite presented no certificate")
	}
	der, err := a.IssueSatellite(time.Now(), chain[0])
	if err != nil {
		g.t.Fatal(err)
	}
	status, _ := g.send("https", cert, wire.PathClaim, wire.Claim{Certificate: der})
	return status
}

func newHello(cluster string, epoch uint64) wire.Hello {
	return wire.Hello{
		Fence:      wire.Fence{Cluster: cluster, Controller: "c", Epoch: epoch},
		Version:    wire.Version,
		MinVersion: wire.MinVersion,
		Node:       "n1",
	}
}

// TestUnauthorizedClientsAreRejected simulates a network attacker that connects to the satellite and tries to
// create volumes or remove its existing ones.
func TestUnauthorizedClientsAreRejected(t *testing.T) {
	g := startSatellite(t)
	home, controller := newCluster(t)
	other, foreign := newCluster(t)
	if status := g.claim(home, controller); status != http.StatusOK {
		t.Fatalf("the first controller's claim returned status %d", status)
	}
	// A compromised node has a certificate from the same cluster.
	key, err := pki.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	der, err := home.IssueSatellite(time.Now(), &x509.Certificate{PublicKey: key.Public()})
	if err != nil {
		t.Fatal(err)
	}
	node := &tls.Certificate{Certificate: [][]byte{der, controller.Certificate[1]}, PrivateKey: key}
	set := wire.Set{
		Fence:  wire.Fence{Cluster: "x", Controller: "c", Epoch: 1},
		Full:   true,
		Number: 1,
		Pools:  []wire.Pool{{Name: "pool", Kind: v1.ProviderKindFile, Backing: "/pool"}},
		Resources: []wire.Resource{{
			Name:        "evil",
			UUID:        "u",
			Fingerprint: "f",
			Stack:       []v1.LayerType{v1.LayerTypeStorage},
			Volumes:     []wire.Volume{{UUID: "v", Pool: "pool", SizeKiB: 4096, Create: true}},
		}},
	}
	messages := map[string]any{
		wire.PathHello:    newHello("x", math.MaxUint64),
		wire.PathApply:    set,
		wire.PathPhysical: wire.PhysicalRequest{},
		wire.PathPlan:     wire.PlanRequest{Set: set},
		wire.PathLeave:    wire.LeaveRequest{},
		wire.PathWatch:    wire.Fence{},
	}
	for name, cert := range map[string]*tls.Certificate{
		"no certificate":               nil,
		"another cluster's controller": foreign,
		"another satellite":            node,
	} {
		for path, m := range messages {
			if status, _ := g.send("https", cert, path, m); status == http.StatusOK {
				t.Errorf("%s succeeded for an unauthorized client (%s)", path, name)
			}
		}
	}
	for path, m := range messages {
		if status, _ := g.send("http", nil, path, m); status == http.StatusOK {
			t.Errorf("%s succeeded without TLS", path)
		}
	}
	if status := g.claim(other, foreign); status == http.StatusOK {
		t.Error("another cluster claimed the satellite")
	}
	if status, _ := g.send("https", controller, wire.PathHello, newHello("c", 1)); status != http.StatusOK {
		t.Errorf("after the attack, the cluster's own controller got status %d", status)
	}
}

// TestEpochIsLimitedByCertificate checks that a handshake with a made-up epoch cannot lock out the cluster's
// controllers permanently.
func TestEpochIsLimitedByCertificate(t *testing.T) {
	g := startSatellite(t)
	a, first := newCluster(t)
	if status := g.claim(a, first); status != http.StatusOK {
		t.Fatalf("the claim returned status %d", status)
	}
	if status, _ := g.send("https", first, wire.PathHello, newHello("c", math.MaxUint64)); status == http.StatusOK {
		t.Error("a controller with a certificate for epoch 1 was accepted with the maximum epoch")
	}
	for epoch := uint64(1); epoch < 3; epoch++ {
		cert, err := a.IssueController(time.Now(), epoch)
		if err != nil {
			t.Fatal(err)
		}
		if status, _ := g.send("https", cert, wire.PathHello, newHello("c", epoch)); status != http.StatusOK {
			t.Errorf("the controller of epoch %d got status %d", epoch, status)
		}
	}
	if status, _ := g.send("https", first, wire.PathHello, newHello("c", 1)); status == http.StatusOK {
		t.Error("the deposed controller was admitted")
	}
}

// TestUnclaimedSatelliteAcceptsOnlyClaims checks that no other request is accepted before the satellite has
// been claimed.
func TestUnclaimedSatelliteAcceptsOnlyClaims(t *testing.T) {
	g := startSatellite(t)
	_, foreign := newCluster(t)
	for _, path := range []string{wire.PathHello, wire.PathPhysical, wire.PathApply, wire.PathWatch} {
		if status, _ := g.send("https", foreign, path, newHello("x", 1)); status == http.StatusOK {
			t.Errorf("%s succeeded before any cluster had claimed the satellite", path)
		}
	}
}
