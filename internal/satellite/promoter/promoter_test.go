package promoter_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ctl"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// promoterCluster is a three-node cluster whose satellites run a promoter for the services of a resource.
type promoterCluster struct {
	*clustertest.PromoterCluster
	t *testing.T
}

const webFile = `[[promoter]]
[promoter.resources.data]
start = ["ocf:heartbeat:Filesystem fs device=` + clustertest.DRBDDevice + ` directory=/srv", "web.service", "ocf:heartbeat:IPaddr2 ip ip=10.0.0.99"]
`

const webPath = promoter.DefaultConfigDir + "/web.toml"

func newPromoterCluster(t *testing.T, file string) *promoterCluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 3)
	c.Must("PUT", "/v1/resource-groups/three", v1.ResourceGroupModify{OverrideProps: map[string]string{
		"DrbdOptions/Resource/auto-promote": "no",
		"DrbdOptions/Resource/quorum":       "majority",
		"DrbdOptions/Resource/on-no-quorum": "io-error",
	}})
	c.Spawn("three", "data")
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	p := &promoterCluster{clustertest.NewPromoterCluster(c), t}
	for _, n := range []string{"n1", "n2", "n3"} {
		p.Node(n).Machine.MakeDir(promoter.DefaultConfigDir)
		p.writeConfig(n, file)
		p.StartPromoter(n)
	}
	return p
}

func (c *promoterCluster) writeConfig(node, text string) {
	c.t.Helper()
	if err := c.Node(node).Machine.WriteFile(c.t.Context(), hostio.File{
		Path: webPath,
		Data: []byte(text),
	}); err != nil {
		c.t.Fatal(err)
	}
}

// activeNode waits for the given time and returns the node that runs the services, or "" if there is none. It
// fails the test if a node runs only some of them.
func (c *promoterCluster) activeNode(wait time.Duration) string {
	c.t.Helper()
	time.Sleep(wait) // simulated time
	out := ""
	for n, s := range c.Services {
		switch got := s.Running(); {
		case slices.Equal(got, []string{"fs_data", "ip_data", "web.service"}):
			out += n
		case len(got) > 0:
			c.t.Errorf("%s runs only %v", n, got)
		}
	}
	if duplicates := c.Services["n1"].DuplicateStarts(); len(duplicates) > 0 {
		c.t.Errorf("services ran twice: %v", duplicates)
	}
	return out
}

// TestServiceFailover checks that the services start on one node, in order, and fail over when that node
// loses power, loses its network, loses a service or is evicted.
func TestServiceFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, webFile)
		defer c.Close()
		first := c.activeNode(10 * time.Second)
		if first == "" {
			t.Fatal("the services do not run")
		}
		c.Node(first).Machine.PowerLoss(0)
		second := c.activeNode(20 * time.Second)
		if second == "" || second == first {
			t.Fatalf("after %s lost power the services run on %q", first, second)
		}
		c.StopPromoter(first)
		c.Node(first).Stop()
		c.Node(first).Start(c.Logger())
		c.StartPromoter(first)
		time.Sleep(time.Minute) // simulated time

		for _, n := range clustertest.OtherNodes(second) {
			c.Network.Cut(second, n)
		}
		third := c.activeNode(20 * time.Second)
		if third == "" || third == second {
			t.Fatalf("after %s was cut off the services run on %q", second, third)
		}
		for _, n := range clustertest.OtherNodes(second) {
			c.Network.Heal(second, n)
		}
		time.Sleep(time.Minute) // simulated time

		c.Services[third].Kill("web.service")
		c.Services[third].FailStart("web.service", true)
		fourth := c.activeNode(40 * time.Second)
		if fourth == "" || fourth == third {
			t.Fatalf("after a service died on %s, the services run on %q", third, fourth)
		}
		c.Services[third].FailStart("web.service", false)

		evicted := promoter.EvictedFile("data")
		if err := c.Node(fourth).Machine.WriteFile(t.Context(), hostio.File{Path: evicted}); err != nil {
			t.Fatal(err)
		}
		if active := c.activeNode(10 * time.Second); active == "" || active == fourth {
			t.Errorf("after the eviction from %s the services run on %q", fourth, active)
		}
	})
}

// TestServicesOutliveTheSatellite checks that a restarted satellite finds its running services and restarts
// the services that exited in the meantime.
func TestServicesOutliveTheSatellite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, webFile)
		defer c.Close()
		node := c.activeNode(10 * time.Second)
		if node == "" {
			t.Fatal("the services do not run")
		}
		c.StopPromoter(node)
		if active := c.activeNode(time.Minute); active != node {
			t.Fatalf("without a satellite on %s the services run on %q", node, active)
		}
		c.Services[node].Kill("web.service")
		c.StartPromoter(node)
		if active := c.activeNode(5 * time.Second); active != node {
			t.Errorf("the services moved from %s to %q", node, active)
		}
		c.Services[node].Kill("web.service")
		if active := c.activeNode(time.Minute); active == "" {
			t.Error("the services are no longer supervised")
		}
	})
}

// TestChangedAndRemovedFiles checks that when a file changes, removed services are stopped, new services are
// started and all others keep running. An invalid file changes nothing.
func TestChangedAndRemovedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, webFile+"stop-services-on-exit = true\n")
		defer c.Close()
		node := c.activeNode(10 * time.Second)
		writeAll := func(text string) {
			for n := range c.Services {
				c.writeConfig(n, text)
			}
			time.Sleep(5 * time.Second) // simulated time
		}
		writeAll(strings.Replace(webFile, "ip=10.0.0.99", "ip=10.0.0.100", 1) + "stop-services-on-exit = true\n")
		if got := c.Services[node].Params("ip_data")["ip"]; c.activeNode(0) != node || got != "10.0.0.100" {
			t.Errorf("the services run on %q with address %q, want %s with the new address", c.activeNode(0), got, node)
		}
		writeAll("[[promoter")
		if active := c.activeNode(time.Minute); active != node {
			t.Errorf("with a broken file the services are on %q, want %s", active, node)
		}
		for n := range c.Services {
			if err := c.Node(n).Machine.Remove(t.Context(), webPath); err != nil {
				t.Fatal(err)
			}
		}
		if active := c.activeNode(time.Minute); active != "" || c.Node(node).DRBD.Inspect("data", 0).Primary {
			t.Errorf("without a file the services run on %q", active)
		}
	})
}

// TestPromoterYieldsToReactor checks that Holdfast starts nothing on a node that runs drbd-reactor.
func TestPromoterYieldsToReactor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, "")
		defer c.Close()
		for n, s := range c.Services {
			s.Enable("drbd-reactor.service")
			c.writeConfig(n, webFile)
		}
		time.Sleep(time.Minute) // simulated time
		for n, s := range c.Services {
			if got := s.Running(); !slices.Equal(got, []string{"drbd-reactor.service"}) {
				t.Errorf("%s runs %v alongside drbd-reactor", n, got)
			}
		}
	})
}

// TestReactorStopIsNotUndone covers the case that drbd-reactor has exited and systemd is halfway through
// stopping its services. No stopped service may be restarted until the resource has been demoted.
func TestReactorStopIsNotUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, "")
		defer c.Close()
		mustRun := func(argv ...string) {
			if _, err := hostio.RunChecked(t.Context(), c.Node("n1").Machine.Observer(),
				hostio.Command(argv...)); err != nil {
				t.Fatal(err)
			}
		}
		mustRun("drbdsetup", "primary", "data")
		mustRun("systemctl", "start", "drbd-promote@data.service")
		mustRun("systemctl", "start", "web.service")
		c.writeConfig("n1", webFile)
		time.Sleep(time.Minute) // simulated time
		if got := c.Services["n1"].Running(); !slices.Equal(got, []string{"drbd-promote@data.service", "web.service"}) {
			t.Fatalf("running services while systemd is stopping them = %v", got)
		}
		mustRun("systemctl", "stop", "web.service")
		mustRun("drbdsetup", "secondary", "data")
		mustRun("systemctl", "stop", "drbd-promote@data.service")
		if active := c.activeNode(time.Minute); active != "n1" {
			t.Errorf("afterwards the services run on %q", active)
		}
	})
}

// runReactorCommand runs a reactor subcommand on a node, as a user would.
func (c *promoterCluster) runReactorCommand(node string, args ...string) (string, error) {
	var out strings.Builder
	err := ctl.Run(c.t.Context(), ctl.Env{Host: c.Node(node).Machine.Observer(), Out: &out, Err: &out,
		Sleep: func(_ context.Context, d time.Duration) { time.Sleep(d) }}, args) // simulated time
	return out.String(), err
}

func TestReactorCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, webFile)
		defer c.Close()
		first := c.activeNode(10 * time.Second)
		steps := []struct{ args, want string }{
			{"ls", "Promoter: data; starts ocf.rs@fs_data.service web.service"},
			{"status", "currently active on this node\n● drbd-services@data.target\n● ├─ drbd-promote@data.service"},
			{
				"status --json web", `"drbd_resource":"data","path":"` + webPath + `","enabled":true,"primary_on":"` +
					first + `","target":{"name":"drbd-services@data.target","status":"active"`,
			},
			{"status -r other", ""},
			{"cat web.toml", "web.service"},
			{"evict web", "took over"},
			{"status", "currently active on node"},
			{"evict", "nothing to do"},
		}
		for _, s := range steps {
			out, err := c.runReactorCommand(first, strings.Fields(s.args)...)
			if err != nil || !strings.Contains(out, s.want) {
				t.Errorf("reactor %s: %v\n%s", s.args, err, out)
			}
		}
		second := c.activeNode(0)
		if second == "" || second == first {
			t.Fatalf("after the eviction from %s the services run on %q", first, second)
		}
		if _, err := c.runReactorCommand(second, "disable", "--now", "web"); err != nil {
			t.Error(err)
		}
		if active := c.activeNode(time.Minute); active == "" || active == second {
			t.Errorf("after disabling them on %s, the services run on %q", second, active)
		}
		if _, err := c.runReactorCommand(second, "enable", "web"); err != nil {
			t.Error(err)
		}
		for _, args := range []string{"evict nosuch", "disable --later", "rm web", "sing", "evict -k -u web"} {
			if out, err := c.runReactorCommand(first, strings.Fields(args)...); err == nil {
				t.Errorf("reactor %s succeeded, want an error: %s", args, out)
			}
		}
	})
}

// TestEditAndStartUntil checks that edit does not save an invalid file, and that start-until runs part of a
// disabled start list.
func TestEditAndStartUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, webFile)
		defer c.Close()
		last := c.activeNode(10 * time.Second)
		for _, n := range append(clustertest.OtherNodes(last), last) {
			if out, err := c.runReactorCommand(n, "disable", "--now", "web"); err != nil {
				t.Fatal(out, err)
			}
		}
		c.activeNode(time.Minute)
		host := c.Node("n1").Machine.Observer()
		edit := func(text string) error {
			return ctl.Run(t.Context(), ctl.Env{Host: host, Edit: func(ctx context.Context, file string) error {
				return host.WriteFile(ctx, hostio.File{Path: file, Data: []byte(text)})
			}}, []string{"edit", "web"})
		}
		validErr := edit(strings.Replace(webFile, "web.service", "shop.service", 1))
		invalidErr := edit("[[promoter")
		if validErr != nil || invalidErr == nil {
			t.Errorf("editing a valid file: %v; an invalid file: %v", validErr, invalidErr)
		}
		_, err := c.runReactorCommand("n1", "start-until", "shop.service", "web")
		if got := c.Services["n1"].Running(); err != nil || !slices.Equal(got, []string{"fs_data", "shop.service"}) {
			t.Errorf("running services = %v, error = %v", got, err)
		}
	})
}
