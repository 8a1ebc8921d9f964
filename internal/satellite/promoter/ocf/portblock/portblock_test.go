package portblock

import (
	"context"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// fakeHost is a host with a firewall and a few files.
type fakeHost struct {
	files map[string]string
	rules []string
	// clients is the output of ss, and tickled is the input that tickle_tcp received.
	clients, tickled string
	// writeErr is returned by every write.
	writeErr error
}

func newFakeHost() *fakeHost {
	return &fakeHost{files: map[string]string{"/usr/sbin/iptables": "", "/usr/libexec/heartbeat/tickle_tcp": ""}}
}

func (m *fakeHost) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	switch path.Base(c.Argv[0]) {
	case "ss":
		return hostio.Result{Stdout: []byte(m.clients)}, nil
	case "tickle_tcp":
		m.tickled = string(c.Stdin)
		return hostio.Result{}, nil
	}
	verb, text := c.Argv[2], strings.Join(append([]string{c.Argv[0]}, c.Argv[3:]...), " ")
	i := slices.Index(m.rules, text)
	switch {
	case verb == "-I":
		m.rules = append(m.rules, text)
	case i < 0:
		return hostio.Result{
			ExitCode: 1,
			Stderr:   []byte("iptables: Bad rule (does a matching rule exist in that chain?)."),
		}, nil
	case verb == "-D":
		m.rules = slices.Delete(m.rules, i, i+1)
	}
	return hostio.Result{}, nil
}

func (m *fakeHost) ReadFile(_ context.Context, name string) ([]byte, error) {
	text, ok := m.files[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

func (m *fakeHost) WriteFile(_ context.Context, f hostio.File) error {
	if m.writeErr == nil {
		m.files[f.Path] = string(f.Data)
	}
	return m.writeErr
}

func (m *fakeHost) Remove(_ context.Context, name string) error {
	delete(m.files, name)
	return nil
}

func (m *fakeHost) Glob(_ context.Context, pattern string) (out []string, err error) {
	for name := range m.files {
		if ok, _ := path.Match(pattern, name); ok {
			out = append(out, name)
		}
	}
	return out, nil
}

func agent(action, ip string) *reactor.Agent {
	return &reactor.Agent{
		Vendor:   "heartbeat",
		Type:     "portblock",
		Instance: action,
		Params: []reactor.Param{{Name: "action", Value: action},
			{
				Name:  "ip",
				Value: ip,
			}, {Name: "portno", Value: "3260"}, {Name: "protocol", Value: "tcp"}, {Name: "tickle_dir", Value: "/srv"}},
	}
}

// TestFailover checks that the port is blocked while the service starts and stops and open while it runs, and
// that the next node tickles the clients of the previous node.
func TestFailover(t *testing.T) {
	m, blocker, unblocker := newFakeHost(), agent(block, "10.0.0.9"), agent(unblock, "10.0.0.9")
	m.clients = "ESTAB 0 0 10.0.0.9:3260 10.0.0.3:40001\nESTAB 0 0 10.0.0.9:22 10.0.0.3:40002\n" +
		"TIME-WAIT 0 0 10.0.0.9:3260 10.0.0.3:40003\n"
	step := func(name string, do func(context.Context, hostio.Host, *reactor.Agent, string) error, a *reactor.Agent,
		blocked, running bool) {
		t.Helper()
		for range 2 { // every step is idempotent
			if err := do(t.Context(), m, a, "disk"); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if got := len(m.rules) > 0; got != blocked || len(m.rules) > 1 {
				t.Errorf("%s: the rules are %v", name, m.rules)
			}
			if on, err := IsRunning(t.Context(), m, unblocker, "disk"); on != running || err != nil {
				t.Errorf("%s: running = %v, %v", name, on, err)
			}
		}
	}
	if on, _ := IsRunning(t.Context(), m, unblocker, "disk"); on {
		t.Error("the service appears to run on a node that never started it")
	}
	step("stop before start", Stop, unblocker, false, false)
	step("block", Start, blocker, true, false)
	step("unblock", Start, unblocker, false, true)
	if got := m.files["/srv/10.0.0.9"]; got != "10.0.0.9:3260\t10.0.0.3:40001\n" {
		t.Errorf("recorded connections: %q", got)
	}
	if on, _ := IsRunning(t.Context(), m, blocker, "disk"); !on {
		t.Error("the block agent is not reported as running while the port is open")
	}
	step("block again", Stop, unblocker, true, false)
	step("final stop", Stop, blocker, false, false)

	other := newFakeHost()
	other.files["/srv/10.0.0.9"] = m.files["/srv/10.0.0.9"]
	if err := Start(t.Context(), other, unblocker, "disk"); err != nil ||
		!strings.Contains(other.tickled, "10.0.0.3:40001") {
		t.Errorf("the next node tickled %q: %v", other.tickled, err)
	}
}

func TestPortIsBlockedIfVolumeFails(t *testing.T) {
	m, unblocker := newFakeHost(), agent(unblock, "10.0.0.9")
	if err := Start(t.Context(), m, unblocker, "disk"); err != nil {
		t.Fatal(err)
	}
	m.clients, m.writeErr = "ESTAB 0 0 10.0.0.9:3260 10.0.0.3:40001\n", fs.ErrInvalid
	if err := Stop(t.Context(), m, unblocker, "disk"); err != nil || len(m.rules) != 1 {
		t.Errorf("the rules are %v: %v", m.rules, err)
	}
}

// TestIPv6AndUnsupportedConfigurations checks that IPv6 uses ip6tables and that unsupported configurations
// are left to the external agent.
func TestIPv6AndUnsupportedConfigurations(t *testing.T) {
	m := newFakeHost()
	if err := Start(t.Context(), m, agent(block, "fd00::9"), "disk"); err != nil ||
		!strings.HasPrefix(m.rules[0], "ip6tables ") {
		t.Errorf("the rules are %v: %v", m.rules, err)
	}
	unsupported := agent(unblock, "10.0.0.9")
	unsupported.Params = append(unsupported.Params, reactor.Param{Name: "direction", Value: "both"})
	for _, a := range []*reactor.Agent{nil, unsupported, {Vendor: "heartbeat", Type: "IPaddr2"}} {
		if handled, err := Handles(t.Context(), m, a); handled || err != nil {
			t.Errorf("%v is handled by the built-in agent: %v", a, err)
		}
	}
	if handled, _ := Handles(t.Context(), &fakeHost{}, agent(block, "10.0.0.9")); handled {
		t.Error("handled without iptables; the external agent should report what is missing")
	}
}
