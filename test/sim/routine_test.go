//go:build !wasm

package sim_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

var days = flag.Int("days", 1, "number of days of a platform's routine; make sim runs a month")

// TestRoutine runs what a virtualization platform and its operators do day after day, with the shipped defaults, in
// three zones. It checks the hosts, not the controller's view of them.
func TestRoutine(t *testing.T) {
	tools.SkipIfShort(t, "it takes many seconds")
	synctest.Test(t, func(t *testing.T) {
		c := &routine{Cluster: clustertest.WithZones(t, routineZones), t: t,
			rnd: rand.New(rand.NewPCG(max(*seed, 1), 5)), volumes: map[string]*guestVolume{}}
		defer c.Close()
		c.setUp()
		for day := 0; day < *days && !t.Failed(); day++ {
			c.runDay()
		}
		c.checkIdle()
	})
}

const routineZones = "ABCABC"

type routine struct {
	*clustertest.Cluster
	t       *testing.T
	rnd     *rand.Rand
	volumes map[string]*guestVolume
	serial  int
	// isDegraded is set while a node or its disks have failed.
	isDegraded bool
}

// guestVolume is what the platform has asked for and written.
type guestVolume struct {
	replicas    int
	isEncrypted bool
	data        string
}

func (c *routine) nodes() (out []string) {
	for i := range routineZones {
		out = append(out, fmt.Sprint("n", i+1))
	}
	return out
}

func (c *routine) node() string { return c.nodes()[c.rnd.IntN(len(routineZones))] }

func (c *routine) volume() string {
	return sortedKeys(c.volumes)[c.rnd.IntN(len(c.volumes))]
}

// request tolerates a refusal, which is a valid response to a random request.
func (c *routine) request(method, path string, body any) (isAccepted bool) {
	status, reply := c.Call(method, path, body)
	c.t.Logf("%s %s %s: %d", time.Now().Format(time.DateTime), method, path, status)
	if status >= 400 {
		c.t.Logf("%.400s", reply)
	}
	return status < 400
}

func (c *routine) setUp() {
	c.CreateS3Remote()
	c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "nightly", FullCron: "0 2 * * 0", IncCron: "0 2 * * *",
		KeepLocal: new(int32(1)), KeepRemote: new(int32(2))})
	c.Must("PUT", clustertest.BackupsPath+"/schedule/nightly/enable", v1.BackupSchedule{GrpName: "zonal2"})
	c.Must("PUT", "/v1/resource-groups/zonal3", v1.ResourceGroupModify{
		OverrideProps: map[string]string{"AutoSnapshot/RunEvery": "1440", "AutoSnapshot/Keep": "2"}})
	for range 5 {
		c.create()
	}
	c.Network.HoldResync(true)
}

func (c *routine) create() {
	c.serial++
	name, v := fmt.Sprint("vm", c.serial), &guestVolume{replicas: 2 + c.rnd.IntN(2), isEncrypted: c.serial%3 == 0}
	in := v1.ResourceGroupSpawn{ResourceDefinitionName: name, VolumeSizes: []int64{6 << 20}}
	if v.isEncrypted {
		in.SelectFilter = &v1.AutoSelectFilter{LayerStack: []string{"drbd", "luks", "storage"}}
	}
	if c.request("POST", fmt.Sprint("/v1/resource-groups/zonal", v.replicas, "/spawn"), in) {
		c.volumes[name] = v
	}
}

func (c *routine) runDay() {
	end := time.Now().Add(24 * time.Hour)
	chores := []func(){c.createOrDelete, c.clone, c.migrateGuest, c.changeCount, c.maintain, c.drain, c.evacuate,
		c.replaceDisk, c.loseNode, c.rebalance, c.scrub}
	c.rnd.Shuffle(len(chores), func(i, k int) { chores[i], chores[k] = chores[k], chores[i] })
	for _, chore := range chores {
		c.writeAll()
		chore()
		c.watch(15 * time.Minute)
	}
	c.Network.HoldResync(false)
	time.Sleep(time.Until(end))
	c.Network.HoldResync(true)
	for _, name := range sortedKeys(c.volumes) {
		c.checkVolume(name)
	}
}

// watch lets time pass, in which each resync takes a minute, and checks the limits.
func (c *routine) watch(period time.Duration) {
	for range period / time.Minute {
		time.Sleep(time.Minute)
		for _, node := range c.nodes() {
			if free := c.Node(node).Machine.FreeBytes("/pool"); free < 2<<30 {
				c.t.Fatalf("the pool of %s has only %d MiB free", node, free>>20)
			}
			if incoming := c.backgroundResyncs(node); len(incoming) > 2 {
				c.t.Fatalf("%s receives %v at once", node, incoming)
			}
		}
		c.disturb()
		c.Network.FinishResync()
	}
}

// disturb sometimes injects a brief fault into the background work.
func (c *routine) disturb() {
	switch node := c.node(); c.rnd.IntN(30) {
	case 0:
		c.t.Log("restart the controller")
		c.StopController()
		c.StartController()
		c.request("PATCH", "/v1/encryption/passphrase", "hush")
	case 1:
		c.t.Log("disconnect the satellite of", node)
		c.Node(node).Disconnect()
		time.Sleep(15 * time.Second)
		c.Node(node).AllowConnections()
	case 2:
		if c.isDegraded {
			return // a second fault ends quorum, and a tiebreaker cannot restore it
		}
		c.t.Log("cut the replication of", node)
		c.Network.Isolate(node)
		time.Sleep(15 * time.Second)
		c.Network.HealAll()
	}
}

// backgroundResyncs returns the resources whose disks on a node have never been complete.
func (c *routine) backgroundResyncs(node string) (out []string) {
	for _, name := range sortedKeys(c.volumes) {
		disk := c.Node(node).DRBD.Inspect(name, 0)
		if disk.Disk == "Inconsistent" && disk.Data == "" && c.volumes[name].data != "" {
			out = append(out, name)
		}
	}
	return out
}

func (c *routine) disks(name string) []string {
	return slices.DeleteFunc(c.nodes(), func(node string) bool {
		return c.Node(node).DRBD.Inspect(name, 0).Disk != "UpToDate"
	})
}

func (c *routine) writeAll() {
	for _, name := range sortedKeys(c.volumes) {
		data := fmt.Sprint(name, " at ", time.Now().Unix())
		n := c.Node(c.disks(name)[0])
		if err := n.Machine.WriteContent(n.DRBD.Inspect(name, 0).Path, simhost.KeyUserData, data); err != nil {
			c.t.Fatalf("cannot write to %s on %s: %v", name, n.Name, err)
		}
		c.volumes[name].data = data
	}
}

// checkVolume checks the redundancy, the zones, the encryption and the data.
func (c *routine) checkVolume(name string) {
	v, disks := c.volumes[name], c.disks(name)
	zones, voterZones := map[byte]bool{}, map[byte]bool{}
	for i, node := range c.nodes() {
		n := c.Node(node)
		if slices.Contains(n.DRBD.ResourceNames(), name) {
			voterZones[routineZones[i]] = true
		}
		if !slices.Contains(disks, node) {
			continue
		}
		zones[routineZones[i]] = true
		isEncrypted := slices.Contains(n.LUKS.OpenContainers(), "Linstor-Crypt-"+name+"_00000")
		if data := n.DRBD.Inspect(name, 0).Data; isEncrypted != v.isEncrypted || (v.data != "" && data != v.data) {
			c.t.Errorf("%s on %s holds %q, encrypted: %v; want %+v", name, node, data, isEncrypted, v)
		}
	}
	if len(disks) == v.replicas && len(zones) == v.replicas && len(voterZones) == 3 {
		return
	}
	alerts := cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts
	if !slices.ContainsFunc(alerts, func(a v1.Alert) bool { return slices.Contains(a.Resources, name) }) {
		c.t.Errorf("%s has disks on %v and replicas in %d zones, want %d disks; alerts: %+v", name, disks,
			len(voterZones), v.replicas, alerts)
	}
}

// checkIdle checks that no replica changes for hours once the platform does nothing.
func (c *routine) checkIdle() {
	c.Network.HoldResync(false)
	layout := func() (out []string) {
		for r := range c.World().Resources.All {
			out = append(out, fmt.Sprint(r.Definition, r.Node, r.UUID, r.Diskless, r.Toggle, r.Deleting))
		}
		return out
	}
	before := layout()
	for range 18 {
		time.Sleep(10 * time.Minute)
		if now := layout(); !slices.Equal(before, now) {
			c.t.Fatalf("an idle cluster has changed from %v to %v", before, now)
		}
	}
}
