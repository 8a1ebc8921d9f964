package spdkrpc

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// target simulates an SPDK target with one volume and at most one subsystem.
type target struct {
	mu      sync.Mutex
	sub     *subsystem
	wasOpen bool
	dropped []string
}

type request struct {
	Method string
	Params struct {
		subsystem
		Host     string
		Listener listener `json:"listen_address"`
	}
}

func (s *target) handle(r request) params {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch p := r.Params; r.Method {
	case "bdev_lvol_get_lvstores":
		return params{"result": []params{{"uuid": "store"}}}
	case "bdev_get_bdevs":
		return params{"result": []bdev{{Name: "b", Aliases: []string{"lvs0/r@id"}, BlockSize: 1024, Blocks: 1024}}}
	case "nvmf_get_subsystems":
		return params{"result": []*subsystem{s.sub}}
	case "nvmf_create_subsystem":
		s.sub = &p.subsystem
	case "nvmf_subsystem_add_ns":
		s.sub.Namespaces = append(s.sub.Namespaces, namespace{NSID: 1, Bdev: "b"})
	case "nvmf_subsystem_add_listener":
		s.sub.Listeners = append(s.sub.Listeners, p.Listener)
	case "nvmf_subsystem_allow_any_host":
		s.sub.AnyHost = p.AnyHost
	case "nvmf_subsystem_add_host":
		if !strings.HasPrefix(p.Host, "nqn.") || slices.Contains(s.sub.Hosts, host{p.Host}) {
			return params{"error": params{"message": "Internal error"}}
		}
		s.sub.Hosts = slices.Insert(s.sub.Hosts, 0, host{p.Host})
	case "nvmf_subsystem_remove_host":
		s.sub.Hosts = slices.DeleteFunc(s.sub.Hosts, func(h host) bool { return h.NQN == p.Host })
		s.dropped = append(s.dropped, p.Host)
	}
	s.wasOpen = s.wasOpen || s.sub.AnyHost
	return params{"result": true}
}

func (s *target) admits(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sub.Listeners) > 0 && (s.sub.AnyHost || slices.Contains(s.sub.Hosts, host{name}))
}

func (s *target) respond(in *json.Decoder, out *json.Encoder) {
	var r request
	if in.Decode(&r) == nil {
		_ = out.Encode(s.handle(r)) // the client reports a missing response
	}
}

// serve makes the target reachable in the way of a kind of pool.
func (s *target) serve(t *testing.T, kind v1.ProviderKind) provider.Pool {
	pool := provider.Pool{Name: "fast", Kind: kind, Backing: "lvs0"}
	if kind == v1.ProviderKindRemoteSpdk {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.respond(json.NewDecoder(r.Body), json.NewEncoder(w))
		}))
		t.Cleanup(srv.Close)
		address, port, _ := net.SplitHostPort(srv.Listener.Addr().String())
		pool.Props = map[string]string{"StorDriver/RemoteSpdk/ApiHost": address, "StorDriver/RemoteSpdk/ApiPort": port}
		return pool
	}
	socket := filepath.Join(t.TempDir(), "s")
	t.Setenv("HOLDFAST_SPDK_SOCKET", socket)
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			s.respond(json.NewDecoder(conn), json.NewEncoder(conn))
			_ = conn.Close()
		}
	}()
	return pool
}

func TestTargetAdmitsOnlyItsInitiators(t *testing.T) {
	const earlier, stranger = "nqn.2014-08.org.example:earlier", "nqn.2014-08.org.example:stranger"
	for _, kind := range []v1.ProviderKind{v1.ProviderKindSpdk, v1.ProviderKindRemoteSpdk} {
		spdk := &target{}
		pool := spdk.serve(t, kind)
		for i, step := range []struct {
			restrict bool
			hosts    []string
			wantErr  bool
		}{
			{restrict: true}, {restrict: true, hosts: []string{earlier}}, {},
			{restrict: true, hosts: []string{earlier, "invalid"}, wantErr: true}, {restrict: true},
		} {
			x := &provider.Export{NVMe: &link.NVMe{Subsystem: "nqn.2018-02.linbit.linstor:r", Transport: "tcp",
				Address: "127.0.0.1", Port: 4420, Identity: "r", Restrict: step.restrict, Hosts: step.hosts}}
			err := converge(t.Context(), pool, provider.Volume{Name: "r", UUID: "id", SizeKiB: 1024, Export: x})
			if (err != nil) != step.wantErr {
				t.Fatalf("%s, step %d: %v", kind, i, err)
			}
			own, _ := x.Host()
			for _, name := range []string{own, earlier, stranger} {
				want := !step.restrict || name == own || slices.Contains(step.hosts, name)
				if spdk.admits(name) != want {
					t.Errorf("%s, step %d: the admission of %s is not %t", kind, i, name, want)
				}
			}
			if i < 2 && spdk.wasOpen {
				t.Errorf("%s: a new subsystem has admitted every host for a moment", kind)
			}
		}
		if !slices.Equal(spdk.dropped, []string{earlier}) {
			t.Errorf("%s: the disconnected hosts are %q", kind, spdk.dropped)
		}
	}
}
