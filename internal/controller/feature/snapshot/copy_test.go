package snapshot_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// withSource returns a cluster whose resource "data" holds "payload" in a pool of the given kind. The nodes also
// have the file pool "pool".
func withSource(t *testing.T, kind v1.ProviderKind) *clustertest.Cluster {
	c := clustertest.WithDRBD(t, 2)
	c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	c.CreatePair(kind, nil)
	err := c.Node("n1").Machine.WriteContent(c.DevicePath("data", "n1"), simhost.KeyUserData, "payload")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func layers(list string) (out []v1.LayerType) {
	for l := range strings.SplitSeq(strings.ToUpper(list), ",") {
		out = append(out, v1.LayerType(l))
	}
	return out
}

func lastOperation(c *clustertest.Cluster) v1.Operation {
	return cluster.Get[[]v1.Operation](c, "/v1/operations")[0]
}

// TestCopyBetweenPoolsAndLayers passes the data along a chain of clones that changes the pool or the layers in
// each step. No resync may be needed unless the ciphertext is copied, and no clone may be smaller than its source.
func TestCopyBetweenPoolsAndLayers(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindLvm, v1.ProviderKindLvmThin, v1.ProviderKindZfsThin} {
		t.Run(string(kind), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := withSource(t, kind)
				defer c.Close()
				source, m := "data", c.Node("n1").Machine
				for i, step := range []struct{ pool, layers string }{
					{"", "drbd,storage"},
					{"pool", "drbd,storage"},
					{clustertest.PairPool, "drbd,luks,storage"},
					{"pool", "drbd,luks,storage"},
					{clustertest.PairPool, "storage"},
					{"", "drbd,storage"},
				} {
					name := fmt.Sprint("clone", i)
					in := v1.ResourceDefinitionCloneRequest{Name: name, StoragePool: step.pool,
						LayerList: layers(step.layers)}
					if i >= 4 {
						in.Node = "n1"
					}
					c.Network.HoldResync(i != 3)
					started := mustClone(t, c, source, in)
					time.Sleep(time.Minute) // simulated time
					op := lastOperation(c)
					if op.State != v1.OperationSucceeded || cloneStatus(c, started.Location) != "COMPLETE" {
						t.Fatalf("%s: %+v", name, op)
					}
					if c.ExpectData(name, "payload", "n1"); in.Node == "" {
						c.AwaitDisks(name, map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
						c.ExpectData(name, "payload", "n2")
					}
					r, _ := c.World().Resources.Get(name, "n1")
					if step.pool != "" && r.Volumes[0].Pool != step.pool {
						t.Errorf("%s is in pool %s", name, r.Volumes[0].Pool)
					}
					got, want := m.DeviceSize(c.DevicePath(name, "n1")), m.DeviceSize(c.DevicePath(source, "n1"))
					if got < want {
						t.Errorf("%s has %d bytes, but its source has %d", name, got, want)
					}
					source = name
				}
				expectNothingLeft(t, c)
			})
		})
	}
}

// expectNothingLeft checks that the copies have left no snapshots, decrypted devices or progress files.
func expectNothingLeft(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	if left := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(left) > 0 {
		t.Errorf("leftover snapshots: %+v", left)
	}
	for _, n := range []string{"n1", "n2"} {
		m := c.Node(n).Machine
		for _, device := range []string{"/dev/vg/data_00000_CF_copy", "/dev/vg/data_00000_CF_clone0"} {
			if m.DeviceSize(device) >= 0 {
				t.Errorf("%s has %s", n, device)
			}
		}
		for _, pattern := range []string{"/dev/mapper/holdfast-copy-*", "/var/lib/copy-*"} {
			if left, err := m.Glob(t.Context(), pattern); err != nil || len(left) > 0 {
				t.Errorf("%s has %v (%v)", n, left, err)
			}
		}
	}
}

// startSlowCopy starts an encrypting clone that takes about a minute.
func startSlowCopy(t *testing.T, c *clustertest.Cluster) v1.Operation {
	mustClone(t, c, "data", v1.ResourceDefinitionCloneRequest{Name: "copy", LayerList: layers("drbd,luks,storage"),
		OverrideProps: map[string]string{"Clone/MaxRate": "1024"}})
	time.Sleep(10 * time.Second) // simulated time
	op := lastOperation(c)
	hasProgress := op.Progress != nil && op.Progress.Percent > 0 && op.Progress.RemainingMS > 0
	if op.State != v1.OperationRunning || !hasProgress {
		t.Fatalf("operation = %+v, progress = %+v", op, op.Progress)
	}
	if path := c.DevicePath("copy", "n1"); path != "" {
		t.Fatalf("the incomplete clone has the device %s", path)
	}
	if found := c.Diagnosis("copy").Findings; len(found) != 1 || found[0].Kind != v1.DoctorCopying {
		t.Errorf("findings = %+v", found)
	}
	if files, err := c.Node("n1").Machine.Glob(t.Context(), "/var/lib/copy-*"); len(files) != 1 {
		t.Fatalf("progress files: %v, %v", files, err)
	}
	return op
}

func TestInterruptedCopy(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	cancel := func(c *clustertest.Cluster, id string) { c.Must("POST", "/v1/operations/"+id+"/cancel", nil) }
	tests := map[string]struct {
		interrupt func(c *clustertest.Cluster, id string)
		want      v1.OperationState
	}{
		"reboot": {func(c *clustertest.Cluster, _ string) { c.Reboot("n1") }, v1.OperationSucceeded},
		"cancel": {cancel, v1.OperationCanceled},
		"cancel while a node is offline": {func(c *clustertest.Cluster, id string) {
			c.Node("n1").Stop()
			time.Sleep(time.Minute) // simulated time
			c.Call("POST", "/v1/operations/"+id+"/cancel", nil)
			c.Reboot("n1")
		}, v1.OperationCanceled},
		"clone deleted": {func(c *clustertest.Cluster, _ string) {
			c.Must("DELETE", "/v1/resource-definitions/copy", nil)
		}, v1.OperationCanceled},
		"source deleted": {func(c *clustertest.Cluster, _ string) {
			c.ExpectRejected("DELETE", "/v1/resource-definitions/data", nil, "snapshot")
			c.ExpectRejected("DELETE", "/v1/resource-definitions/data/snapshots/CF_copy", nil, "copy")
		}, v1.OperationSucceeded},
		"empty disk added": {func(c *clustertest.Cluster, _ string) {
			c.AddNode("n3", 64<<20)
			c.Register("n3")
			c.ExpectRejected("POST", "/v1/resource-definitions/copy/resources",
				[]v1.ResourceCreate{clustertest.ReplicaRequest("n3", "pool")}, "still being copied")
		}, v1.OperationSucceeded},
		"volume deleted": {func(c *clustertest.Cluster, _ string) {
			c.Must("DELETE", "/v1/resource-definitions/copy/volume-definitions/0", nil)
		}, v1.OperationFailed},
		"write error": {func(c *clustertest.Cluster, _ string) {
			c.Node("n2").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
				if p.Op == simhost.OpWrite && strings.HasPrefix(p.Path, "/dev/") {
					return simhost.Fault{Kind: simhost.Fail}
				}
				return simhost.Fault{}
			}))
		}, v1.OperationFailed},
	}
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := withSource(t, v1.ProviderKindLvm)
				defer c.Close()
				tests[name].interrupt(c, startSlowCopy(t, c).ID)
				time.Sleep(5 * time.Minute) // simulated time
				op := lastOperation(c)
				_, exists := c.World().Definitions.Get("copy")
				if op.State != tests[name].want || exists != (op.State == v1.OperationSucceeded) {
					t.Fatalf("the clone exists: %t; operation: %+v", exists, op)
				}
				if exists {
					c.ExpectData("copy", "payload", "n1", "n2")
				}
				c.ExpectData("data", "payload", "n1", "n2")
				expectNothingLeft(t, c)
			})
		})
	}
}

func TestRejectedCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSource(t, v1.ProviderKindLvm)
		defer c.Close()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Machine.MakeDir("/tiny")
			c.Node(n).Machine.MountFS("/tiny", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 20})
			c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "tiny",
				ProviderKind: v1.ProviderKindFile, Props: map[string]string{model.KeyPoolBacking: "/tiny"}})
		}
		for want, in := range map[string]v1.ResourceDefinitionCloneRequest{
			"enough space":   {StoragePool: "tiny"},
			"nowhere":        {StoragePool: "nowhere"},
			"no local block": {StoragePool: "DfltDisklessStorPool"},
			"contains NVME":  {LayerList: layers("nvme,storage"), Node: "n1"},
			"not encrypted":  {VolumePassphrases: []string{"secret"}},
		} {
			in.Name = "copy"
			c.ExpectRejected("POST", "/v1/resource-definitions/data/clone", in, want)
			time.Sleep(time.Minute) // simulated time
			if _, exists := c.World().Definitions.Get("copy"); exists {
				t.Fatalf("%s: the clone exists", want)
			}
		}
		if ops := cluster.Get[[]v1.Operation](c, "/v1/operations"); len(ops) > 0 {
			t.Errorf("refused requests have created operations: %+v", ops)
		}
		c.ExpectRejected("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"}, "does not support")
		expectNothingLeft(t, c)
	})
}

// TestCloneKeepsTheEncryptionOfItsReplicas covers a replica that has other layers than its definition.
func TestCloneKeepsTheEncryptionOfItsReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{
				Name: "mixed", LayerData: []v1.ResourceDefinitionLayer{{Type: "DRBD"}, {Type: "STORAGE"}}}})
		c.Must("POST", "/v1/resource-definitions/mixed/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 8192}})
		replica := clustertest.ReplicaRequest("n1", "pool")
		replica.LayerList = layers("drbd,luks,storage")
		c.Must("POST", "/v1/resource-definitions/mixed/resources", []v1.ResourceCreate{replica})
		mustClone(t, c, "mixed", v1.ResourceDefinitionCloneRequest{Name: "copy"})
		if r, _ := c.World().Resources.Get("copy", "n1"); !model.HasLayer(r.Stack, v1.LayerTypeLuks) {
			t.Errorf("the clone has the layers %v", r.Stack)
		}
	})
}

func TestCopyingRestoreWithoutDRBD(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSource(t, v1.ProviderKindLvmThin)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{
			ResourceDefinition: &v1.ResourceDefinition{Name: "plain",
				LayerData: []v1.ResourceDefinitionLayer{{Type: "STORAGE"}}}})
		c.Must("POST", "/v1/resource-definitions/data/snapshot-restore-resource/s1", v1.SnapshotRestore{
			ToResource: "plain", Nodes: []string{"n1"},
			StorPoolRename: map[string]string{clustertest.PairPool: "pool"}})
		time.Sleep(time.Minute) // simulated time
		if op := lastOperation(c); op.Kind != "snapshot-restore" || op.State != v1.OperationSucceeded {
			t.Errorf("operation = %+v", op)
		}
		c.ExpectData("plain", "payload", "n1")
	})
}

func TestCopyThatLosesAReplicaWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSource(t, v1.ProviderKindLvm)
		defer c.Close()
		startSlowCopy(t, c)
		c.Node("n2").Stop()
		time.Sleep(10 * time.Second) // simulated time
		c.Must("DELETE", "/v1/nodes/n2/lost", nil)
		time.Sleep(3 * time.Minute) // simulated time
		if op := lastOperation(c); op.State != v1.OperationSucceeded || len(op.Warnings) != 1 {
			t.Errorf("operation = %+v", op)
		}
	})
}

// TestCopySurvivesDeletionOfEitherReplica copies ciphertext, so that one of the new replicas must sync from the
// other.
func TestCopySurvivesDeletionOfEitherReplica(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for deleted, kept := range map[string]string{"n1": "n2", "n2": "n1"} {
		synctest.Test(t, func(t *testing.T) {
			c := withSource(t, v1.ProviderKindLvm)
			defer c.Close()
			encrypted := v1.ResourceDefinitionCloneRequest{Name: "source", LayerList: layers("drbd,luks,storage")}
			mustClone(t, c, "data", encrypted)
			time.Sleep(time.Minute) // simulated time
			mustClone(t, c, "source", v1.ResourceDefinitionCloneRequest{Name: "copy", StoragePool: "pool",
				OverrideProps: map[string]string{"Clone/MaxRate": "1"}})
			c.Node(deleted).Disconnect()
			time.Sleep(10 * time.Second) // simulated time
			if op := lastOperation(c); op.State != v1.OperationRunning {
				t.Fatalf("operation = %+v", op)
			}
			replica := "/v1/resource-definitions/copy/resources/" + deleted
			c.ExpectRejected("POST", replica+"/deactivate", nil, "still creating its volumes")
			c.Must("DELETE", replica, nil)
			c.Must("PUT", "/v1/resource-definitions/copy",
				v1.ResourceDefinitionModify{DeleteProps: []string{"Clone/MaxRate"}})
			time.Sleep(5 * time.Minute) // simulated time
			if op := lastOperation(c); op.State != v1.OperationSucceeded {
				t.Fatalf("operation = %+v", op)
			}
			c.ExpectData("copy", "payload", kept)
			c.ExpectRejected("POST", replica+"/make-available", nil, "cannot be resumed")
		})
	}
}

func TestInternalMetadataDoesNotOverwriteData(t *testing.T) {
	for name, path := range map[string]string{"copy": "snapshot-restore-resource", "data": "snapshot-rollback"} {
		synctest.Test(t, func(t *testing.T) {
			const data, key = "/v1/resource-definitions/data", "StorPoolNameDrbdMeta"
			c := clustertest.WithDRBD(t, 2)
			defer c.Close()
			c.CreatePair(v1.ProviderKindLvmThin, map[string]string{key: clustertest.PairPool})
			m := c.Node("n1").Machine
			want := m.DeviceSize(c.DevicePath("data", "n1"))
			c.Must("POST", data+"/snapshots", v1.Snapshot{Name: "s1"})
			c.Must("PUT", data, v1.ResourceDefinitionModify{DeleteProps: []string{key}})
			var body any
			if name != "data" {
				body = c.NewRestoreTarget(name)
			}
			c.Must("POST", data+"/"+path+"/s1", body)
			time.Sleep(time.Minute) // simulated time
			if got := m.DeviceSize(c.DevicePath(name, "n1")); got < want || want <= 0 {
				t.Errorf("%s has %d bytes, but its snapshot has %d", name, got, want)
			}
		})
	}
}

// expectCloneRejected checks that a clone of "data" into a pool is refused, and leaves nothing behind.
func expectCloneRejected(t *testing.T, c *clustertest.Cluster, pool, want string) {
	t.Helper()
	c.ExpectRejected("POST", "/v1/resource-definitions/data/clone",
		v1.ResourceDefinitionCloneRequest{Name: "copy", StoragePool: pool}, want)
	if _, exists := c.World().Definitions.Get("copy"); exists || c.World().Snapshots.Len() > 0 {
		t.Error("the clone or its snapshot was left behind")
	}
}

func TestCopyToLargerSectorsIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSource(t, v1.ProviderKindLvmThin)
		defer c.Close()
		_, err := c.Controller().Engine().Do(t.Context(), "test", func(tx *model.Tx) error {
			st, _ := tx.PoolStatus.Get("n2", "pool")
			next := *st
			next.MinIOSizeBytes = 4096
			tx.SetPoolStatus(&next)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		expectCloneRejected(t, c, "pool", "has sectors of 4096 bytes")
	})
}

func TestTwoCopiesToSharedPoolAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSource(t, v1.ProviderKindLvmThin)
		defer c.Close()
		for _, node := range []string{"n1", "n2"} {
			m := c.Node(node).Machine
			m.AddDisk("/dev/vdd", "lun", 8<<30)
			if _, err := hostio.RunChecked(t.Context(), m, hostio.Command("vgcreate", "--config",
				`devices { filter=["r|^/dev/drbd.*|"] }`, "--shared", "san", "/dev/vdd")); err != nil {
				t.Fatal(err)
			}
			c.Must("POST", "/v1/nodes/"+node+"/storage-pools", v1.StoragePool{StoragePoolName: "san",
				ProviderKind: v1.ProviderKindLvm, SharedSpace: "array", ExternalLocking: true,
				Props: map[string]string{model.KeyPoolBacking: "san"}})
		}
		expectCloneRejected(t, c, "san", "is shared")
	})
}
