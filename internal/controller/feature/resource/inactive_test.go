package resource_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestGrowWhileInactive resizes a volume while all replicas are inactive. The new size must take effect when
// they are reactivated.
func TestGrowWhileInactive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		for _, n := range []string{"n1", "n2"} {
			c.Must("POST", "/v1/resource-definitions/data/resources/"+n+"/deactivate", nil)
		}
		start := time.Now()
		size := int64(2 << 20)
		c.Must("PUT", "/v1/resource-definitions/data/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: &size})
		if elapsed := time.Since(start); elapsed > 10*time.Second {
			t.Errorf("the request waited %s for inactive replicas", elapsed)
		}
		for _, n := range []string{"n1", "n2"} {
			c.Must("POST", "/v1/resource-definitions/data/resources/"+n+"/activate", nil)
		}
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		time.Sleep(2 * time.Minute) // simulated time
		for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources") {
			if got := *r.Volumes[0].UsableSizeKiB; got < size {
				t.Errorf("the replica on %s has %d KiB, want %d", r.NodeName, got, size)
			}
		}
	})
}

// TestDisklessSizeUnknownUntilDiskIsActive adds a diskless replica while the only diskful replica is
// inactive. Its device must have size zero until the diskful replica is reactivated.
func TestDisklessSizeUnknownUntilDiskIsActive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		one := v1.FlexInt(1)
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
			Name:         "one",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &one},
		})
		c.Spawn("one", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate"})
		c.Must("POST", "/v1/resource-definitions/data/resources/n1/deactivate", nil)
		c.ExpectActionableError("POST", "/v1/resource-definitions/data/resources/n2/make-available", nil,
			"cannot be written yet")
		n2 := c.Node("n2")
		if got := n2.Machine.DeviceSize(clustertest.DRBDDevice); got != 0 {
			t.Errorf("device size before any peer has reported it = %d, want 0", got)
		}
		c.Must("POST", "/v1/resource-definitions/data/resources/n1/activate", nil)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "Diskless"})
		if got, want := n2.Machine.DeviceSize(clustertest.DRBDDevice), c.Node("n1").
			Machine.DeviceSize(clustertest.DRBDDevice); got != want || want <= 0 {
			t.Errorf("the diskless device has %d bytes, the diskful device %d", got, want)
		}
	})
}
