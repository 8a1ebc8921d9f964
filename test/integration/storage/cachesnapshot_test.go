package storage_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const cachedPath = "/v1/resource-definitions/data"

// withCachedVolume runs a test on resource "data", which has the given layers and a disk on n1.
func withCachedVolume(t *testing.T, stack, mode string, test func(*testing.T, *clustertest.Cluster)) {
	t.Helper()
	t.Run(stack+" "+mode, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 1)
			defer c.Close()
			n := c.Node("n1")
			n.Stop()
			simhost.NewCaches(n.Machine)
			n.Start(c.Logger())
			time.Sleep(time.Minute) // simulated time
			c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
			c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{OverrideProps: map[string]string{
				"Writecache/PoolName": "pool", "Writecache/Size": "20%",
				"Cache/CachePool": "pool", "Cache/OpMode": mode}})
			d := &v1.ResourceDefinition{Name: "data"}
			for l := range strings.SplitSeq(stack, ",") {
				d.LayerData = append(d.LayerData, v1.ResourceDefinitionLayer{Type: v1.LayerType(l)})
			}
			c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: d})
			c.Must("POST", cachedPath+"/volume-definitions",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
			c.Must("POST", cachedPath+"/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
			test(t, c)
		})
	})
}

func TestSnapshotOfACachedVolumeHasAllWrites(t *testing.T) {
	for _, stack := range []string{
		"DRBD,WRITECACHE,STORAGE", "CACHE,STORAGE", "DRBD,WRITECACHE,CACHE,STORAGE", "DRBD,WRITECACHE,LUKS,STORAGE",
	} {
		withCachedVolume(t, stack, "writethrough", func(t *testing.T, c *clustertest.Cluster) {
			write := func(value string) {
				err := c.Node("n1").Machine.WriteContent(c.DevicePath("data", "n1"), simhost.KeyUserData, value)
				if err != nil {
					t.Fatal(err)
				}
			}
			before, _ := c.World().Resources.Get("data", "n1")
			write("first")
			c.Must("POST", cachedPath+"/snapshots", v1.Snapshot{Name: "s1"})
			write("second")
			restore := c.NewRestoreTarget("restored")
			c.Must("POST", cachedPath+"/snapshot-restore-volume-definition/s1", restore)
			c.Must("POST", cachedPath+"/snapshot-restore-resource/s1", restore)
			status, body := c.Call("POST", cachedPath+"/clone", v1.ResourceDefinitionCloneRequest{Name: "clone"})
			if status != http.StatusCreated {
				t.Fatalf("the clone has failed: %s", body)
			}
			time.Sleep(time.Minute) // simulated time
			write("third")
			c.Must("POST", cachedPath+"/snapshot-rollback/s1", v1.SnapshotRollback{})
			time.Sleep(time.Minute) // simulated time
			c.ExpectData("restored", "first", "n1")
			c.ExpectData("clone", "second", "n1")
			c.ExpectData("data", "first", "n1")
			if after, _ := c.World().Resources.Get("data", "n1"); !slices.Equal(after.Stack, before.Stack) {
				t.Errorf("the rollback has changed the layers to %s", after.Stack)
			}
		})
	}
}

func TestSnapshotIsRefusedIfTheCacheCannotBeWrittenBack(t *testing.T) {
	causes := map[string]string{"WRITECACHE,STORAGE": "without DRBD", "DRBD,CACHE,STORAGE": "writeback"}
	for stack, cause := range causes {
		withCachedVolume(t, stack, "writeback", func(_ *testing.T, c *clustertest.Cluster) {
			c.ExpectRejected("POST", cachedPath+"/snapshots", v1.Snapshot{Name: "s1"}, cause)
		})
	}
}

// The running device keeps its mode when the property changes.
func TestSnapshotIsRefusedWhileTheCacheStillWritesBack(t *testing.T) {
	withCachedVolume(t, "DRBD,CACHE,STORAGE", "writeback", func(_ *testing.T, c *clustertest.Cluster) {
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{OverrideProps: map[string]string{"Cache/OpMode": "writethrough"}})
		c.ExpectRejected("POST", cachedPath+"/snapshots", v1.Snapshot{Name: "s1"}, "writeback")
	})
}

func TestRollbackIsRefusedIfTheCacheCannotBeCreatedAgain(t *testing.T) {
	withCachedVolume(t, "DRBD,WRITECACHE,STORAGE", "writethrough", func(_ *testing.T, c *clustertest.Cluster) {
		c.Must("POST", cachedPath+"/snapshots", v1.Snapshot{Name: "s1"})
		c.WriteData("n1", "newer")
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{DeleteProps: []string{"Writecache/PoolName"}})
		c.ExpectRejected("POST", cachedPath+"/snapshot-rollback/s1", v1.SnapshotRollback{}, "Writecache/PoolName")
		c.ExpectReads("newer", "n1")
	})
}
