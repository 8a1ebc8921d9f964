package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// finding is the doctor's one of a kind, among the diagnoses of all resources.
func finding(c *Cluster, kind string) (v1.DoctorFinding, bool) {
	for _, d := range Get[[]v1.Diagnosis](c, "/v1/doctor") {
		for _, f := range d.Findings {
			if f.Kind == kind && !d.Healthy {
				return f, true
			}
		}
	}
	return v1.DoctorFinding{}, false
}

// TestNoCopyIsTold: who gives up the node with the last copy is told whose data went, and the
// doctor does not call it well.
func TestNoCopyIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 2)
		defer c.Close()
		groupOfOne(c, "n1")
		spawn(c, "one", "data")
		c.Must("POST", "/v1/resource-definitions/data/resources/n2/make-available", nil)
		c.Node("n1").Stop()
		time.Sleep(time.Minute) // simulated time
		got := c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		if !slices.ContainsFunc(got, func(rc v1.ApiCallRc) bool { return rc.RetCode.IsWarning() && strings.Contains(rc.Message, "'data'") }) {
			t.Errorf("the answer names no resource without a copy: %+v", got)
		}
		if _, ok := finding(c, v1.DoctorNoReplica); !ok {
			t.Errorf("the doctor says %+v", Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
	})
}

// TestErrorIsNotWell: a replica whose satellite cannot do what is wanted is a finding, though
// DRBD is content with it.
func TestErrorIsNotWell(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 3)
		defer c.Close()
		spawn(c, "two", "data")
		if f, ok := finding(c, v1.DoctorError); ok {
			t.Fatalf("found before anything is wrong: %+v", f)
		}
		c.Node("n1").Machine.SetFaults(failing("drbdadm"))
		c.Call("PUT", "/v1/resource-definitions/data?wait=1s", v1.ResourceDefinitionModify{OverrideProps: map[string]string{"DrbdOptions/Net/max-buffers": "8000"}})
		time.Sleep(time.Minute) // simulated time
		if f, ok := finding(c, v1.DoctorError); !ok || !slices.Equal(f.Nodes, []string{"n1"}) {
			t.Errorf("the doctor says %+v", Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
	})
}
