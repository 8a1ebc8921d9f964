package mixing_test

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// mixedStorageCluster returns a cluster with an LVM thin pool on n1, a ZFS pool on n2 and both on n3, in
// addition to the file pools.
func mixedStorageCluster(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 3)
	for _, n := range []string{"n1", "n3"} {
		m := c.Node(n).Machine
		m.AddDisk("/dev/vdb", "b", 64<<30)
		lvm := simhost.NewLVM(m)
		if err := lvm.AddVG("vg", "/dev/vdb"); err != nil {
			t.Fatal(err)
		}
		if err := lvm.AddThinPool("vg", "thin"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "lvm",
			ProviderKind: v1.ProviderKindLvmThin, Props: map[string]string{model.KeyPoolBacking: "vg/thin"}})
	}
	for _, n := range []string{"n2", "n3"} {
		m := c.Node(n).Machine
		m.AddDisk("/dev/vdc", "c", 64<<30)
		if err := simhost.NewZFS(m).AddPool("tank", "/dev/vdc"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "zfs",
			ProviderKind: v1.ProviderKindZfsThin, Props: map[string]string{model.KeyPoolBacking: "tank"}})
	}
	for _, n := range []string{"n1", "n2", "n3"} {
		c.Must("PUT", "/v1/nodes/"+n+"/reconnect", nil)
	}
	// Wait for the satellites to report the new tools and pools.
	time.Sleep(time.Minute) // simulated time
	return c
}

// TestMixedStorage checks that replicas can use different kinds of storage only if the user has allowed it
// and fixed the device size. Every way of adding a disk must follow this rule.
func TestMixedStorage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := mixedStorageCluster(t)
		defer c.Close()
		const allow, exact, rd = "AllowMixingStoragePoolDriver", "DrbdOptions/ExactSize", "/v1/resource-definitions/"
		both := []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "lvm"), clustertest.ReplicaRequest("n2", "zfs")}
		c.DefineResource("data", nil)
		c.ExpectRejected("POST", rd+"data/resources", both, allow, "LVM_THIN", "ZFS_THIN")
		c.ExpectRejected("POST", rd+"data/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "lvm"), clustertest.ReplicaRequest("n2", "pool")},
			"FILE_THIN")
		c.Must("PUT", rd+"data", v1.ResourceDefinitionModify{OverrideProps: map[string]string{allow: "true"}})
		c.ExpectRejected("POST", rd+"data/resources", both, exact)
		c.Must("PUT", rd+"data", v1.ResourceDefinitionModify{OverrideProps: map[string]string{exact: "true"}})
		c.Must("POST", rd+"data/resources", both)
		c.Must("POST", rd+"data/resources/n3/make-available", v1.ResourceMakeAvailable{})
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		c.Must("PUT", rd+"data/resources/n3/toggle-disk/diskful/zfs", nil)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources=data") {
			if got := *r.Volumes[0].UsableSizeKiB; got != 65540 && got != 65537 {
				t.Errorf("%s has %d KiB", r.NodeName, got)
			}
		}
		c.Must("PUT", rd+"data", v1.ResourceDefinitionModify{DeleteProps: []string{allow}})
		add := v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65537}}
		c.ExpectRejected("POST", rd+"data/volume-definitions", add, allow)

		// ExactSize cannot be enabled for a device that is already larger than its definition, because that
		// would truncate it. The disks of such a resource must therefore all remain of one kind.
		c.DefineResource("plain", map[string]string{allow: "true"})
		c.Must("POST", rd+"plain/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "lvm")})
		c.Must("POST", rd+"plain/resources/n2/make-available", v1.ResourceMakeAvailable{})
		c.AwaitDisks("plain", map[string]string{"n1": "UpToDate", "n2": "Diskless"})
		c.ExpectRejected("PUT", rd+"plain/resources/n2/toggle-disk/diskful/zfs", nil, exact)
		c.ExpectRejected("PUT", rd+"plain",
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{exact: "true"}}, exact, "65537")
		c.ExpectRejected("PUT", "/v1/resource-groups/DfltRscGrp",
			v1.ResourceGroupModify{OverrideProps: map[string]string{exact: "true"}}, exact, "plain")
	})
}

// TestMixedStorageAutoplace checks that the placer follows the same rule as explicit placement.
func TestMixedStorageAutoplace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := mixedStorageCluster(t)
		defer c.Close()
		count := v1.FlexInt(2)
		group := v1.ResourceGroup{
			Name: "mixed",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count, NodeNameList: []string{"n1", "n2"},
				StoragePoolList: []string{"lvm", "zfs"}},
		}
		c.Must("POST", "/v1/resource-groups", group)
		spawn := v1.ResourceGroupSpawn{ResourceDefinitionName: "web", VolumeSizes: []int64{65536}}
		c.ExpectRejected("POST", "/v1/resource-groups/mixed/spawn", spawn, "AllowMixingStoragePoolDriver",
			"DrbdOptions/ExactSize")
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{OverrideProps: map[string]string{"AllowMixingStoragePoolDriver": "true"}})
		c.Must("PUT", "/v1/resource-groups/mixed",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"DrbdOptions/ExactSize": "true"}})
		c.Must("POST", "/v1/resource-groups/mixed/spawn", spawn)
		time.Sleep(time.Minute) // simulated time
		got := c.DiskStates("web")
		if got["n1"] != "UpToDate" || got["n2"] != "UpToDate" {
			t.Errorf("disk states = %v", got)
		}
	})
}

// TestMixedStorageChecksAllVolumes checks that the placer considers the storage of all volumes, not only the
// first, and reports this as the reason.
func TestMixedStorageChecksAllVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := mixedStorageCluster(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "db"}})
		for _, pool := range []string{"lvm", "zfs"} {
			c.Must("POST", "/v1/resource-definitions/db/volume-definitions",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{
					SizeKiB: 65536, Props: map[string]string{"StorPoolName": pool}}})
		}
		c.Must("POST", "/v1/resource-definitions/db/resources",
			[]v1.ResourceCreate{{Resource: &v1.Resource{NodeName: "n3"}}})
		count := v1.FlexInt(2)
		filter := v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{
			PlaceCount:      &count,
			StoragePoolList: []string{"lvm", "zfs"},
		}}
		const path = "/v1/resource-definitions/db/autoplace"
		_, body := c.Call("POST", path+"?dry_run=true", filter)
		var plan v1.Plan
		if err := json.Unmarshal(body, &plan); err != nil {
			t.Fatalf("%v: %s", err, body)
		}
		evaluated := 0
		for _, v := range plan.Placement {
			if pool := v.Node + "/" + v.StoragePool; pool == "n1/lvm" || pool == "n2/zfs" {
				evaluated++
				if v.Decision != "rejected" || v.Code != "mixing_not_allowed" ||
					!strings.Contains(v.Reason, "ZFS_THIN on node n3") {
					t.Errorf("%s/%s is %s: %s (%s)", v.Node, v.StoragePool, v.Decision, v.Reason, v.Code)
				}
			}
		}
		if evaluated != 2 {
			t.Errorf("%d of 2 pools were evaluated: %s", evaluated, body)
		}
		c.ExpectRejected("POST", path, filter, "AllowMixingStoragePoolDriver")
	})
}
