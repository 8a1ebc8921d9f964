package ipaddr

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// machine has an interface in one network.
type machine struct {
	hostio.Host
	route string
	has   bool
	done  []string
}

func (m *machine) Glob(context.Context, string) ([]string, error) {
	return []string{"/usr/libexec/heartbeat/send_arp"}, nil
}

func (m *machine) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	line := c.String()
	out := ""
	switch {
	case strings.Contains(line, "address show"):
		if m.has {
			out = "2: eth0    inet 10.0.0.9/24 scope global secondary eth0\n"
		}
		return hostio.Result{Stdout: []byte(out)}, nil
	case strings.Contains(line, "route get"):
		return hostio.Result{Stdout: []byte(m.route)}, nil
	case strings.Contains(line, "address"):
		m.has = c.Argv[2] == "add"
	}
	m.done = append(m.done, line)
	return hostio.Result{}, nil
}

var service = &reactor.Agent{Vendor: "heartbeat", Type: "IPaddr2", Params: []reactor.Param{{Name: "ip", Value: "10.0.0.9"}, {Name: "cidr_netmask", Value: "24"}}}

// TestAddressMoves: the address is added once, announced, and taken away.
func TestAddressMoves(t *testing.T) {
	m := &machine{route: "10.0.0.9 dev eth0 src 10.0.0.1 uid 0 \\    cache \n"}
	for _, step := range []struct {
		do func(context.Context, hostio.Host, *reactor.Agent, string) error
		on bool
	}{{Stop, false}, {Start, true}, {Start, true}, {Stop, false}} {
		if err := step.do(t.Context(), m, service, "x"); err != nil {
			t.Fatal(err)
		}
		if on, err := Runs(t.Context(), m, service, "x"); on != step.on || err != nil {
			t.Fatalf("the node has the address: %v, %v; want %v", on, err, step.on)
		}
	}
	const want = "ip address add 10.0.0.9/24 dev eth0; /usr/libexec/heartbeat/send_arp -i 50 -r 3 eth0 10.0.0.9 auto not_used not_used; " +
		"ip address del 10.0.0.9/24 dev eth0"
	if got := strings.Join(m.done, "; "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// TestFarNetwork: an address that lies behind a router cannot be this node's.
func TestFarNetwork(t *testing.T) {
	m := &machine{route: "10.9.0.9 via 10.0.0.254 dev eth0 src 10.0.0.1 uid 0 \n"}
	if err := Start(t.Context(), m, service, "x"); err == nil || m.has {
		t.Errorf("the address was added: %v", err)
	}
}
