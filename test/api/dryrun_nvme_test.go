package api

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestRemoteCachePlansMatchExecution covers a volume that another node accesses over NVMe-oF, with or without
// a cache. It checks that the plan lists the commands of both the target and the initiator.
func TestRemoteCachePlansMatchExecution(t *testing.T) {
	for stack, props := range map[string]string{
		`["NVME","STORAGE"]`:              `{}`,
		`["WRITECACHE","NVME","STORAGE"]`: `{"Writecache/PoolName":"pool","Writecache/Size":"20%"}`,
		`["CACHE","NVME","STORAGE"]`:      `{"Cache/CachePool":"pool"}`,
		`["CACHE","WRITECACHE","NVME","STORAGE"]`: `{"Cache/CachePool":"pool","Writecache/PoolName":"pool",` +
			`"Writecache/Size":"20%"}`,
	} {
		t.Run(stack, func(t *testing.T) {
			runWithNVMe(t, func(e *env) {
				e.mustSend("POST", "/v1/resource-groups",
					fmt.Sprintf(`{"name":"lay","props":%s,"select_filter":{"place_count":1,"layer_stack":%s}}`,
						props, stack))
				for _, call := range []plannedCall{
					{
						name:   "target",
						method: "POST",
						path:   "/v1/resource-groups/lay/spawn",
						body: `{"resource_definition_name":"data","volume_sizes":[65536],` +
							`"select_filter":{"node_name_list":["n1"]}}`,
					},
					{
						name:   "initiator",
						method: "POST",
						path:   "/v1/resource-definitions/data/resources/n2",
						body:   `{"resource":{"flags":["NVME_INITIATOR"]}}`,
					},
					{name: "grow", method: "PUT", path: dataVolumePath, body: `{"size_kib":131072}`},
					{
						name:   "delete the initiator",
						method: "DELETE",
						path:   "/v1/resource-definitions/data/resources/n2",
					},
					{
						name:   "initiator again",
						method: "POST",
						path:   "/v1/resource-definitions/data/resources/n2",
						body:   `{"resource":{"flags":["NVME_INITIATOR"]}}`,
					},
					{name: "deactivate", method: "POST", path: "/v1/resource-definitions/data/resources/n2/deactivate"},
					{
						name:   "delete the deactivated initiator",
						method: "DELETE",
						path:   "/v1/resource-definitions/data/resources/n2",
					},
					{
						name:   "initiator on another node",
						method: "POST",
						path:   "/v1/resource-definitions/data/resources/n3",
						body:   `{"resource":{"flags":["NVME_INITIATOR"]}}`,
					},
				} {
					got := e.checkPlan(call)
					if hasCache := strings.Contains(fmt.Sprint(got["n1"]), "dmsetup"); hasCache {
						t.Errorf("%s: a cache is planned on the target: %q", call.name, got["n1"])
					}
					if strings.HasPrefix(call.name, "initiator") && strings.Contains(stack, "CACHE") &&
						len(got["n2"])+len(got["n3"]) < 4 {
						t.Errorf("%s: too few commands were planned: %q", call.name, got)
					}
				}
			})
		})
	}
}

// runWithNVMe runs a test on three hosts with caches and NVMe.
func runWithNVMe(t *testing.T, test func(e *env)) {
	t.Helper()
	var fabric *simhost.Fabric
	run(t, 3, func(e *env) {
		for i := range 3 {
			n := e.Node(nodeName(i))
			n.Stop()
			simhost.NewCaches(n.Machine)
			simhost.NewNVMe(n.Machine, fabric)
			n.Start(slog.New(slog.DiscardHandler))
		}
		time.Sleep(time.Minute) // simulated time
		e.mustSend("POST", "/v1/controller/properties", `{"override_props":{"NVMe/TRType":"tcp"}}`)
		test(e)
	}, func(e *env) { e.Network = simhost.NewNetwork(); fabric = simhost.NewFabric(e.Network) })
}
