package resource_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestQueriedSizeCanBeSpawned checks that query-size-info returns exactly the largest size that can be
// spawned, and that each additional layer reduces it.
func TestQueriedSizeCanBeSpawned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		last := int64(0)
		for i, stack := range [][]string{{"drbd", "luks", "storage"}, {"drbd", "storage"}, {"storage"}} {
			name, count := fmt.Sprint("sized", i), v1.FlexInt(2)
			filter := &v1.AutoSelectFilter{PlaceCount: &count, LayerStack: stack}
			c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: name, SelectFilter: filter})
			var info v1.QuerySizeInfoResponse
			if status, body := c.Call("POST", "/v1/resource-groups/"+name+"/query-size-info",
				v1.QuerySizeInfoRequest{}); json.Unmarshal(body, &info) != nil || info.SpaceInfo == nil {
				t.Fatalf("%v: %d %s", stack, status, body)
			}
			maxKiB := info.SpaceInfo.MaxVlmSizeInKiB
			if maxKiB <= last {
				t.Errorf("%v: maximum size is %d KiB, want more than the %d KiB of the deeper stack",
					stack, maxKiB, last)
			}
			last = maxKiB
			spawn := v1.ResourceGroupSpawn{ResourceDefinitionName: "most", VolumeSizes: []int64{maxKiB + 1}}
			if status, body := c.Call("POST", "/v1/resource-groups/"+name+"/spawn",
				spawn); status < http.StatusBadRequest {
				t.Errorf("%v: spawning more than %d KiB returned %d %s", stack, maxKiB, status, body)
			}
			spawn.VolumeSizes[0] = maxKiB
			c.Must("POST", "/v1/resource-groups/"+name+"/spawn", spawn)
			c.Must("DELETE", "/v1/resource-definitions/most", nil)
			time.Sleep(time.Minute) // simulated time
		}
	})
}

// TestInvalidMetadataPool checks that an unusable pool for DRBD metadata is rejected with an error that names
// the property, and that nothing is left behind.
func TestInvalidMetadataPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		const meta = "StorPoolNameDrbdMeta"
		for pool, want := range map[string][]string{
			"nowhere":                 {meta, "does not exist on node 'n1'", ".internal"},
			model.DefaultDisklessPool: {meta, "DISKLESS", ".internal"},
		} {
			c.Must("PUT", "/v1/resource-groups/two",
				v1.ResourceGroupModify{OverrideProps: map[string]string{meta: pool}})
			c.ExpectRejected("POST", "/v1/resource-groups/two/spawn", v1.ResourceGroupSpawn{
				ResourceDefinitionName: "data",
				VolumeSizes:            []int64{1 << 20},
			}, want...)
		}
		c.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{DeleteProps: []string{meta}})
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	})
}
