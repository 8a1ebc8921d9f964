package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// expectAlerts fails the test unless there are exactly the alerts whose texts contain wanted, in this order.
func expectAlerts(t *testing.T, c *Cluster, wanted ...string) {
	t.Helper()
	got := Get[v1.ClusterStatus](c, "/v1/status").Alerts
	got = slices.DeleteFunc(got, func(n v1.Alert) bool { return n.Kind == v1.AlertUnauthenticated })
	if !slices.EqualFunc(got, wanted, func(n v1.Alert, text string) bool { return strings.Contains(n.Message, text) }) {
		t.Errorf("the alerts are %+v, want %q", got, wanted)
	}
	for _, n := range got {
		checkUsage(t, n.Command)
	}
}

// checkUsage fails the test if the CLI rejects the arguments of a command. --curl keeps it from being sent.
func checkUsage(t *testing.T, command string) {
	t.Helper()
	words := strings.Fields(command)
	if len(words) == 0 || words[0] != "linstor" && words[0] != "holdfast" {
		return
	}
	var out strings.Builder
	app := &cli.App{Prog: words[0], Commands: all.Commands(), Env: cli.Env{Out: &out, Err: &out,
		In: strings.NewReader(""), Getenv: func(string) string { return "" }, Now: time.Now,
		Files: cli.Files{Root: t.TempDir()}}}
	if app.Run(t.Context(), append([]string{"--curl"}, words[1:]...)) == cli.ExitArgs {
		t.Errorf("%s: %s", command, &out)
	}
}

func TestOrdinaryWorkRaisesNoAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 3)
		defer c.Close()
		seen := map[string]bool{}
		watched := make(chan error)
		go func() {
			watched <- c.Controller().Engine().Await(t.Context(), func(w *model.World) bool {
				for _, n := range alerts.Status(w).Alerts {
					if n.Kind != v1.AlertUnauthenticated {
						seen[n.Severity+": "+n.Message+" "+n.Cause] = true
					}
				}
				_, ended := w.Groups.Get("end")
				return ended
			})
		}()
		for _, group := range []string{"two", "three"} {
			spawn(c, group, group)
			time.Sleep(time.Minute) // simulated time
			path := "/v1/resource-definitions/" + group
			c.Must("POST", path+"/volume-definitions",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 1 << 16}})
			time.Sleep(time.Minute) // simulated time
			c.Must("POST", path+"/snapshots", v1.Snapshot{Name: "snap"})
			c.Call("POST", path+"/clone", v1.ResourceDefinitionCloneRequest{Name: group + "-clone"})
			time.Sleep(time.Minute) // simulated time
		}
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "end"})
		if err := <-watched; err != nil || len(seen) > 0 {
			t.Errorf("alerts were raised: %v (%v)", seen, err)
		}
	})
}

func TestStoppedSatellitesMeanUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 2)
		defer c.Close()
		spawn(c, "two", "data")
		awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up})
		c.Node("n1").Stop()
		c.Node("n2").Stop()
		time.Sleep(time.Minute) // simulated time
		put(t, c, "n1", "still usable")
		if got := Get[v1.ClusterStatus](c, "/v1/status").Resources; got != (v1.ResourceCounts{Total: 1, Unknown: 1}) {
			t.Errorf("status counts %+v", got)
		}
		expectAlerts(t, c, "not known whether", "Node n1", "Node n2")
	})
}

func TestBrokenReplicationLinkRaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 3)
		defer c.Close()
		spawn(c, "three", "data")
		awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up, "n3": up})
		c.Network.Cut("n1", "n2")
		time.Sleep(time.Minute) // simulated time
		expectAlerts(t, c, "links are down on n1 and n2")
		c.Network.Heal("n1", "n2")
		time.Sleep(time.Minute) // simulated time
		expectAlerts(t, c)
	})
}

func TestEvacuationBlockedByUserRaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 4)
		defer c.Close()
		spawn(c, "three", "data")
		awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up, "n3": up})
		if err := c.Node("n1").Machine.Hold(drbdDevice); err != nil {
			t.Fatal(err)
		}
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		time.Sleep(5 * time.Minute) // simulated time
		expectAlerts(t, c, "cannot be moved off node n1")
		if err := c.Node("n1").Machine.Release(drbdDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute) // simulated time
		expectAlerts(t, c)
	})
}

func TestServiceThatRunsNowhereRaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, webFile)
		defer c.end()
		node := c.active(2 * time.Minute)
		expectAlerts(t, c.Cluster)
		for _, s := range c.services {
			s.FailStart("web.service", true)
		}
		c.services[node].Kill("web.service")
		if now := c.active(time.Minute + time.Second); now != "" {
			t.Fatalf("the service runs on %s", now)
		}
		expectAlerts(t, c.Cluster, "runs on no node")
		for _, s := range c.services {
			s.FailStart("web.service", false)
		}
		c.active(2 * time.Minute)
		expectAlerts(t, c.Cluster)
	})
}

func TestTargetThatFailsIORaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		c.mustTarget("POST", "iscsi", diskBody)
		time.Sleep(time.Minute) // simulated time
		expectAlerts(t, c.Cluster)
		c.Must("PUT", "/v1/resource-definitions/disk1", v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/Resource/on-no-quorum": "io-error"}})
		expectAlerts(t, c.Cluster, "get I/O errors")
		c.mustTarget("DELETE", "iscsi/"+diskTarget, "")
		time.Sleep(2 * time.Minute) // simulated time
		expectAlerts(t, c.Cluster)
	})
}
