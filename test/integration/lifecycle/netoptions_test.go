package lifecycle_test

import (
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestExclusiveNetOptions checks that options that DRBD does not accept together are rejected before anything
// is stored, even if they are set on different objects. The error must name both objects.
func TestExclusiveNetOptions(t *testing.T) {
	const net = "DrbdOptions/Net/"
	// The method and path that set the properties of each object.
	controller := [2]string{"POST", "/v1/controller/properties"}
	group := [2]string{"PUT", "/v1/resource-groups/two"}
	definition := [2]string{"PUT", "/v1/resource-definitions/data"}
	nodeConn := [2]string{"PUT", "/v1/node-connections/n1/n2"}
	resourceConn := [2]string{"PUT", "/v1/resource-definitions/data/resource-connections/n1/n2"}
	type setting struct {
		endpoint   [2]string
		key, value string
	}
	body := func(s setting) any {
		return v1.ResourceDefinitionModify{OverrideProps: map[string]string{net + s.key: s.value}}
	}
	for name, c := range map[string]struct {
		first, second setting
		wantErr       []string
	}{
		"group, then definition": {setting{group, "protocol", "A"}, setting{definition, "allow-two-primaries", "yes"},
			[]string{"resource group 'two'", "resource definition 'data'"}},
		"definition, then group": {setting{definition, "allow-two-primaries", "yes"}, setting{group, "protocol", "B"},
			[]string{"resource group 'two'", "resource definition 'data'"}},
		"controller": {setting{group, "fencing", "resource-and-stonith"},
			setting{controller, "protocol", "A"}, []string{"resource group 'two'", "the controller"}},
		"default protocol": {setting{definition, "max-buffers", "8000"},
			setting{definition, "on-congestion", "pull-ahead"}, []string{"protocol C", "default"}},
		"node connection": {setting{group, "allow-two-primaries", "yes"}, setting{nodeConn, "protocol", "A"},
			[]string{"resource group 'two'", "node connection"}},
		"resource connection": {setting{definition, "allow-two-primaries", "yes"},
			setting{resourceConn, "protocol", "A"}, []string{"resource definition 'data'", "resource connection"}},
		"both on the same object": {setting{controller, "protocol", "B"},
			setting{controller, "allow-two-primaries", "yes"}, []string{"the controller"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := clustertest.WithDRBD(t, 2)
				defer cl.Close()
				cl.Spawn("two", "data")
				cl.Must(c.first.endpoint[0], c.first.endpoint[1], body(c.first))
				cl.ExpectRejected(c.second.endpoint[0], c.second.endpoint[1], body(c.second), c.wantErr...)
				// A compatible combination is accepted if it is set in a single request.
				cl.Must("PUT", "/v1/resource-definitions/data",
					v1.ResourceDefinitionModify{OverrideProps: map[string]string{
						net + "protocol": "C", net + "allow-two-primaries": "yes", net + "on-congestion": "block"}})
			})
		})
	}
}
