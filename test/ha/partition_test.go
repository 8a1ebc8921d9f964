package ha

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// network is that of the namespaces; the test itself has the last address.
const network = "10.213.77"

// ip configures the kernel's network.
func ip(t testing.TB, args ...string) {
	t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		t.Fatalf("ip %v: %v\n%s", args, err, out)
	}
}

// apart runs each controller in a network namespace of its own, on one bridge.
func apart(t testing.TB, c *cluster) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can make network namespaces")
	}
	bridge := fmt.Sprintf("hf%d", os.Getpid())
	if out, err := exec.Command("ip", "link", "add", bridge, "type", "bridge").CombinedOutput(); err != nil {
		t.Skipf("there are no bridges here: %v %s", err, out)
	}
	t.Cleanup(func() { ip(t, "link", "del", bridge) })
	ip(t, "addr", "add", network+".254/24", "dev", bridge)
	ip(t, "link", "set", bridge, "up")
	for i := range controllers {
		space := fmt.Sprintf("%s-%d", bridge, i)
		ip(t, "netns", "add", space)
		t.Cleanup(func() { ip(t, "netns", "del", space) })
		ip(t, "link", "add", space, "type", "veth", "peer", "name", "eth0", "netns", space)
		// The kernel destroys a namespace asynchronously, which would leave the name taken for the next test.
		t.Cleanup(func() { ip(t, "link", "del", space) })
		ip(t, "link", "set", space, "master", bridge, "up")
		ip(t, "-n", space, "addr", "add", c.host(i)+"/24", "dev", "eth0")
		ip(t, "-n", space, "link", "set", "eth0", "up")
		ip(t, "-n", space, "link", "set", "lo", "up")
		c.spaces[i] = space
	}
}

// cut keeps two controllers from each other; clients reach both. heal takes that back.
func (c *cluster) cut(i, j int)  { c.route("add", i, j) }
func (c *cluster) heal(i, j int) { c.route("del", i, j) }

func (c *cluster) route(what string, i, j int) {
	c.t.Helper()
	ip(c.t, "-n", c.spaces[i], "route", what, "blackhole", c.host(j)+"/32")
	ip(c.t, "-n", c.spaces[j], "route", what, "blackhole", c.host(i)+"/32")
}

// TestPartitions: whichever controllers are cut off from each other, changes go on where more than
// half of them are together, and nowhere else. What was acknowledged stays.
func TestPartitions(t *testing.T) {
	c := newCluster(t, network)
	apart(t, c)
	c.members()
	w := c.writers()
	for _, p := range []struct {
		name string
		// cuts are pairs; 0 stands for the leader, 1 and 2 for the others.
		cuts   [][2]int
		goesOn bool
	}{
		{"the leader is alone", [][2]int{{0, 1}, {0, 2}}, true},
		{"another one is alone", [][2]int{{1, 0}, {1, 2}}, true},
		{"the leader and another one do not reach each other", [][2]int{{0, 1}}, true},
		{"the two others do not reach each other", [][2]int{{1, 2}}, true},
		{"all are alone", [][2]int{{0, 1}, {0, 2}, {1, 2}}, false},
	} {
		first := c.leader()
		at := func(n int) int { return (first + n) % controllers }
		for _, pair := range p.cuts {
			c.cut(at(pair[0]), at(pair[1]))
		}
		began := time.Now()
		if p.goesOn {
			w.await(p.name, began.Add(time.Second))
		} else {
			time.Sleep(4 * time.Second)
			// Answers to what was stored before may be on their way for a while.
			if at, ok := w.acknowledged.first(began.Add(2 * time.Second)); ok {
				t.Errorf("%s: a change was acknowledged %s after the cut", p.name, at.Sub(began))
			}
		}
		for _, pair := range p.cuts {
			c.heal(at(pair[0]), at(pair[1]))
		}
		w.await(p.name+", and together again", time.Now())
	}
	w.verify()
}

// writers are clients that make definitions at all controllers.
type writers struct {
	c            *cluster
	stop         chan struct{}
	clients      sync.WaitGroup
	acknowledged acknowledgements
}

func (c *cluster) writers() *writers {
	w := &writers{c: c, stop: make(chan struct{})}
	for n := range 2 * controllers {
		w.clients.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-w.stop:
					return
				case <-time.After(20 * time.Millisecond):
				}
				name := fmt.Sprintf("r-%d-%d", n, i)
				if c.call(n%controllers, "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: name}}) {
					w.acknowledged.note(name)
				}
			}
		})
	}
	return w
}

// await waits for a change that is acknowledged after a moment.
func (w *writers) await(when string, after time.Time) {
	w.c.t.Helper()
	w.c.t.Logf("%s: changes go on after %s", when, w.c.next(&w.acknowledged, after, when).Sub(after).Round(time.Millisecond))
}

// verify ends the clients and looks for all that was acknowledged.
func (w *writers) verify() {
	w.c.t.Helper()
	close(w.stop)
	w.clients.Wait()
	cl, err := client.New(client.Config{Controllers: []string{w.c.url(w.c.leader())}})
	if err != nil {
		w.c.t.Fatal(err)
	}
	defer cl.Close()
	list, err := cl.ResourceDefinitions.List(w.c.t.Context())
	if err != nil {
		w.c.t.Fatal(err)
	}
	have := map[string]bool{}
	for _, d := range list {
		have[d.Name] = true
	}
	w.acknowledged.check(w.c.t, have)
}
