package cluster

import (
	"encoding/json"
	"maps"
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestFieldsThatClientsRead: what follows from other fields is said all the same, as
// clients look for it there; what they send back as they read it changes nothing.
func TestFieldsThatClientsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 3)
		defer c.Close()
		spawn(c, "two", "data")

		c.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{SelectFilter: &v1.AutoSelectFilter{StoragePoolList: []string{"pool"}}})
		if f := Get[v1.ResourceGroup](c, "/v1/resource-groups/two").SelectFilter; f.StoragePool != "pool" {
			t.Errorf("the only pool of the filter is not in storage_pool: %+v", f)
		}
		c.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{SelectFilter: &v1.AutoSelectFilter{StoragePoolList: []string{"pool", "more"}}})
		if f := Get[v1.ResourceGroup](c, "/v1/resource-groups/two").SelectFilter; f.StoragePool != "" {
			t.Errorf("storage_pool names one pool of two: %+v", f)
		}

		n := Get[v1.Node](c, "/v1/nodes/n1")
		if n.Props["CurStltConnName"] != n.NetInterfaces[0].Name {
			t.Errorf("CurStltConnName is not the active interface: %v", n.Props)
		}
		back := maps.Clone(n.Props)
		back["Aux/x"] = "y"
		c.Must("PUT", "/v1/nodes/n1", v1.NodeModify{OverrideProps: back})
		if list := Get[[]v1.Node](c, "/v1/nodes?props=Aux/x&props=CurStltConnName"); len(list) != 1 {
			t.Errorf("found by properties: %+v", list)
		}

		disks := 0
		for _, r := range Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources") {
			if r.Props[model.KeyPool] != r.Volumes[0].StoragePoolName {
				t.Errorf("%s on %s: %v, and it is in pool %s", r.Name, r.NodeName, r.Props, r.Volumes[0].StoragePoolName)
			}
			disks++
		}
		if found := Get[[]v1.Resource](c, "/v1/view/resources?props=StorPoolName=DfltDisklessStorPool"); disks != 3 || len(found) != 1 {
			t.Errorf("%d replicas, of which are without a disk: %+v", disks, found)
		}

		data := Get[[]struct {
			LayerData []struct{ Data map[string]any } `json:"layer_data"`
		}](c, "/v1/resource-definitions")[0].LayerData[0].Data
		if data["transport_type"] != "IP" || data["down"] != false {
			t.Errorf("data of DRBD: %v", data)
		}
	})
}

// TestNodeConnectionOfAPair: two nodes that are both named are answered as one connection
// also where it has no properties, as clients take the first of the list.
func TestNodeConnectionOfAPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 2)
		defer c.Close()
		const pair = "/v1/node-connections?node_a=n2&node_b=n1"
		if got := Get[[]v1.NodeConnection](c, pair); len(got) != 1 || len(got[0].Props) != 0 {
			t.Errorf("without properties: %+v", got)
		}
		c.Must("PUT", "/v1/node-connections/n1/n2", v1.NodeConnectionModify{OverrideProps: map[string]string{"Aux/x": "y"}})
		if got := Get[[]v1.NodeConnection](c, pair); len(got) != 1 || got[0].Props["Aux/x"] != "y" {
			t.Errorf("with properties: %+v", got)
		}
		if got := Get[[]json.RawMessage](c, "/v1/node-connections?node_a=n1"); len(got) != 1 {
			t.Errorf("of one node: %s", got)
		}
		refused(c, "GET", "/v1/node-connections?node_a=n1&node_b=n9", nil, "n9")
	})
}
