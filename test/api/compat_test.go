package api

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// TestDefaultGroupIsRecreated checks that a deleted default group is recreated with its original settings as
// soon as a definition needs it.
func TestDefaultGroupIsRecreated(t *testing.T) {
	run(t, 1, func(e *env) {
		const group = "/v1/resource-groups/DfltRscGrp"
		before := decode[v1.ResourceGroup](e.mustSend("GET", group, ""))
		e.mustSend("PUT", group, `{"description":"changed","select_filter":{"place_count":7}}`)
		e.mustSend("DELETE", group, "")
		e.mustSend("POST", "/v1/resource-definitions", `{"resource_definition":{"name":"data"}}`)
		got := decode[v1.ResourceGroup](e.mustSend("GET", group, ""))
		defaultCount := got.SelectFilter.PlaceCount != nil && *got.SelectFilter.PlaceCount == 2
		if got.UUID != before.UUID || got.Description != "" || !defaultCount {
			t.Errorf("group = %+v, want %+v", got, before)
		}
	})
}

// TestNodeWithoutInterface checks that a node's properties can be set although it has no address.
func TestNodeWithoutInterface(t *testing.T) {
	run(t, 1, func(e *env) {
		e.mustSend("DELETE", "/v1/nodes/n1/net-interfaces/default", "")
		e.mustSend("PUT", "/v1/nodes/n1", `{"override_props":{"Aux/rack":"7"}}`).
			wantFirst(200, v1.MaskNode|v1.MaskModify|v1.Modified)
	})
}

// TestUnknownPoolsAreReported checks that every placement request warns about unknown pools in its filter.
func TestUnknownPoolsAreReported(t *testing.T) {
	run(t, 2, func(e *env) {
		const filter = `"select_filter":{"place_count":1,"storage_pool_list":["pool","typo"]}`
		for _, call := range [][2]string{
			{
				"/v1/resource-groups/grp/spawn",
				`{"resource_definition_name":"data","volume_sizes":[65536],` + filter + `}`,
			},
			{"/v1/resource-definitions/data/autoplace", `{` + filter + `}`},
		} {
			r := e.mustSend("POST", call[0], call[1])
			if rc, ok := r.findEntry(v1.WarnNotFound); !ok || rc.ObjRefs["StorPoolDfn"] != "typo" {
				t.Errorf("%s returned %s", call[0], r.body)
			}
		}
	})
}
