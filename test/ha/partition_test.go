package ha

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// namespaceSubnet is the /24 prefix of the addresses in the network namespaces. The test process has the last
// address.
const namespaceSubnet = "10.213.77"

// ip runs the ip command.
func ip(t testing.TB, args ...string) {
	t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		t.Fatalf("ip %v: %v\n%s", args, err, out)
	}
}

// useNamespaces gives each controller its own network namespace, connected to a common bridge.
func useNamespaces(t testing.TB, c *cluster) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("creating network namespaces requires root")
	}
	bridge := fmt.Sprintf("hf%d", os.Getpid())
	if out, err := exec.Command("ip", "link", "add", bridge, "type", "bridge").CombinedOutput(); err != nil {
		t.Skipf("cannot create a bridge: %v %s", err, out)
	}
	t.Cleanup(func() { ip(t, "link", "del", bridge) })
	ip(t, "addr", "add", namespaceSubnet+".254/24", "dev", bridge)
	ip(t, "link", "set", bridge, "up")
	for i := range controllerCount {
		ns := fmt.Sprintf("%s-%d", bridge, i)
		ip(t, "netns", "add", ns)
		t.Cleanup(func() { ip(t, "netns", "del", ns) })
		ip(t, "link", "add", ns, "type", "veth", "peer", "name", "eth0", "netns", ns)
		// The kernel destroys a namespace asynchronously, which would leave the name taken for the next test.
		t.Cleanup(func() { ip(t, "link", "del", ns) })
		ip(t, "link", "set", ns, "master", bridge, "up")
		ip(t, "-n", ns, "addr", "add", c.host(i)+"/24", "dev", "eth0")
		ip(t, "-n", ns, "link", "set", "eth0", "up")
		ip(t, "-n", ns, "link", "set", "lo", "up")
		c.namespaces[i] = ns
	}
}

// blockTraffic blocks the traffic between two controllers; clients can still reach both. unblockTraffic
// undoes it.
func (c *cluster) blockTraffic(i, j int)   { c.changeBlackholeRoutes("add", i, j) }
func (c *cluster) unblockTraffic(i, j int) { c.changeBlackholeRoutes("del", i, j) }

func (c *cluster) changeBlackholeRoutes(op string, i, j int) {
	c.t.Helper()
	ip(c.t, "-n", c.namespaces[i], "route", op, "blackhole", c.host(j)+"/32")
	ip(c.t, "-n", c.namespaces[j], "route", op, "blackhole", c.host(i)+"/32")
}

// TestPartitions checks that changes are accepted if and only if a majority of the controllers are connected,
// and that no acknowledged change is lost.
func TestPartitions(t *testing.T) {
	c := newCluster(t, namespaceSubnet)
	useNamespaces(t, c)
	c.startMembers()
	w := c.startWriters()
	for _, p := range []struct {
		name string
		// blockedPairs lists the pairs of controllers that cannot reach each other: 0 is the leader, 1 and 2
		// are the standbys.
		blockedPairs [][2]int
		available    bool
	}{
		{"the leader is isolated", [][2]int{{0, 1}, {0, 2}}, true},
		{"a standby is isolated", [][2]int{{1, 0}, {1, 2}}, true},
		{"the leader cannot reach one standby", [][2]int{{0, 1}}, true},
		{"the standbys cannot reach each other", [][2]int{{1, 2}}, true},
		{"all controllers are isolated", [][2]int{{0, 1}, {0, 2}, {1, 2}}, false},
	} {
		leader := c.awaitLeader()
		offsetToIndex := func(n int) int { return (leader + n) % controllerCount }
		for _, pair := range p.blockedPairs {
			c.blockTraffic(offsetToIndex(pair[0]), offsetToIndex(pair[1]))
		}
		start := time.Now()
		if p.available {
			w.await(p.name, start.Add(time.Second))
		} else {
			time.Sleep(4 * time.Second)
			// Responses to earlier commits may still be in flight for a while.
			if offsetToIndex, ok := w.acknowledged.firstAfter(start.Add(2 * time.Second)); ok {
				t.Errorf("%s: a change was acknowledged %s after the partition", p.name, offsetToIndex.Sub(start))
			}
		}
		for _, pair := range p.blockedPairs {
			c.unblockTraffic(offsetToIndex(pair[0]), offsetToIndex(pair[1]))
		}
		w.await(p.name+", after healing", time.Now())
	}
	w.verify()
}

// writers is a set of clients that create resource definitions through all controllers.
type writers struct {
	c            *cluster
	stop         chan struct{}
	clients      sync.WaitGroup
	acknowledged ackLog
}

func (c *cluster) startWriters() *writers {
	w := &writers{c: c, stop: make(chan struct{})}
	for n := range 2 * controllerCount {
		w.clients.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-w.stop:
					return
				case <-time.After(20 * time.Millisecond):
				}
				name := fmt.Sprintf("r-%d-%d", n, i)
				if c.post(n%controllerCount, "/v1/resource-definitions",
					v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: name}}) {
					w.acknowledged.add(name)
				}
			}
		})
	}
	return w
}

// await waits for a change to be acknowledged after the given time.
func (w *writers) await(phase string, after time.Time) {
	w.c.t.Helper()
	w.c.t.Logf("%s: changes resumed after %s",
		phase, w.c.awaitAck(&w.acknowledged, after, phase).Sub(after).Round(time.Millisecond))
}

// verify stops the clients and checks that every acknowledged change exists.
func (w *writers) verify() {
	w.c.t.Helper()
	close(w.stop)
	w.clients.Wait()
	cl, err := client.New(client.Config{Controllers: []string{w.c.url(w.c.awaitLeader())}})
	if err != nil {
		w.c.t.Fatal(err)
	}
	defer cl.Close()
	list, err := cl.ResourceDefinitions.List(w.c.t.Context())
	if err != nil {
		w.c.t.Fatal(err)
	}
	exists := map[string]bool{}
	for _, d := range list {
		exists[d.Name] = true
	}
	w.acknowledged.check(w.c.t, exists)
}
