package cluster

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ctl"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// tended is a cluster of three nodes whose satellites run the services of resource data.
type tended struct {
	*Cluster
	t        *testing.T
	services map[string]*simhost.Services
	stops    map[string]func()
}

const webFile = `[[promoter]]
[promoter.resources.data]
start = ["ocf:heartbeat:Filesystem fs device=` + drbdDevice + ` directory=/srv", "web.service", "ocf:heartbeat:IPaddr2 ip ip=10.0.0.99"]
`

const webPath = promoter.DefaultConfigDir + "/web.toml"

func tendedCluster(t *testing.T, file string) *tended {
	t.Helper()
	c := &tended{Cluster: replicated(t, 3), t: t, services: map[string]*simhost.Services{}, stops: map[string]func(){}}
	c.Must("PUT", "/v1/resource-groups/three", v1.ResourceGroupModify{OverrideProps: map[string]string{
		"DrbdOptions/Resource/auto-promote": "no", "DrbdOptions/Resource/quorum": "majority", "DrbdOptions/Resource/on-no-quorum": "io-error"}})
	spawn(c.Cluster, "three", "data")
	awaitDisks(t, c.Cluster, "data", map[string]string{"n1": up, "n2": up, "n3": up})
	where := simhost.NewServiceTracker()
	for _, n := range []string{"n1", "n2", "n3"} {
		m := c.Node(n).Machine
		m.MakeDir(promoter.DefaultConfigDir)
		c.services[n] = simhost.NewServices(m, where)
		c.write(n, file)
		c.tend(n)
	}
	return c
}

func (c *tended) write(node, text string) {
	c.t.Helper()
	if err := c.Node(node).Machine.WriteFile(c.t.Context(), hostio.File{Path: webPath, Data: []byte(text)}); err != nil {
		c.t.Fatal(err)
	}
}

// tend starts the promoter of a node's satellite.
func (c *tended) tend(node string) { c.tendOn(node, c.Node(node).Machine.Process()) }

func (c *tended) tendOn(node string, host hostio.Host) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		promoter.Run(ctx, promoter.Config{Host: host, Log: slog.New(slog.DiscardHandler),
			Node: func(context.Context) string { return node }, IsManaged: func(string) bool { return true }})
	})
	c.stops[node] = func() { cancel(); wg.Wait() }
}

func (c *tended) end() {
	for _, stop := range c.stops {
		stop()
	}
	c.Close()
}

// active is the node where the services run, after some time; they must be complete.
func (c *tended) active(wait time.Duration) string {
	c.t.Helper()
	time.Sleep(wait) // simulated time
	out := ""
	for n, s := range c.services {
		switch got := s.Running(); {
		case slices.Equal(got, []string{"fs_data", "ip_data", "web.service"}):
			out += n
		case len(got) > 0:
			c.t.Errorf("%s runs only %v", n, got)
		}
	}
	if twice := c.services["n1"].Duplicates(); len(twice) > 0 {
		c.t.Errorf("services ran twice: %v", twice)
	}
	return out
}

// others are the nodes beside one.
func others(node string) []string {
	return slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(n string) bool { return n == node })
}

// TestServicesFollowTheirData is the main job: the services start on one node, in order, and
// go on elsewhere when it loses power, its network, one of the services, or is evicted.
func TestServicesFollowTheirData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, webFile)
		defer c.end()
		first := c.active(10 * time.Second)
		if first == "" {
			t.Fatal("the services do not run")
		}
		c.Node(first).Machine.PowerLoss(0)
		second := c.active(20 * time.Second)
		if second == "" || second == first {
			t.Fatalf("after %s lost power the services run on %q", first, second)
		}
		c.stops[first]()
		c.Node(first).Stop()
		c.Node(first).Start(c.log)
		c.tend(first)
		time.Sleep(time.Minute) // simulated time

		for _, n := range others(second) {
			c.Network.Cut(second, n)
		}
		third := c.active(20 * time.Second)
		if third == "" || third == second {
			t.Fatalf("after %s was cut off the services run on %q", second, third)
		}
		for _, n := range others(second) {
			c.Network.Heal(second, n)
		}
		time.Sleep(time.Minute) // simulated time

		c.services[third].Kill("web.service")
		c.services[third].FailStart("web.service", true)
		fourth := c.active(40 * time.Second)
		if fourth == "" || fourth == third {
			t.Fatalf("after a service has died on %s they run on %q", third, fourth)
		}
		c.services[third].FailStart("web.service", false)

		evicted := promoter.EvictedFile("data")
		if err := c.Node(fourth).Machine.WriteFile(t.Context(), hostio.File{Path: evicted}); err != nil {
			t.Fatal(err)
		}
		if now := c.active(10 * time.Second); now == "" || now == fourth {
			t.Errorf("after the eviction from %s the services run on %q", fourth, now)
		}
	})
}

// TestServicesOutliveTheSatellite: a satellite that is restarted finds its services again,
// and starts what has ended meanwhile.
func TestServicesOutliveTheSatellite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, webFile)
		defer c.end()
		node := c.active(10 * time.Second)
		if node == "" {
			t.Fatal("the services do not run")
		}
		c.stops[node]()
		if now := c.active(time.Minute); now != node {
			t.Fatalf("without a satellite on %s the services run on %q", node, now)
		}
		c.services[node].Kill("web.service")
		c.tend(node)
		if now := c.active(5 * time.Second); now != node {
			t.Errorf("the services were on %s, and are on %q", node, now)
		}
		c.services[node].Kill("web.service")
		if now := c.active(time.Minute); now == "" {
			t.Error("nobody looks after the services")
		}
	})
}

// TestChangedAndRemovedFiles: what is no longer in a file is stopped, what is new is started,
// and the rest goes on; a file that cannot be read changes nothing.
func TestChangedAndRemovedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, webFile+"stop-services-on-exit = true\n")
		defer c.end()
		node := c.active(10 * time.Second)
		all := func(text string) {
			for n := range c.services {
				c.write(n, text)
			}
			time.Sleep(5 * time.Second) // simulated time
		}
		all(strings.Replace(webFile, "ip=10.0.0.99", "ip=10.0.0.100", 1) + "stop-services-on-exit = true\n")
		if got := c.services[node].Params("ip_data")["ip"]; c.active(0) != node || got != "10.0.0.100" {
			t.Errorf("the services run on %q with address %q, want %s with the new one", c.active(0), got, node)
		}
		all("[[promoter")
		if now := c.active(time.Minute); now != node {
			t.Errorf("with a broken file the services are on %q, want %s", now, node)
		}
		for n := range c.services {
			if err := c.Node(n).Machine.Remove(t.Context(), webPath); err != nil {
				t.Fatal(err)
			}
		}
		if now := c.active(time.Minute); now != "" || c.Node(node).DRBD.Inspect("data", 0).Primary {
			t.Errorf("without a file the services run on %q", now)
		}
	})
}

// TestReactorIsLeftAlone: where drbd-reactor works, Holdfast starts nothing.
func TestReactorIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, webFile)
		defer c.end()
		for _, s := range c.services {
			s.Enable("drbd-reactor.service")
		}
		time.Sleep(time.Minute) // simulated time
		for n, s := range c.services {
			if got := s.Running(); !slices.Equal(got, []string{"drbd-reactor.service"}) {
				t.Errorf("%s runs %v beside drbd-reactor", n, got)
			}
		}
	})
}

// TestReactorsStopIsNotUndone: drbd-reactor has ended, and systemd is half way through stopping its
// services. Nothing that was stopped is started again until the resource is let go.
func TestReactorsStopIsNotUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, "")
		defer c.end()
		must := func(argv ...string) {
			if _, err := hostio.RunChecked(t.Context(), c.Node("n1").Machine.Observer(), hostio.Command(argv...)); err != nil {
				t.Fatal(err)
			}
		}
		must("drbdsetup", "primary", "data")
		must("systemctl", "start", "drbd-promote@data.service")
		must("systemctl", "start", "web.service")
		c.write("n1", webFile)
		time.Sleep(time.Minute) // simulated time
		if got := c.services["n1"].Running(); !slices.Equal(got, []string{"drbd-promote@data.service", "web.service"}) {
			t.Fatalf("while systemd stops the services, these run: %v", got)
		}
		must("systemctl", "stop", "web.service")
		must("drbdsetup", "secondary", "data")
		must("systemctl", "stop", "drbd-promote@data.service")
		if now := c.active(time.Minute); now != "n1" {
			t.Errorf("afterwards the services run on %q", now)
		}
	})
}

// reactor runs a command of a node's user.
func (c *tended) reactor(node string, words ...string) (string, error) {
	var out strings.Builder
	err := ctl.Run(c.t.Context(), ctl.Env{Host: c.Node(node).Machine.Observer(), Out: &out, Err: &out,
		Sleep: func(_ context.Context, d time.Duration) { time.Sleep(d) }}, words) // simulated time
	return out.String(), err
}

func TestReactorCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, webFile)
		defer c.end()
		first := c.active(10 * time.Second)
		steps := []struct{ words, want string }{
			{"ls", "Promoter: data; starts ocf.rs@fs_data.service web.service"},
			{"status", "currently active on this node\n● drbd-services@data.target\n● ├─ drbd-promote@data.service"},
			{"status --json web", `"drbd_resource":"data","path":"` + webPath + `","enabled":true,"primary_on":"` + first + `","target":{"name":"drbd-services@data.target","status":"active"`},
			{"status -r other", ""},
			{"cat web.toml", "web.service"},
			{"evict web", "took over"},
			{"status", "currently active on node"},
			{"evict", "nothing to do"},
		}
		for _, s := range steps {
			out, err := c.reactor(first, strings.Fields(s.words)...)
			if err != nil || !strings.Contains(out, s.want) {
				t.Errorf("reactor %s: %v\n%s", s.words, err, out)
			}
		}
		second := c.active(0)
		if second == "" || second == first {
			t.Fatalf("after the eviction from %s the services run on %q", first, second)
		}
		if _, err := c.reactor(second, "disable", "--now", "web"); err != nil {
			t.Error(err)
		}
		if now := c.active(time.Minute); now == "" || now == second {
			t.Errorf("switched off on %s, the services run on %q", second, now)
		}
		if _, err := c.reactor(second, "enable", "web"); err != nil {
			t.Error(err)
		}
		for _, words := range []string{"evict nobody", "disable --later", "rm web", "sing", "evict -k -u web"} {
			if out, err := c.reactor(first, strings.Fields(words)...); err == nil {
				t.Errorf("reactor %s works: %s", words, out)
			}
		}
	})
}

// TestEditAndStartUntil: a file with a mistake is not stored, and a disabled start list can be run in part.
func TestEditAndStartUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, webFile)
		defer c.end()
		last := c.active(10 * time.Second)
		for _, n := range append(others(last), last) {
			if out, err := c.reactor(n, "disable", "--now", "web"); err != nil {
				t.Fatal(out, err)
			}
		}
		c.active(time.Minute)
		host := c.Node("n1").Machine.Observer()
		edit := func(text string) error {
			return ctl.Run(t.Context(), ctl.Env{Host: host, Edit: func(ctx context.Context, file string) error {
				return host.WriteFile(ctx, hostio.File{Path: file, Data: []byte(text)})
			}}, []string{"edit", "web"})
		}
		if good, bad := edit(strings.Replace(webFile, "web.service", "shop.service", 1)), edit("[[promoter"); good != nil || bad == nil {
			t.Errorf("a good file: %v; a broken file: %v", good, bad)
		}
		_, err := c.reactor("n1", "start-until", "shop.service", "web")
		if got := c.services["n1"].Running(); err != nil || !slices.Equal(got, []string{"fs_data", "shop.service"}) {
			t.Errorf("%v run: %v", got, err)
		}
	})
}
