package clustertest

import (
	"errors"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// PairPool is the name of the storage pool that CreatePair creates.
const PairPool = "store"

// CreatePair creates a storage pool of the given kind on n1 and n2, and resource "data" with the given
// properties and a replica in each of these pools. Regardless of the kind, both hosts get the directory
// /pool/in, the volume group "vg" and the ZFS pool "tank". CreatePair returns the simulated LVM and ZFS of
// each node.
func (c *Cluster) CreatePair(
	kind v1.ProviderKind, props map[string]string,
) (lvm map[string]*simhost.LVM, zfs map[string]*simhost.ZFS) {
	c.t.Helper()
	backing := map[v1.ProviderKind]string{
		v1.ProviderKindFileThin: "/pool/in",
		v1.ProviderKindLvm:      "vg",
		v1.ProviderKindLvmThin:  "vg/thin",
		v1.ProviderKindZfs:      "tank",
		v1.ProviderKindZfsThin:  "tank",
	}[kind]
	lvm, zfs = map[string]*simhost.LVM{}, map[string]*simhost.ZFS{}
	for _, n := range []string{"n1", "n2"} {
		m := c.Node(n).Machine
		m.AddDisk("/dev/vdb", "b", 64<<30)
		m.AddDisk("/dev/vdc", "c", 64<<30)
		m.MakeDir("/pool/in")
		lvm[n], zfs[n] = simhost.NewLVM(m), simhost.NewZFS(m)
		if err := errors.Join(lvm[n].AddVG("vg", "/dev/vdb"), zfs[n].AddPool("tank", "/dev/vdc")); err != nil {
			c.t.Fatal(err)
		}
		if kind == v1.ProviderKindLvmThin {
			if err := lvm[n].AddThinPool("vg", "thin"); err != nil {
				c.t.Fatal(err)
			}
		}
		c.Must("PUT", "/v1/nodes/"+n+"/reconnect", nil)
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: PairPool, ProviderKind: kind,
			Props: map[string]string{model.KeyPoolBacking: backing}})
	}
	c.DefineResource("data", props)
	for _, n := range []string{"n1", "n2"} {
		c.Must("POST", "/v1/resource-definitions/data/resources", []v1.ResourceCreate{ReplicaRequest(n, PairPool)})
	}
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	return lvm, zfs
}
