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

// machine has a firewall and a few files.
type machine struct {
	files map[string]string
	rules []string
	// clients are the connections that ss lists, and woken those that were told to look again.
	clients, woken string
	// unwritable is the error of every write.
	unwritable error
}

func newMachine() *machine {
	return &machine{files: map[string]string{"/usr/sbin/iptables": "", "/usr/libexec/heartbeat/tickle_tcp": ""}}
}

func (m *machine) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	switch path.Base(c.Argv[0]) {
	case "ss":
		return hostio.Result{Stdout: []byte(m.clients)}, nil
	case "tickle_tcp":
		m.woken = string(c.Stdin)
		return hostio.Result{}, nil
	}
	verb, text := c.Argv[2], strings.Join(append([]string{c.Argv[0]}, c.Argv[3:]...), " ")
	at := slices.Index(m.rules, text)
	switch {
	case verb == "-I":
		m.rules = append(m.rules, text)
	case at < 0:
		return hostio.Result{ExitCode: 1, Stderr: []byte("iptables: Bad rule (does a matching rule exist in that chain?).")}, nil
	case verb == "-D":
		m.rules = slices.Delete(m.rules, at, at+1)
	}
	return hostio.Result{}, nil
}

func (m *machine) ReadFile(_ context.Context, name string) ([]byte, error) {
	text, ok := m.files[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

func (m *machine) WriteFile(_ context.Context, f hostio.File) error {
	if m.unwritable == nil {
		m.files[f.Path] = string(f.Data)
	}
	return m.unwritable
}

func (m *machine) Remove(_ context.Context, name string) error {
	delete(m.files, name)
	return nil
}

func (m *machine) Glob(_ context.Context, pattern string) (out []string, err error) {
	for name := range m.files {
		if ok, _ := path.Match(pattern, name); ok {
			out = append(out, name)
		}
	}
	return out, nil
}

func agent(action, ip string) *reactor.Agent {
	return &reactor.Agent{Vendor: "heartbeat", Type: "portblock", Instance: action, Params: []reactor.Param{{Name: "action", Value: action},
		{Name: "ip", Value: ip}, {Name: "portno", Value: "3260"}, {Name: "protocol", Value: "tcp"}, {Name: "tickle_dir", Value: "/srv"}}}
}

// TestServiceMoves: the port is closed while the service starts and stops, open while it runs, and
// the node that takes over wakes the clients of the former one.
func TestServiceMoves(t *testing.T) {
	m, shut, open := newMachine(), agent(block, "10.0.0.9"), agent(unblock, "10.0.0.9")
	m.clients = "ESTAB 0 0 10.0.0.9:3260 10.0.0.3:40001\nESTAB 0 0 10.0.0.9:22 10.0.0.3:40002\nTIME-WAIT 0 0 10.0.0.9:3260 10.0.0.3:40003\n"
	step := func(what string, do func(context.Context, hostio.Host, *reactor.Agent, string) error, a *reactor.Agent, closed, running bool) {
		t.Helper()
		for range 2 { // once more changes nothing
			if err := do(t.Context(), m, a, "disk"); err != nil {
				t.Fatalf("%s: %v", what, err)
			}
			if got := len(m.rules) > 0; got != closed || len(m.rules) > 1 {
				t.Errorf("%s: the rules are %v", what, m.rules)
			}
			if on, err := Runs(t.Context(), m, open, "disk"); on != running || err != nil {
				t.Errorf("%s: the service is reached: %v, %v", what, on, err)
			}
		}
	}
	if on, _ := Runs(t.Context(), m, open, "disk"); on {
		t.Error("on a node that never had the service it seems to run")
	}
	step("stopped before it was started", Stop, open, false, false)
	step("closed", Start, shut, true, false)
	step("opened", Start, open, false, true)
	if got := m.files["/srv/10.0.0.9"]; got != "10.0.0.9:3260\t10.0.0.3:40001\n" {
		t.Errorf("noted are %q", got)
	}
	if on, _ := Runs(t.Context(), m, shut, "disk"); !on {
		t.Error("the first step does not count as done while the port is open")
	}
	step("closed again", Stop, open, true, false)
	step("left", Stop, shut, false, false)

	other := newMachine()
	other.files["/srv/10.0.0.9"] = m.files["/srv/10.0.0.9"]
	if err := Start(t.Context(), other, open, "disk"); err != nil || !strings.Contains(other.woken, "10.0.0.3:40001") {
		t.Errorf("the next node wakes %q: %v", other.woken, err)
	}
}

func TestPortIsClosedWhileTheVolumeFails(t *testing.T) {
	m, open := newMachine(), agent(unblock, "10.0.0.9")
	if err := Start(t.Context(), m, open, "disk"); err != nil {
		t.Fatal(err)
	}
	m.clients, m.unwritable = "ESTAB 0 0 10.0.0.9:3260 10.0.0.3:40001\n", fs.ErrInvalid
	if err := Stop(t.Context(), m, open, "disk"); err != nil || len(m.rules) != 1 {
		t.Errorf("the rules are %v: %v", m.rules, err)
	}
}

// TestWhoDoesIt: IPv6 has a firewall of its own; what is not known here is left to the agent.
func TestWhoDoesIt(t *testing.T) {
	m := newMachine()
	if err := Start(t.Context(), m, agent(block, "fd00::9"), "disk"); err != nil || !strings.HasPrefix(m.rules[0], "ip6tables ") {
		t.Errorf("the rules are %v: %v", m.rules, err)
	}
	special := agent(unblock, "10.0.0.9")
	special.Params = append(special.Params, reactor.Param{Name: "direction", Value: "both"})
	for _, a := range []*reactor.Agent{nil, special, {Vendor: "heartbeat", Type: "IPaddr2"}} {
		if does, err := Does(t.Context(), m, a); does || err != nil {
			t.Errorf("the work of %v would be done here: %v", a, err)
		}
	}
	if does, _ := Does(t.Context(), &machine{}, agent(block, "10.0.0.9")); does {
		t.Error("without iptables the agent is to say what is missing")
	}
}
