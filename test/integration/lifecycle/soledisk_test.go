package lifecycle_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const dataReplicas = "/v1/resource-definitions/data/resources"

// growth is a resource with a disk on n1 that gets more.
type growth struct {
	name         string
	nodes, disks int
	// user is the node that uses the volume. Its satellite is the one that stops.
	user string
	// isToggled makes n2 a diskless replica first.
	isToggled bool
}

func growths() []growth {
	return []growth{
		{name: "two disks and a tiebreaker", nodes: 3, disks: 2, user: "n1"},
		{name: "toggled disk", nodes: 3, disks: 2, user: "n1", isToggled: true},
		{name: "three disks", nodes: 3, disks: 3, user: "n1"},
		{name: "four disks", nodes: 4, disks: 4, user: "n1"},
		{name: "diskless Primary", nodes: 4, disks: 3, user: "n4"},
	}
}

func (g growth) start(t *testing.T) *clustertest.Cluster {
	c := clustertest.WithDRBD(t, g.nodes)
	c.DefineResource("data", nil)
	c.Must("POST", dataReplicas, []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
	if g.isToggled {
		c.Must("POST", dataReplicas+"/n2/make-available", v1.ResourceMakeAvailable{})
	}
	if g.user != "n1" {
		c.Must("POST", dataReplicas+"/"+g.user+"/make-available", v1.ResourceMakeAvailable{})
	}
	c.HoldOpen(g.user)
	return c
}

func (g growth) addDisks(c *clustertest.Cluster) {
	var added []v1.ResourceCreate
	for i := 2; i <= g.disks; i++ {
		added = append(added, clustertest.ReplicaRequest(fmt.Sprint("n", i), "pool"))
	}
	if g.isToggled {
		c.Call("PUT", dataReplicas+"/n2/toggle-disk/diskful/pool?wait=1s", nil)
	} else {
		c.Call("POST", dataReplicas+"?wait=1s", added)
	}
	time.Sleep(2 * time.Minute) // simulated time
}

// expectOneWriter cuts the user and the old disk off while the satellite is stopped, and then lets the growth finish.
func (g growth) expectOneWriter(t *testing.T, c *clustertest.Cluster) {
	c.WriteData(g.user, "connected")
	c.Network.Partition("n1", g.user)
	time.Sleep(time.Minute) // simulated time
	if c.Node(g.user).DRBD.WriteError("data") == nil {
		for i := 2; i <= g.disks; i++ {
			node := c.Node(fmt.Sprint("n", i))
			if node.Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "split") == nil {
				t.Fatalf("both %s and %s can write", g.user, node.Name)
			}
		}
	}
	c.Network.HealAll()
	c.Node(g.user).Start(c.Logger())
	time.Sleep(5 * time.Minute)
	c.ExpectReads("connected", g.user)
	c.WriteData(g.user, "grown")
	for i := 1; i <= g.disks; i++ {
		if disk := c.Node(fmt.Sprint("n", i)).DRBD.Inspect("data", 0).Disk; disk != "UpToDate" {
			t.Errorf("the disk of n%d is %s", i, disk)
		}
	}
	if d, _ := c.World().Definitions.Get("data"); d.Props["DrbdOptions/Resource/quorum"] != "majority" {
		t.Errorf("quorum stays off: %v", d.Props)
	}
}

// The satellite stops after each of the changes that it makes to its host for the new disks.
func TestSatelliteStopsWhileSoleDiskGetsPeers(t *testing.T) {
	tools.SkipIfShort(t, "it starts a cluster for every change")
	for _, g := range growths() {
		for changes, hasStopped := 0, true; hasStopped; changes++ {
			hasStopped = false
			t.Run(fmt.Sprint(g.name, "/", changes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := g.start(t)
					defer c.Close()
					user := c.Node(g.user)
					user.Machine.SetFaults(simhost.AfterChange(changes, simhost.Fault{Kind: simhost.Crash}))
					g.addDisks(c)
					hasStopped = user.SatelliteExited()
					user.Machine.SetFaults(simhost.NoFaults{})
					user.Stop()
					time.Sleep(2 * time.Minute) // simulated time
					g.expectOneWriter(t, c)
				})
			})
		}
	}
}

// The satellite has applied all that it was told when it stops, and a new controller has no report from it.
func TestSatelliteStopsBeforeNewDisksCanConnect(t *testing.T) {
	for _, g := range growths()[:4] {
		for _, restartsController := range []bool{false, true} {
			t.Run(fmt.Sprint(g.name, "/", restartsController), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := g.start(t)
					defer c.Close()
					c.Network.Isolate("n1")
					g.addDisks(c)
					c.Node("n1").Stop()
					if restartsController {
						c.StopController()
						c.StartController()
					}
					time.Sleep(time.Minute) // simulated time
					c.Network.HealAll()
					time.Sleep(5 * time.Minute)
					g.expectOneWriter(t, c)
				})
			})
		}
	}
}

// The connections break after each of the changes on the node of the sole disk. Its I/O may depend on the others only
// once they are allowed to have data.
func TestSoleDiskIsCutOffWhileItGetsPeers(t *testing.T) {
	tools.SkipIfShort(t, "it starts a cluster for every change")
	for _, g := range growths()[:4] {
		for changes, hasNoPeerDisk := 0, true; hasNoPeerDisk; changes++ {
			hasNoPeerDisk = false
			t.Run(fmt.Sprint(g.name, "/", changes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := g.start(t)
					defer c.Close()
					n1 := c.Node("n1")
					n1.Machine.SetFaults(simhost.AfterChange(changes, simhost.Fault{Kind: simhost.Crash}))
					g.addDisks(c)
					hasNoPeerDisk = n1.SatelliteExited() && c.DiskStates("data")["n2"] != "UpToDate"
					if !hasNoPeerDisk {
						return
					}
					n1.Stop()
					c.Network.Isolate("n1")
					time.Sleep(time.Minute) // simulated time
					n1.Start(c.Logger())
					time.Sleep(2 * time.Minute)
					c.WriteData("n1", "alone")
				})
			})
		}
	}
}

// The node of the new disk is offline, so the cancellation cannot finish.
func TestCanceledSecondDiskDoesNotStopIO(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := growths()[0]
		c := g.start(t)
		defer c.Close()
		c.Network.Isolate("n1")
		g.addDisks(c)
		c.Node("n2").Stop()
		for _, kind := range []string{"diskless", "diskful/pool"} {
			c.Call("PUT", dataReplicas+"/n2/toggle-disk/"+kind+"?wait=1s", nil)
			time.Sleep(2 * time.Minute) // simulated time
			c.WriteData("n1", kind)
		}
		c.Node("n2").Start(c.Logger())
		time.Sleep(2 * time.Minute)
		c.WriteData("n1", "alone")
		c.Network.HealAll()
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		c.ExpectReads("alone", "n1")
	})
}

func TestMoveOfSoleDiskWhoseSatelliteStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := growths()[1].start(t)
		defer c.Close()
		if err := c.Node("n1").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		c.Network.Isolate("n1")
		c.Call("PUT", dataReplicas+"/n2/migrate-disk/n1/pool?wait=1s", nil)
		time.Sleep(2 * time.Minute)
		c.Node("n1").Stop()
		c.Network.HealAll()
		time.Sleep(5 * time.Minute)
		c.Network.Isolate("n1")
		time.Sleep(time.Minute)
		c.WriteData("n1", "moved")
		if c.Node("n2").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "split") == nil {
			t.Fatal("both n1 and n2 can write")
		}
		c.Network.HealAll()
		c.Node("n1").Start(c.Logger())
		time.Sleep(10 * time.Minute)
		if got := c.DiskStates("data"); got["n2"] != "UpToDate" || got["n1"] == "UpToDate" {
			t.Errorf("the disks are %v", got)
		}
		c.ExpectReads("moved", "n2")
	})
}
