package lifecycle_test

import (
	"encoding/json"
	"maps"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestDerivedFieldsForClients checks that responses include the derived fields that clients depend on, and
// that sending these fields back unchanged has no effect.
func TestDerivedFieldsForClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("two", "data")

		c.Must("PUT", "/v1/resource-groups/two",
			v1.ResourceGroupModify{SelectFilter: &v1.AutoSelectFilter{StoragePoolList: []string{"pool"}}})
		if f := cluster.Get[v1.ResourceGroup](c, "/v1/resource-groups/two").SelectFilter; f.StoragePool != "pool" {
			t.Errorf("storage_pool is not set to the filter's only pool: %+v", f)
		}
		c.Must("PUT", "/v1/resource-groups/two",
			v1.ResourceGroupModify{SelectFilter: &v1.AutoSelectFilter{StoragePoolList: []string{"pool", "more"}}})
		if f := cluster.Get[v1.ResourceGroup](c, "/v1/resource-groups/two").SelectFilter; f.StoragePool != "" {
			t.Errorf("storage_pool is set although the filter has two pools: %+v", f)
		}

		n := cluster.Get[v1.Node](c, "/v1/nodes/n1")
		if n.Props["CurStltConnName"] != n.NetInterfaces[0].Name {
			t.Errorf("CurStltConnName is not the active interface: %v", n.Props)
		}
		props := maps.Clone(n.Props)
		props["Aux/x"] = "y"
		c.Must("PUT", "/v1/nodes/n1", v1.NodeModify{OverrideProps: props})
		if list := cluster.Get[[]v1.Node](c, "/v1/nodes?props=Aux/x&props=CurStltConnName"); len(list) != 1 {
			t.Errorf("nodes filtered by properties = %+v", list)
		}

		replicas := 0
		for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources") {
			if r.Props[model.KeyPool] != r.Volumes[0].StoragePoolName {
				t.Errorf("%s on %s: properties %v do not match pool %s",
					r.Name, r.NodeName, r.Props, r.Volumes[0].StoragePoolName)
			}
			replicas++
		}
		if found := cluster.Get[[]v1.Resource](c,
			"/v1/view/resources?props=StorPoolName=DfltDisklessStorPool"); replicas != 3 || len(found) != 1 {
			t.Errorf("got %d replicas; diskless replicas: %+v", replicas, found)
		}

		data := cluster.Get[[]struct {
			LayerData []struct{ Data map[string]any } `json:"layer_data"`
		}](c, "/v1/resource-definitions")[0].LayerData[0].Data
		if data["transport_type"] != "IP" || data["down"] != false {
			t.Errorf("DRBD layer data = %v", data)
		}
	})
}

// TestNodeConnectionOfNamedPair checks that a query for two named nodes returns one connection even if it has
// no properties, because clients take the first element of the list.
func TestNodeConnectionOfNamedPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		const pair = "/v1/node-connections?node_a=n2&node_b=n1"
		if got := cluster.Get[[]v1.NodeConnection](c, pair); len(got) != 1 || len(got[0].Props) != 0 {
			t.Errorf("without properties: %+v", got)
		}
		c.Must("PUT", "/v1/node-connections/n1/n2",
			v1.NodeConnectionModify{OverrideProps: map[string]string{"Aux/x": "y"}})
		if got := cluster.Get[[]v1.NodeConnection](c, pair); len(got) != 1 || got[0].Props["Aux/x"] != "y" {
			t.Errorf("with properties: %+v", got)
		}
		if got := cluster.Get[[]json.RawMessage](c, "/v1/node-connections?node_a=n1"); len(got) != 1 {
			t.Errorf("connections of one node: %s", got)
		}
		c.ExpectRejected("GET", "/v1/node-connections?node_a=n1&node_b=n9", nil, "n9")
	})
}
