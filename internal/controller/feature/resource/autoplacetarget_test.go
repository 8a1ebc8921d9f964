package resource_test

import (
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestExplicitNodeIgnoresAutoplaceTarget checks that AutoplaceTarget=false excludes a node from automatic
// placement but not from a request that names the node. The storage pool on that node is still selected
// automatically.
func TestExplicitNodeIgnoresAutoplaceTarget(t *testing.T) {
	const keyAutoplaceTarget, rd = "AutoplaceTarget", "/v1/resource-definitions/"
	excluded := map[string]string{keyAutoplaceTarget: "false"}
	for name, endpoint := range map[string][2]string{
		"node":       {"PUT", "/v1/nodes/n3"},
		"controller": {"POST", "/v1/controller/properties"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 3)
				defer c.Close()
				// Each resource is named after what n3 holds at first: no replica ("none"), the tiebreaker
				// ("vote"), or nothing because the resource has no replicas yet and n3 will get the first
				// ("first").
				noTiebreaker := map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": "False"}
				c.DefineResource("none", noTiebreaker)
				c.DefineResource("vote", nil)
				c.DefineResource("first", noTiebreaker)
				for _, r := range []string{"none", "vote"} {
					c.Must("POST", rd+r+"/resources",
						[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool"),
							clustertest.ReplicaRequest("n2", "pool")})
				}
				c.AwaitDisks("vote", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
				c.AwaitDisks("none", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
				c.Must(endpoint[0], endpoint[1], v1.NodeModify{OverrideProps: excluded})
				three := v1.FlexInt(3)
				auto := v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{
					PlaceCount:   &three,
					NodeNameList: []string{"n1", "n2", "n3"},
				}}
				for _, r := range []string{"none", "vote"} {
					c.ExpectRejected("POST", rd+r+"/autoplace", auto, keyAutoplaceTarget)
					c.Must("POST", rd+r+"/resources/n3/make-available", v1.ResourceMakeAvailable{Diskful: true})
					c.AwaitDisks(r, map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
				}
				c.Must("POST", rd+"first/resources/n3/make-available", v1.ResourceMakeAvailable{})
				c.AwaitDisks("first", map[string]string{"n3": "UpToDate"})
			})
		})
	}
	t.Run("pool", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 3)
			defer c.Close()
			c.DefineResource("data", nil)
			c.Must("POST", rd+"data/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
			c.Must("PUT", "/v1/nodes/n3/storage-pools/pool", v1.StoragePoolDefinitionModify{OverrideProps: excluded})
			c.ExpectRejected("POST", rd+"data/resources/n3/make-available", v1.ResourceMakeAvailable{Diskful: true},
				keyAutoplaceTarget, "storage pool")
			_, resp := c.Call("POST", rd+"data/resources/n3/make-available", v1.ResourceMakeAvailable{Diskful: true})
			// The LINSTOR driver of the cloud platform OpenNebula searches the response for this text.
			if !strings.Contains(string(resp), "Autoplacer could not find diskful") {
				t.Errorf("OpenNebula would not recognize this response: %s", resp)
			}
		})
	})
}
