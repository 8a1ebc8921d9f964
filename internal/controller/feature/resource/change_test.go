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

// TestMovedToAnotherGroup checks that a resource that moves to a group with a higher place count gets the
// additional replicas, or a warning if they cannot be placed.
func TestMovedToAnotherGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("two", "data")
		moveTo := func(group string) []v1.ApiCallRc {
			return c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{ResourceGroup: group})
		}
		moveTo("three")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		five := v1.FlexInt(5)
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
			Name:         "five",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &five},
		})
		if got := moveTo("five"); !slices.ContainsFunc(got, func(rc v1.ApiCallRc) bool {
			return rc.RetCode.IsWarning() && strings.Contains(rc.Message, "'data'")
		}) {
			t.Errorf("no warning that two replicas cannot be placed: %+v", got)
		}
	})
}

// TestBalanceIntervalAppliesImmediately checks that setting a shorter interval ends a wait that started under
// the previous interval.
func TestBalanceIntervalAppliesImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("two", "data")
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n2", nil)
		time.Sleep(2 * time.Minute) // simulated time
		c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{OverrideProps: map[string]string{
			"BalanceResourcesInterval": "60", "BalanceResourcesGracePeriod": "30"}})
		time.Sleep(2 * time.Minute) // simulated time
		count := 0
		for _, state := range c.DiskStates("data") {
			if state == "UpToDate" {
				count++
			}
		}
		if count != 2 {
			t.Errorf("got %d UpToDate replicas, want 2", count)
		}
	})
}

// TestFilterPoolNames checks that a group's filter rejects an invalid pool name and warns about a pool that
// does not exist, and that an empty string clears a filter setting.
func TestFilterPoolNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 1)
		defer c.Close()
		filter := func(f v1.AutoSelectFilter) v1.ResourceGroupModify { return v1.ResourceGroupModify{SelectFilter: &f} }
		c.ExpectRejected("PUT", "/v1/resource-groups/two",
			filter(v1.AutoSelectFilter{StoragePoolList: []string{"a b"}}), "a b")
		got := c.Must("PUT", "/v1/resource-groups/two", filter(v1.AutoSelectFilter{
			StoragePoolList: []string{"pool", "fast"},
			ReplicasOnSame:  []string{"Aux/site"},
		}))
		if !slices.ContainsFunc(got, func(rc v1.ApiCallRc) bool {
			return rc.RetCode.IsWarning() && strings.Contains(rc.Message, "'fast'")
		}) {
			t.Errorf("no warning about a pool that no node has: %+v", got)
		}
		c.Must("PUT", "/v1/resource-groups/two", filter(v1.AutoSelectFilter{
			StoragePoolList: []string{""},
			ReplicasOnSame:  []string{""},
		}))
		f := cluster.Get[v1.ResourceGroup](c, "/v1/resource-groups/two").SelectFilter
		if len(f.StoragePoolList)+len(f.ReplicasOnSame) > 0 {
			t.Errorf("the filter was not cleared: %+v", f)
		}
	})
}

func TestGroupWithoutDRBDWarnsOfSeveralDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		filter := &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2)), LayerStack: []string{"storage"}}
		clustertest.ExpectWarning(t, c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
			Name:         "plain",
			SelectFilter: filter,
		}),
			"not replicated")
		clustertest.ExpectWarning(t,
			c.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{SelectFilter: filter}),
			"not replicated")
	})
}
