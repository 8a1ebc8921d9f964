package ipaddr

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// fakeHost is a host with one network interface.
type fakeHost struct {
	hostio.Host
	route      string
	hasAddress bool
	commands   []string
	// hangs is how many more runs of send_arp hang. pidFile is the file that the last of them has left behind.
	hangs   int
	pidFile string
	// waited is the time that the hanging runs have taken.
	waited time.Duration
}

func (m *fakeHost) Remove(_ context.Context, path string) error {
	if path == m.pidFile {
		m.pidFile = ""
	}
	return nil
}

func (m *fakeHost) Glob(context.Context, string) ([]string, error) {
	return []string{"/usr/libexec/heartbeat/send_arp"}, nil
}

func (m *fakeHost) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	line := c.String()
	out := ""
	switch {
	case strings.Contains(line, "address show"):
		if m.hasAddress {
			out = "2: eth0    inet 10.0.0.9/24 scope global secondary eth0\n"
		}
		return hostio.Result{Stdout: []byte(out)}, nil
	case strings.Contains(line, "route get"):
		return hostio.Result{Stdout: []byte(m.route)}, nil
	case strings.Contains(line, "send_arp") && m.pidFile != "":
		return hostio.Result{}, errors.New("send_arp has killed the process named in " + m.pidFile)
	case strings.Contains(line, "send_arp") && m.hangs > 0:
		m.hangs--
		m.waited += cmp.Or(c.Timeout, 45*time.Second)
		m.pidFile = c.Argv[slices.Index(c.Argv, "-p")+1]
		return hostio.Result{}, fmt.Errorf("no progress: %w", context.DeadlineExceeded)
	case strings.Contains(line, "address"):
		m.hasAddress = c.Argv[2] == "add"
	}
	m.commands = append(m.commands, line)
	return hostio.Result{}, nil
}

var service = &reactor.Agent{
	Vendor: "heartbeat",
	Type:   "IPaddr2",
	Params: []reactor.Param{{Name: "ip", Value: "10.0.0.9"}, {Name: "cidr_netmask", Value: "24"}},
}

// TestStartAndStop checks that the address is added once, announced and removed.
func TestStartAndStop(t *testing.T) {
	m := &fakeHost{route: "10.0.0.9 dev eth0 src 10.0.0.1 uid 0 \\    cache \n"}
	for _, step := range []struct {
		do func(context.Context, hostio.Host, *reactor.Agent, string) error
		on bool
	}{{Stop, false}, {Start, true}, {Start, true}, {Stop, false}} {
		if err := step.do(t.Context(), m, service, "x"); err != nil {
			t.Fatal(err)
		}
		if on, err := IsRunning(t.Context(), m, service, "x"); on != step.on || err != nil {
			t.Fatalf("the node has the address: %v, %v; want %v", on, err, step.on)
		}
	}
	const want = "ip address add 10.0.0.9/24 dev eth0; /usr/libexec/heartbeat/send_arp -i 50 -r 3 " +
		"-p /run/holdfast-send_arp-10.0.0.9.pid eth0 10.0.0.9 auto not_used not_used; " +
		"ip address del 10.0.0.9/24 dev eth0"
	if got := strings.Join(m.commands, "; "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// TestRoutedAddressIsRejected checks that an address behind a router is not added.
func TestRoutedAddressIsRejected(t *testing.T) {
	m := &fakeHost{route: "10.9.0.9 via 10.0.0.254 dev eth0 src 10.0.0.1 uid 0 \n"}
	if err := Start(t.Context(), m, service, "x"); err == nil || m.hasAddress {
		t.Errorf("the address was added: %v", err)
	}
}

// TestHangingAnnouncementIsRepeated checks that a run of send_arp that misses its timer neither fails the start nor
// delays it for long, and that a tool that never finishes is reported.
func TestHangingAnnouncementIsRepeated(t *testing.T) {
	m := &fakeHost{route: "10.0.0.9 dev eth0 src 10.0.0.1 uid 0 \n", hangs: 2}
	err := Start(t.Context(), m, service, "x")
	if err != nil || m.waited > 5*time.Second || !strings.Contains(m.commands[len(m.commands)-1], "send_arp") {
		t.Errorf("after %s: %v; completed commands: %q", m.waited, err, m.commands)
	}
	m = &fakeHost{route: m.route, hangs: 100}
	if err := Start(t.Context(), m, service, "x"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
