package storage_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// cachedStacks returns the layer stacks that have a cache above NVMe, each with the properties it requires.
func cachedStacks() map[string]map[string]string {
	return map[string]map[string]string{
		"WRITECACHE,NVME,STORAGE": {"Writecache/PoolName": "pool", "Writecache/Size": "20%"},
		"CACHE,NVME,STORAGE":      {"Cache/CachePool": "pool", "Cache/OpMode": "writeback"},
		"WRITECACHE,CACHE,NVME,STORAGE": {
			"Writecache/PoolName": "pool",
			"Writecache/Size":     "20%",
			"Cache/CachePool":     "pool",
			"Cache/OpMode":        "writeback",
		},
		"WRITECACHE,NVME,CACHE,LUKS,STORAGE": {
			"Writecache/PoolName": "pool",
			"Writecache/Size":     "20%",
			"Cache/CachePool":     "pool",
			"Cache/OpMode":        "writeback",
		},
	}
}

// nvmeCluster is a cluster in which n1 exports the volume "vol" over NVMe-oF to the other nodes.
type nvmeCluster struct {
	*clustertest.Cluster
	t *testing.T
}

// forEachCachedStack runs a test for each cached stack, with n1 as the target and n2 as an initiator.
func forEachCachedStack(t *testing.T, test func(t *testing.T, c nvmeCluster)) {
	t.Helper()
	for stack, props := range cachedStacks() {
		t.Run(stack, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := nvmeCluster{newNVMeCluster(t), t}
				defer c.Close()
				var layers []v1.ResourceDefinitionLayer
				for l := range strings.SplitSeq(stack, ",") {
					layers = append(layers, v1.ResourceDefinitionLayer{Type: v1.LayerType(l)})
				}
				c.Must("POST", "/v1/resource-definitions",
					v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{
						Name:      "vol",
						LayerData: layers,
						Props:     props,
					}})
				c.Must("POST", "/v1/resource-definitions/vol/volume-definitions",
					v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
				c.Must("POST", "/v1/resource-definitions/vol/resources",
					[]v1.ResourceCreate{{Resource: &v1.Resource{
						NodeName: "n1",
						Props:    map[string]string{"StorPoolName": "pool"},
					}}})
				c.waitUntilIdle()
				c.addInitiator("n2")
				test(t, c)
			})
		})
	}
}

// newNVMeCluster returns a cluster of three hosts that support NVMe, LUKS and the device-mapper caches.
func newNVMeCluster(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.New(t)
	c.Network = simhost.NewNetwork()
	fabric := simhost.NewFabric(c.Network)
	c.StartController()
	for i := 1; i <= 3; i++ {
		n := c.AddNode(fmt.Sprint("n", i), 64<<20)
		n.Stop()
		simhost.NewCaches(n.Machine)
		simhost.NewNVMe(n.Machine, fabric)
		n.Start(slog.New(slog.DiscardHandler))
		c.Register(n.Name)
	}
	time.Sleep(time.Minute) // simulated time
	c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	c.Must("POST", "/v1/controller/properties",
		v1.ControllerPropsModify{OverrideProps: map[string]string{"NVMe/TRType": "tcp"}})
	return c
}

func (c nvmeCluster) waitUntilIdle() {
	time.Sleep(20 * time.Minute) // simulated time, longer than the maximum retry backoff
	synctest.Wait()
}

// initiatorOn returns the request body that creates an initiator on a node.
func initiatorOn(node string) []v1.ResourceCreate {
	return []v1.ResourceCreate{{Resource: &v1.Resource{NodeName: node, Flags: []string{"NVME_INITIATOR"}}}}
}

// addInitiator creates an initiator on a node and checks that it is ready.
func (c nvmeCluster) addInitiator(node string) {
	c.t.Helper()
	c.Must("POST", "/v1/resource-definitions/vol/resources", initiatorOn(node))
	c.waitUntilIdle()
	if st := c.status(node); st.Progress != model.ProgressReady ||
		!strings.Contains(c.device(node), "cache_vol_00000") {
		c.t.Fatalf("the initiator on %s: %+v, %v", node, st, st.Problem)
	}
}

func (c nvmeCluster) status(node string) *model.ResourceStatus {
	c.t.Helper()
	st, ok := c.World().ResourceStatus.Get("vol", node)
	if !ok {
		c.t.Fatalf("no status was reported for the volume on %s", node)
	}
	return st
}

func (c nvmeCluster) device(node string) string {
	c.t.Helper()
	st := c.status(node)
	if len(st.Volumes) != 1 {
		c.t.Fatalf("volumes on %s: %+v, %v", node, st.Volumes, st.Problem)
	}
	return st.Volumes[0].DevicePath
}

func (c nvmeCluster) writeToCache(node, value string) {
	c.t.Helper()
	if err := c.Node(node).Machine.WriteContent(c.device(node), simhost.KeyUserData, value); err != nil {
		c.t.Fatal(err)
	}
	if got := c.targetData(); got == value {
		c.t.Fatal("the write reached the target immediately, so this test would prove nothing")
	}
}

func (c nvmeCluster) targetData() string {
	return c.Node("n1").Machine.ReadContent(c.device("n1"), simhost.KeyUserData)
}

func (c nvmeCluster) expectData(node, want string) {
	c.t.Helper()
	if got := c.Node(node).Machine.ReadContent(c.device(node), simhost.KeyUserData); got != want {
		c.t.Errorf("the device on %s has %q, want %q", node, got, want)
	}
}

// expectRemoved checks that an initiator has been removed completely and that the target has the given data.
func (c nvmeCluster) expectRemoved(node, want string) {
	c.t.Helper()
	if _, exists := c.World().Resources.Get("vol", node); exists {
		c.t.Fatalf("the initiator on %s was not removed: %+v, %v", node, c.status(node), c.status(node).Problem)
	}
	if got := c.targetData(); got != want {
		c.t.Errorf("the target has %q, want %q", got, want)
	}
	m := c.Node(node).Machine
	for _, pattern := range []string{"/pool/*vol*", "/dev/mapper/*vol*", "/dev/nvme*n*"} {
		if found, err := m.Glob(c.t.Context(), pattern); err != nil || len(found) > 0 {
			c.t.Errorf("leftovers on %s: %v, %v", node, found, err)
		}
	}
}

// reboot power-cycles a host.
func (c nvmeCluster) reboot(node string) {
	n := c.Node(node)
	n.Stop()
	n.Machine.PowerLoss(0)
	n.Machine.Restart()
	n.Start(slog.New(slog.DiscardHandler))
	c.waitUntilIdle()
}

func (c nvmeCluster) requestDeletion(node string) {
	c.Call("DELETE", "/v1/resource-definitions/vol/resources/"+node, nil)
	c.waitUntilIdle()
}

// TestRemoteCache checks a cache on the initiator in front of a volume on another node. Removing the
// initiator must flush the cache to the target, where the next initiator finds the data. No part of the cache
// may be on the target node.
func TestRemoteCache(t *testing.T) {
	forEachCachedStack(t, func(t *testing.T, c nvmeCluster) {
		if got := c.device("n1"); strings.Contains(got, "linstor_writecache") {
			t.Errorf("device path on the target = %s", got)
		}
		if st := c.status("n2"); len(st.Volumes[0].Layers) < 3 || st.Volumes[0].UsableKiB < 65536 {
			t.Errorf("volume status of the initiator = %+v", st.Volumes[0])
		}
		c.writeToCache("n2", "precious")
		for _, call := range []struct{ method, path, want string }{
			{"DELETE", "/v1/nodes/n2/storage-pools/pool", "in use"},
			{"DELETE", "/v1/resource-definitions/vol/resources/n1", "n2"},
		} {
			if status, body := c.Call(call.method, call.path, nil); status < 400 ||
				!strings.Contains(string(body), call.want) {
				t.Errorf("%s %s: %d %s", call.method, call.path, status, body)
			}
		}
		if status, body := c.Call("POST", "/v1/resource-definitions/vol/resources", initiatorOn("n3")); status < 400 ||
			!strings.Contains(string(body), "n2") {
			t.Errorf("creating a second initiator returned %d %s", status, body)
		}
		c.requestDeletion("n2")
		c.expectRemoved("n2", "precious")
		c.addInitiator("n3")
		c.expectData("n3", "precious")
		c.Must("DELETE", "/v1/resource-definitions/vol", nil)
		c.waitUntilIdle()
		if _, exists := c.World().Definitions.Get("vol"); exists {
			t.Error("the definition was not deleted")
		}
	})
}

// TestRemoteCacheAfterReboot checks that a rebooted initiator first connects to the target and then restarts
// the existing cache with its dirty data. Rebooting the target must change nothing.
func TestRemoteCacheAfterReboot(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	forEachCachedStack(t, func(t *testing.T, c nvmeCluster) {
		c.writeToCache("n2", "precious")
		c.Node("n2").Machine.ForgetCommands()
		c.reboot("n2")
		c.expectData("n2", "precious")
		for _, r := range c.Node("n2").Machine.Commands() {
			if strings.Contains(r.String(), "if=/dev/zero") {
				t.Errorf("a device was zeroed after the reboot: %s", r)
			}
		}
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		c.reboot("n1")
		c.expectData("n2", "precious")
		c.requestDeletion("n2")
		c.expectRemoved("n2", "precious")
	})
}

// TestRemoteCacheDeletedWhileDown deletes an initiator while its host is powered off. The dirty data in its
// cache must reach the target before the initiator is removed.
func TestRemoteCacheDeletedWhileDown(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	forEachCachedStack(t, func(t *testing.T, c nvmeCluster) {
		c.writeToCache("n2", "precious")
		n := c.Node("n2")
		n.Stop()
		n.Machine.PowerLoss(0)
		c.waitUntilIdle()
		c.requestDeletion("n2")
		if _, exists := c.World().Resources.Get("vol", "n2"); !exists {
			t.Fatal("the initiator was removed while its satellite was offline")
		}
		n.Machine.Restart()
		n.Start(slog.New(slog.DiscardHandler))
		c.waitUntilIdle()
		c.expectRemoved("n2", "precious")
	})
}

// TestRemoteCacheCrashes cuts the power at each step of removing an initiator. The target must end up with
// all data.
func TestRemoteCacheCrashes(t *testing.T) {
	tools.SkipIfShort(t, "crashes after every step")
	for n := range 12 {
		forEachCachedStack(t, func(t *testing.T, c nvmeCluster) {
			c.writeToCache("n2", "precious")
			m := c.Node("n2").Machine
			m.SetFaults(simhost.AfterChange(n, simhost.Fault{Kind: simhost.PowerLoss, LostChanges: -1}))
			c.requestDeletion("n2")
			m.SetFaults(nil)
			c.reboot("n2")
			c.expectRemoved("n2", "precious")
		})
	}
}

// TestRemoteCacheGrows checks that the cached device grows together with the target.
func TestRemoteCacheGrows(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	forEachCachedStack(t, func(t *testing.T, c nvmeCluster) {
		c.writeToCache("n2", "precious")
		size := int64(131072)
		c.Must("PUT", "/v1/resource-definitions/vol/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: &size})
		c.waitUntilIdle()
		if got := c.status("n2"); got.Progress != model.ProgressReady || got.Volumes[0].UsableKiB < size {
			t.Errorf("after the resize: %+v, %v", got.Volumes, got.Problem)
		}
		c.expectData("n2", "precious")
		c.requestDeletion("n2")
		c.expectRemoved("n2", "precious")
	})
}

// TestRemoteCacheDeletionCanceled checks that no data is lost when a deletion is canceled, or when the
// replica is deactivated and reactivated.
func TestRemoteCacheDeletionCanceled(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	forEachCachedStack(t, func(t *testing.T, c nvmeCluster) {
		c.writeToCache("n2", "precious")
		n := c.Node("n2")
		n.Stop()
		c.requestDeletion("n2")
		c.Must("POST", "/v1/resource-definitions/vol/resources", initiatorOn("n2"))
		n.Start(slog.New(slog.DiscardHandler))
		c.waitUntilIdle()
		c.expectData("n2", "precious")
		c.Must("POST", "/v1/resource-definitions/vol/resources/n2/deactivate", nil)
		c.waitUntilIdle()
		if got := c.targetData(); got != "precious" {
			t.Errorf("after the deactivation the target has %q", got)
		}
		c.Must("POST", "/v1/resource-definitions/vol/resources/n2/activate", nil)
		c.waitUntilIdle()
		c.expectData("n2", "precious")
		c.Must("POST", "/v1/resource-definitions/vol/resources/n2/deactivate", nil)
		c.waitUntilIdle()
		c.requestDeletion("n2")
		c.expectRemoved("n2", "precious")
	})
}

// TestRemoteCacheDeletionCanceledAfterCrash cuts the power at each step of removing an initiator. The
// deletion must still be cancelable without data loss.
func TestRemoteCacheDeletionCanceledAfterCrash(t *testing.T) {
	tools.SkipIfShort(t, "crashes after every step")
	for n := range 8 {
		forEachCachedStack(t, func(t *testing.T, c nvmeCluster) {
			c.writeToCache("n2", "precious")
			m := c.Node("n2").Machine
			m.SetFaults(simhost.AfterChange(n, simhost.Fault{Kind: simhost.PowerLoss, LostChanges: -1}))
			c.requestDeletion("n2")
			m.SetFaults(nil)
			c.Must("POST", "/v1/resource-definitions/vol/resources", initiatorOn("n2"))
			c.reboot("n2")
			c.expectData("n2", "precious")
			c.requestDeletion("n2")
			c.expectRemoved("n2", "precious")
		})
	}
}

// TestRemoteCacheVolumes checks that an added volume gets its own cache, which is removed together with the
// volume.
func TestRemoteCacheVolumes(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	forEachCachedStack(t, func(t *testing.T, c nvmeCluster) {
		c.writeToCache("n2", "precious")
		c.Must("POST", "/v1/resource-definitions/vol/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
		c.waitUntilIdle()
		if st := c.status("n2"); st.Progress != model.ProgressReady || len(st.Volumes) != 2 ||
			!strings.Contains(st.Volumes[1].DevicePath, "cache_vol_00001") {
			t.Fatalf("with a second volume: %+v, %v", st, st.Problem)
		}
		if err := c.Node("n2").Machine.WriteContent(c.status("n2").Volumes[1].DevicePath, simhost.KeyUserData,
			"disposable"); err != nil {
			t.Fatal(err)
		}
		c.Must("DELETE", "/v1/resource-definitions/vol/volume-definitions/1", nil)
		c.waitUntilIdle()
		if d, _ := c.World().Definitions.Get("vol"); len(d.Volumes) != 1 {
			t.Fatalf("the volume was not deleted: %+v, %v", c.status("n2"), c.status("n2").Problem)
		}
		c.expectData("n2", "precious")
		c.requestDeletion("n2")
		c.expectRemoved("n2", "precious")
	})
}
