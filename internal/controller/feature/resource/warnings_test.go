package resource_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestSurplusAndLastReplicaAreReported checks that the response points out when more replicas are requested
// than the group's place count, and when the last replica is deleted.
func TestSurplusAndLastReplicaAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("two", "data")
		hasMessage := func(rcs []v1.ApiCallRc, text string) bool {
			return slices.ContainsFunc(rcs, func(rc v1.ApiCallRc) bool { return strings.Contains(rc.Message, text) })
		}
		three := v1.FlexInt(3)
		got := c.Must("POST", "/v1/resource-definitions/data/autoplace",
			v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{PlaceCount: &three}})
		if !hasMessage(got, "now has its own replica count: 3") {
			t.Errorf("response = %+v", got)
		}
		c.CreateSingleReplicaGroup("n1")
		c.Spawn("one", "single")
		if got := c.Must("DELETE", "/v1/resource-definitions/single/resources/n1", nil); !hasMessage(got,
			"goes to the trash") {
			t.Errorf("response = %+v", got)
		}
		time.Sleep(time.Minute) // simulated time
		if s := cluster.Get[v1.ClusterStatus](c, "/v1/status"); !slices.ContainsFunc(s.Alerts, func(n v1.Alert) bool {
			return n.Resource == "single"
		}) {
			t.Errorf("no alert for the resource without replicas: %+v", s)
		}
	})
}
