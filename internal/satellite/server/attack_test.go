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
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// target is a running satellite that an attacker on the network reaches.
type target struct {
	t       *testing.T
	addr    string
	machine *simhost.Machine
}

func attacked(t *testing.T) target {
	t.Helper()
	m := simhost.NewMachine("n1")
	m.MakeDir("/pool")
	m.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 30, Reflink: true})
	ready := make(chan string, 1)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- Run(ctx, Config{Listen: "127.0.0.1:0", Host: m.Process(), Node: "n1", StateDir: t.TempDir(), ClaimTime: time.Hour,
			Workers: 1, Log: slog.New(slog.DiscardHandler), Ready: func(addr string) { ready <- addr }})
	}()
	t.Cleanup(func() { cancel(); <-done })
	select {
	case addr := <-ready:
		return target{t, addr, m}
	case err := <-done:
		t.Fatal(err)
	}
	return target{}
}

// send posts a message with the certificates of a caller and gives the HTTP status; 0 stands
// for a connection that was refused.
func (g target) send(scheme string, own *tls.Certificate, path string, in any) (int, []*x509.Certificate) {
	g.t.Helper()
	body, err := json.Marshal(in)
	if err != nil {
		g.t.Fatal(err)
	}
	cfg := &tls.Config{InsecureSkipVerify: true}
	if own != nil {
		cfg.Certificates = []tls.Certificate{*own}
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
	c, err := a.Controller(time.Now(), 1)
	if err != nil {
		t.Fatal(err)
	}
	return a, c
}

func (g target) claim(a pki.Authority, own *tls.Certificate) int {
	g.t.Helper()
	// Any message shows the satellite's certificate.
	_, shown := g.send("https", own, wire.PathPing, wire.Fence{})
	if len(shown) == 0 {
		g.t.Fatal("the satellite shows no certificate")
	}
	der, err := a.Satellite(time.Now(), shown[0])
	if err != nil {
		g.t.Fatal(err)
	}
	status, _ := g.send("https", own, wire.PathClaim, wire.Claim{Certificate: der})
	return status
}

func greeting(cluster string, epoch uint64) wire.Hello {
	return wire.Hello{Fence: wire.Fence{Cluster: cluster, Controller: "c", Epoch: epoch}, Version: wire.Version, MinVersion: wire.MinVersion, Node: "n1"}
}

// TestAStrangerCommandsNothing is the attack from the network: greet the satellite, and have
// it make volumes or forget those that it has.
func TestAStrangerCommandsNothing(t *testing.T) {
	g := attacked(t)
	mine, controller := newCluster(t)
	other, stranger := newCluster(t)
	if status := g.claim(mine, controller); status != http.StatusOK {
		t.Fatalf("the first controller's claim got %d", status)
	}
	// A node that was broken into has a certificate of the same cluster.
	key, err := pki.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	der, err := mine.Satellite(time.Now(), &x509.Certificate{PublicKey: key.Public()})
	if err != nil {
		t.Fatal(err)
	}
	node := &tls.Certificate{Certificate: [][]byte{der, controller.Certificate[1]}, PrivateKey: key}
	set := wire.Set{Fence: wire.Fence{Cluster: "x", Controller: "c", Epoch: 1}, Full: true, Number: 1,
		Pools: []wire.Pool{{Name: "pool", Kind: v1.ProviderKindFile, Backing: "/pool"}},
		Resources: []wire.Resource{{Name: "evil", UUID: "u", Fingerprint: "f", Stack: []v1.LayerType{v1.LayerTypeStorage},
			Volumes: []wire.Volume{{UUID: "v", Pool: "pool", SizeKiB: 4096, Create: true}}}}}
	messages := map[string]any{wire.PathHello: greeting("x", math.MaxUint64), wire.PathApply: set, wire.PathPhysical: wire.PhysicalRequest{},
		wire.PathPlan: wire.PlanRequest{Set: set}, wire.PathLeave: wire.LeaveRequest{}, wire.PathWatch: wire.Fence{}}
	for who, own := range map[string]*tls.Certificate{"nobody": nil, "another cluster's controller": stranger, "another satellite": node} {
		for path, m := range messages {
			if status, _ := g.send("https", own, path, m); status == http.StatusOK {
				t.Errorf("%s with the certificate of %s was answered", path, who)
			}
		}
	}
	for path, m := range messages {
		if status, _ := g.send("http", nil, path, m); status == http.StatusOK {
			t.Errorf("%s without TLS was answered", path)
		}
	}
	if status := g.claim(other, stranger); status == http.StatusOK {
		t.Error("another cluster has claimed the satellite")
	}
	if status, _ := g.send("https", controller, wire.PathHello, greeting("c", 1)); status != http.StatusOK {
		t.Errorf("after the attack the cluster's own controller gets %d", status)
	}
}

// TestAnEpochNeedsALease: a greeting with a number out of the air must not lock the cluster's
// controllers out for good.
func TestAnEpochNeedsALease(t *testing.T) {
	g := attacked(t)
	a, first := newCluster(t)
	if status := g.claim(a, first); status != http.StatusOK {
		t.Fatalf("the claim got %d", status)
	}
	if status, _ := g.send("https", first, wire.PathHello, greeting("c", math.MaxUint64)); status == http.StatusOK {
		t.Error("a controller of the first epoch has greeted with the last one")
	}
	for epoch := uint64(1); epoch < 3; epoch++ {
		own, err := a.Controller(time.Now(), epoch)
		if err != nil {
			t.Fatal(err)
		}
		if status, _ := g.send("https", own, wire.PathHello, greeting("c", epoch)); status != http.StatusOK {
			t.Errorf("the controller of epoch %d gets %d", epoch, status)
		}
	}
	if status, _ := g.send("https", first, wire.PathHello, greeting("c", 1)); status == http.StatusOK {
		t.Error("the deposed controller was let in")
	}
}

// TestAnUnclaimedSatelliteAnswersAClaimOnly: the first minutes are no time for orders either.
func TestAnUnclaimedSatelliteAnswersAClaimOnly(t *testing.T) {
	g := attacked(t)
	_, stranger := newCluster(t)
	for _, path := range []string{wire.PathHello, wire.PathPhysical, wire.PathApply, wire.PathWatch} {
		if status, _ := g.send("https", stranger, path, greeting("x", 1)); status == http.StatusOK {
			t.Errorf("%s was answered before any cluster had claimed the satellite", path)
		}
	}
}
