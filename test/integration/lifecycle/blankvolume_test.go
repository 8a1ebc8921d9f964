package lifecycle_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// stallNewVolume adds a volume, which is blank on n1 for the next minute because the last disk is slow to create it.
// It returns the node of that disk.
func stallNewVolume(t *testing.T, c *clustertest.Cluster) (slow string) {
	t.Helper()
	for r := range c.World().Resources.Under("data") {
		if !membership.IsDiskless(r) {
			slow = r.Node
		}
	}
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
		return hookedHost{h.(*simhost.Process), func(ctx context.Context, cmd hostio.Cmd) {
			if slices.Contains(cmd.Argv, "create-md") {
				sleepUnlessCanceled(ctx, time.Minute)
			}
		}}
	}
	c.Reboot(slow)
	time.Sleep(time.Minute) // simulated time
	addVolumeWithoutWaiting(c)
	time.Sleep(time.Second) // simulated time
	if got := c.Node("n1").DRBD.Inspect("data", 1).Disk; got != drbd.DiskInconsistent {
		t.Fatalf("the new volume is %q on n1", got)
	}
	return slow
}

// TestBlankVolumeDoesNotMakeADiskStale guards against disks that have all the data, and wait for an inactive one.
func TestBlankVolumeDoesNotMakeADiskStale(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		slow := stallNewVolume(t, c)
		c.Call("POST", dataPath+"/resources/"+slow+"/deactivate", nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.ExpectReads("old", "n1")
		c.WriteData("n1", "new")
		setActive(c, "activate", slow)
		c.ExpectReads("new", "n1", slow)
	})
}

// TestDiskWithABlankVolumeCanBeTheNewest checks that a deactivated disk is still awaited if it has been written since.
func TestDiskWithABlankVolumeCanBeTheNewest(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		slow := stallNewVolume(t, c)
		c.Call("POST", dataPath+"/resources/"+slow+"/deactivate", nil)
		time.Sleep(5 * time.Minute) // simulated time
		if slow != "n2" {
			setActive(c, "deactivate", "n2")
		}
		c.WriteData("n1", "new")
		setActive(c, "deactivate", "n1")
		setActive(c, "activate", slow)
		expectNoWrites(t, c, slow)
		setActive(c, "activate", "n1")
		c.ExpectReads("new", "n1", slow)
	})
}

// stallInitialization adds a volume to an idle resource. n1 takes ten seconds to declare it UpToDate.
func stallInitialization(c *clustertest.Cluster) {
	reached := make(chan struct{})
	announce := sync.OnceFunc(func() { close(reached) })
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
		return hookedHost{h.(*simhost.Process), func(ctx context.Context, cmd hostio.Cmd) {
			if slices.Contains(cmd.Argv, "new-current-uuid") {
				announce()
				sleepUnlessCanceled(ctx, 10*time.Second)
			}
		}}
	}
	c.Reboot("n1")
	c.WrapHost = nil
	time.Sleep(time.Minute) // simulated time
	addVolumeWithoutWaiting(c)
	<-reached
}

func addVolumeWithoutWaiting(c *clustertest.Cluster) {
	c.Must("POST", dataPath+"/volume-definitions?wait=false",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
}

func sleepUnlessCanceled(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// expectNewVolumeWorks writes to the added volume on n2, and checks that the data reaches n1.
func expectNewVolumeWorks(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	if err := c.Node("n2").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "added"); err != nil {
		t.Fatal(err)
	}
	if got := c.Node("n1").DRBD.Inspect("data", 1).Data; got != "added" {
		t.Errorf("the new volume has %q on n1", got)
	}
}

func TestInitializingDiskIsNotDeactivated(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		stallInitialization(c)
		c.ExpectActionableError("POST", dataPath+"/resources/n1/deactivate", nil, "initializing volume 1")
		time.Sleep(time.Minute) // simulated time
		expectNewVolumeWorks(t, c)
		setActive(c, "deactivate", "n1")
		c.WriteData("n2", "new")
	})
}

// TestAbsentSourceDoesNotBlockTheOtherVolumes guards against nodes that add a volume again and again although no node
// can initialize it.
func TestAbsentSourceDoesNotBlockTheOtherVolumes(t *testing.T) {
	for name, tt := range map[string]struct{ method, leave, advice, comeBack string }{
		"deactivated": {"POST", dataPath + "/resources/n1/deactivate", "resource activate n1 data",
			dataPath + "/resources/n1/activate"},
		"evicted": {"PUT", "/v1/nodes/n1/evict", "node restore n1", "/v1/nodes/n1/restore"},
		"deleted": {"DELETE", dataPath + "/resources/n1", "Start node 'n1'", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 3)
				defer c.Close()
				placeOnFirstNodes(c, "three")
				stallInitialization(c)
				c.PowerOff("n1")
				time.Sleep(10 * time.Second) // simulated time
				c.Must(tt.method, tt.leave, nil)
				time.Sleep(time.Minute) // simulated time
				c.WriteData("n2", "new")
				if a, _ := c.AlertAbout("Volume 1 cannot be added"); !strings.Contains(a.Correction, tt.advice) {
					t.Errorf("the alert is %+v, want the advice %q", a, tt.advice)
				}
				powerOn(c, "n1")
				if tt.comeBack == "" {
					c.Must("POST", dataPath+"/resources/n1/make-available", map[string]any{"diskful": true})
				} else {
					c.WriteData("n2", "new")
					c.Must(tt.method, tt.comeBack, nil)
				}
				time.Sleep(5 * time.Minute) // simulated time
				c.ExpectReads("new", "n1", "n2")
				expectNewVolumeWorks(t, c)
				c.ExpectAlerts()
			})
		})
	}
}

// TestWithdrawnVolumeIsNoLoneStart guards against a disk that awaits its failed peer because it has attached a blank
// volume for the second time.
func TestWithdrawnVolumeIsNoLoneStart(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		slow := stallNewVolume(t, c)
		time.Sleep(40 * time.Second) // simulated time; n1 withdraws the volume
		powerOff(c, slow)
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n1", "new")
		c.Must("PUT", "/v1/nodes/"+slow+"/evict", nil)
		time.Sleep(2 * time.Minute) // simulated time
		c.WriteData("n1", "newer")
	})
}

// TestReplacementDoesNotLockOutTheSource checks a replica that is created while the source of a new volume is away.
func TestReplacementDoesNotLockOutTheSource(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		stallInitialization(c)
		powerOff(c, "n1")
		c.Must("PUT", "/v1/nodes/n1/evict", nil)
		c.Call("POST", dataPath+"/resources/n4/make-available", map[string]any{"diskful": true})
		time.Sleep(5 * time.Minute) // simulated time
		c.WriteData("n2", "new")
		c.ExpectData("data", "new", "n2", "n4")
		powerOn(c, "n1")
		c.Must("PUT", "/v1/nodes/n1/restore", nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.ExpectReads("new", "n2", "n4")
		if err := c.Node("n4").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "added"); err != nil {
			t.Fatal(err)
		}
	})
}

// TestSourceStaysActiveUntilItsPeersReport checks the moment in which the source seems to be the only complete disk.
func TestSourceStaysActiveUntilItsPeersReport(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
			return hookedHost{h.(*simhost.Process), func(ctx context.Context, _ hostio.Cmd) {
				sleepUnlessCanceled(ctx, 200*time.Millisecond)
			}}
		}
		c.Reboot("n2")
		c.Reboot("n3")
		stallInitialization(c)
		for range 3000 {
			if d, _ := c.World().Definitions.Get("data"); d.Volumes[1].Initialized {
				break
			}
			time.Sleep(10 * time.Millisecond) // simulated time
		}
		c.Call("POST", dataPath+"/resources/n1/deactivate", nil)
		time.Sleep(10 * time.Second) // simulated time
		setActive(c, "deactivate", "n1")
		c.WriteData("n2", "new")
	})
}

// TestVolumeAddedDuringAFailure checks that an idle resource can still be opened. A node initializes a volume only
// together with a peer.
func TestVolumeAddedDuringAFailure(t *testing.T) {
	for name, tt := range map[string]struct{ fail, repair func(*clustertest.Cluster) }{
		"power failure": {
			func(c *clustertest.Cluster) { c.PowerOff("n1") }, func(c *clustertest.Cluster) { c.PowerOn("n1") }},
		"partition": {
			func(c *clustertest.Cluster) { c.Network.Isolate("n1") },
			func(c *clustertest.Cluster) { c.Network.HealAll() }},
		"stopped satellite": {
			func(c *clustertest.Cluster) { c.Node("n1").Stop() },
			func(c *clustertest.Cluster) { c.Node("n1").Start(c.Logger()) }},
	} {
		t.Run(name, func(t *testing.T) {
			withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
				tt.fail(c)
				time.Sleep(time.Minute) // simulated time
				c.Call("POST", dataPath+"/volume-definitions?wait=false",
					v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
				time.Sleep(100 * time.Second) // simulated time
				c.WriteData("n2", "new")
				tt.repair(c)
				time.Sleep(5 * time.Minute) // simulated time
				c.ExpectReads("new", "n1", "n2")
				expectNewVolumeWorks(t, c)
				c.ExpectAlerts()
			})
		})
	}
}
