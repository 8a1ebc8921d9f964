//go:build !wasm

package sim_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

var predictions = flag.Int("predictions", 300, "number of predicted failures to check; make sim checks 10,000")

// TestPredictions asks what a failure would do to resources in random states, then cuts the power of those nodes and
// tries the devices. A resource that was called writable must be, and must have its latest data.
func TestPredictions(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	totals := map[string]int{}
	for round := max(*seed, 1); totals["all"] < *predictions && !t.Failed(); round++ {
		synctest.Test(t, func(t *testing.T) { runTrial(t, round, totals) })
	}
	t.Log(totals)
	if 3*totals["safe"] < totals["all"] || totals["stopped"] == 0 {
		t.Errorf("the predictions say too little: %v", totals)
	}
}

func TestPredictionsThatWereWrong(t *testing.T) {
	for name, seed := range map[string]uint64{
		"the tiebreaker withdraws after two disks have failed": 491,
		"the target of a stalled resync has the deciding vote": 877,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runTrial(t, seed, map[string]int{}) })
		})
	}
}

func runTrial(t *testing.T, seed uint64, totals map[string]int) {
	c := &trial{Cluster: clustertest.WithZones(t, "ABCABC"), t: t, seed: seed,
		rnd: rand.New(rand.NewPCG(seed, 4)), user: map[string]string{}, written: map[string]string{}}
	defer c.Close()
	c.run(totals)
}

// The tiebreaker must stay with the two remaining disks while the node of a failed disk is gone.
func TestTiebreakerOutlastsFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		c.StartWithDRBD(5)
		c.DefineResource("db", nil)
		var replicas []v1.ResourceCreate
		want := map[string]string{"n5": "Diskless"}
		for _, node := range []string{"n1", "n2", "n3", "n4"} {
			replicas, want[node] = append(replicas, clustertest.ReplicaRequest(node, "pool")), "UpToDate"
		}
		c.Must("POST", "/v1/resource-definitions/db/resources", replicas)
		c.AwaitDisks("db", want)
		c.PowerOff("n3")
		c.Node("n4").DRBD.FailDisk("db", 0)
		c.WriteData("n1", "before")
		time.Sleep(15 * time.Second)
		c.PowerOff("n4")
		c.WriteData("n1", "after")
		for range 5 {
			c.StopController()
			c.StartController()
			time.Sleep(time.Minute)
			c.WriteData("n1", "after a restart of the controller")
		}
		for _, node := range []string{"n1", "n2", "n5"} {
			c.Node(node).Stop()
			time.Sleep(time.Minute)
			c.Node(node).Start(c.Logger())
			time.Sleep(time.Minute)
			c.WriteData("n1", "after a restart of the satellite on "+node)
		}
		c.PowerOff("n2")
		time.Sleep(time.Minute)
		tiebreaker, _ := c.World().Resources.Get("db", "n5")
		if got := tiebreaker.DRBD.Membership.IsolatedFrom(model.IsolationStaleData); !slices.Contains(got, "n2") {
			t.Errorf("the tiebreaker still trusts a disk that has left; it is isolated from %v", got)
		}
	})
}

// trial is one failure of one cluster.
type trial struct {
	*clustertest.Cluster
	t    *testing.T
	seed uint64
	rnd  *rand.Rand
	// user is the node that has a resource open, and written is the latest acknowledged write.
	user, written map[string]string
	down, log     []string
}

const trialNodes = 6

func (c *trial) node() string { return fmt.Sprint("n", 1+c.rnd.IntN(trialNodes)) }

func (c *trial) run(totals map[string]int) {
	var names []string
	for i := range 12 {
		names = append(names, fmt.Sprint("r", i))
		c.create(names[i])
	}
	time.Sleep(20 * time.Second)
	faults := c.rnd.IntN(3)
	for range faults {
		c.injectFault(names)
	}
	for _, name := range names {
		c.write(name, "after the faults")
	}
	time.Sleep(15 * time.Second)
	query := "nodes=" + c.node()
	if c.rnd.IntN(2) == 0 {
		query = "zones=" + string("ABC"[c.rnd.IntN(3)])
	}
	report := cluster.Get[v1.FailureReport](c, "/v1/explain/failure?"+query)
	c.powerOff(report.Nodes...)
	for _, r := range report.Resources {
		problem := c.problem(r.Name)
		totals["all"]++
		switch isSafe := r.Outcome == v1.FailureSurvived; {
		case isSafe && problem != "":
			c.t.Errorf("seed %d: %s was called safe from %s, but %s\n%s", c.seed, r.Name, query, problem,
				strings.Join(c.log, "\n"))
		case isSafe:
			totals["safe"]++
		case problem != "":
			totals["stopped"]++
		case faults == 0:
			c.t.Errorf("seed %d: %+v survives %s\n%s", c.seed, r, query, strings.Join(c.log, "\n"))
		default:
			totals["too cautious"]++
		}
	}
}

func (c *trial) request(method, path string, body any) {
	status, _ := c.Call(method, path+"?wait=5s", body)
	c.log = append(c.log, fmt.Sprint(method, " ", path, ": ", status))
}

func (c *trial) create(name string) {
	group := []string{"zonal2", "zonal2", "zonal3", "two", "three"}[c.rnd.IntN(5)]
	c.Spawn(group, name)
	replicas := "/v1/resource-definitions/" + name + "/resources/"
	for range c.rnd.IntN(3) {
		switch node := c.node(); c.rnd.IntN(6) {
		case 0:
			c.request("POST", replicas+node, clustertest.ReplicaRequest(node, "pool"))
		case 1:
			c.request("POST", replicas+node, v1.ResourceCreate{Resource: &v1.Resource{Flags: []string{"DRBD_DISKLESS"}},
				DRBDClient: true})
		case 2:
			c.request("DELETE", replicas+node, nil)
		default:
			c.request("POST", replicas+node+"/make-available", nil)
		}
	}
	c.write(name, "first")
	node := c.node()
	if device := c.device(name, node); device != "" && c.Node(node).Machine.HoldOpen(device) == nil {
		c.user[name] = node
	}
	c.log = append(c.log, fmt.Sprint(name, " of ", group, " is ", c.DiskStates(name), ", used on ", c.user[name]))
}

func (c *trial) injectFault(names []string) {
	a, b := c.node(), c.node()
	switch kind := c.rnd.IntN(7); kind {
	case 0:
		c.log = append(c.log, "cut "+a+" and "+b)
		c.Network.Cut(a, b)
	case 1:
		c.log = append(c.log, "power off "+a)
		c.powerOff(a)
	case 2:
		c.log = append(c.log, "stop the satellite of "+a)
		c.Node(a).Stop()
	case 3:
		c.log = append(c.log, "fail the disks of "+a)
		for _, name := range names {
			c.Node(a).DRBD.FailDisk(name, 0)
		}
	case 4:
		c.powerOff(a)
		c.request("PUT", "/v1/nodes/"+a+"/evict", nil)
		time.Sleep(time.Minute)
	case 5:
		for _, name := range names[:6] {
			c.request("POST", "/v1/resource-definitions/"+name+"/resources/"+a+"/deactivate", nil)
		}
	default:
		c.Network.HoldResync(true)
		for _, name := range names[:6] {
			c.request("POST", "/v1/resource-definitions/"+name+"/resources/"+a, clustertest.ReplicaRequest(a, "pool"))
		}
	}
}

func (c *trial) powerOff(nodes ...string) {
	c.PowerOff(nodes...)
	c.down = append(c.down, nodes...)
	maps.DeleteFunc(c.user, func(_, node string) bool { return slices.Contains(nodes, node) })
}

func (c *trial) device(resource, node string) string {
	if slices.Contains(c.down, node) {
		return ""
	}
	return c.Node(node).DRBD.Inspect(resource, 0).Path
}

// writers returns the node that uses a resource, or else all nodes that have its device.
func (c *trial) writers(resource string) (out []string) {
	if node := c.user[resource]; node != "" {
		return []string{node}
	}
	for i := range trialNodes {
		if node := fmt.Sprint("n", i+1); c.device(resource, node) != "" {
			out = append(out, node)
		}
	}
	return out
}

func (c *trial) write(resource, value string) {
	for _, node := range c.writers(resource) {
		if c.Node(node).Machine.WriteContent(c.device(resource, node), simhost.KeyUserData, value) == nil {
			c.written[resource] = value
			return
		}
	}
}

// problem returns why no application could go on with the latest data, or "".
func (c *trial) problem(resource string) string {
	var problems []string
	for _, node := range c.writers(resource) {
		m, device := c.Node(node).Machine, c.device(resource, node)
		if got := m.ReadContent(device, simhost.KeyUserData); got != c.written[resource] {
			problems = append(problems, fmt.Sprintf("%s reads %q", node, got))
		} else if err := m.WriteContent(device, simhost.KeyUserData, got); err != nil {
			problems = append(problems, fmt.Sprintf("%s cannot write: %v", node, err))
		} else {
			return ""
		}
	}
	return fmt.Sprint("no node can use it: ", problems)
}
