package deletion_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestRepeatedDeleteReportsSameResult checks that a deletion that cannot complete yet returns the same
// response each time it is requested.
func TestRepeatedDeleteReportsSameResult(t *testing.T) {
	for _, path := range []string{"/v1/resource-definitions/data/resources/n3", "/v1/resource-definitions/data"} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 3)
			defer c.Close()
			c.Spawn("three", "data")
			c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
			c.Node("n3").Stop()
			time.Sleep(time.Minute) // simulated time
			deleteAndGetEntries := func() (out []string) {
				_, body := c.Call("DELETE", path+"?wait=5s", nil)
				var rcs []v1.ApiCallRc
				if err := json.Unmarshal(body, &rcs); err != nil {
					t.Fatalf("%v: %s", err, body)
				}
				for _, rc := range rcs {
					if rc.ObjRefs["Node"] == "n3" {
						out = append(out, fmt.Sprintf("%x %s", uint64(rc.RetCode), rc.Message))
					}
				}
				return out
			}
			first := deleteAndGetEntries()
			time.Sleep(time.Minute) // simulated time
			if again := deleteAndGetEntries(); len(first) == 0 || fmt.Sprint(again) != fmt.Sprint(first) {
				t.Errorf("%s returned %q, then %q", path, first, again)
			}
		})
	}
}

// failRemovals is a simhost.Faults that makes every file removal fail.
type failRemovals struct{}

func (failRemovals) At(p simhost.Point) simhost.Fault {
	if p.Op == simhost.OpRemove && !p.After {
		return simhost.Fault{Kind: simhost.Fail, Stderr: "read-only file system"}
	}
	return simhost.Fault{}
}

// TestDeleteRetrySucceedsAfterRepair checks that a deletion that is retried after its cause of failure was
// fixed returns the new result, not the earlier error.
func TestDeleteRetrySucceedsAfterRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 1)
		defer c.Close()
		if status, body := c.Call("POST", "/v1/resource-groups/DfltRscGrp/spawn", map[string]any{
			"resource_definition_name": "data",
			"volume_sizes":             []int{65536},
			"select_filter":            map[string]any{"place_count": 1, "layer_stack": []string{"STORAGE"}},
		}); status != http.StatusCreated {
			t.Fatalf("%d %s", status, body)
		}
		m := c.Node("n1").Machine
		m.SetFaults(failRemovals{})
		time.Sleep(time.Hour) // simulated time
		const path, failed = "/v1/resource-definitions/data", "On node 'n1'"
		if _, body := c.Call("DELETE", path, nil); !strings.Contains(string(body), failed) {
			t.Errorf("the deletion reported no error although files cannot be removed: %s", body)
		}
		m.SetFaults(nil)
		if _, body := c.Call("DELETE", path, nil); strings.Contains(string(body), failed) ||
			c.World().Definitions.Len() > 0 {
			t.Errorf("deletion after the repair returned %s", body)
		}
	})
}
