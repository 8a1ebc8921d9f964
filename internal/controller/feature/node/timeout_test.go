package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestCommandTimeoutReachesTheSatellites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		c.StartWithDRBD(2)
		set := func(method, path, key, value string, want1, want2 time.Duration) {
			t.Helper()
			c.Must(method, path, map[string]any{"override_props": map[string]string{key: value}})
			clustertest.Await(t, "the nodes have the timeout of "+key, func() bool {
				got1, got2 := c.Node("n1").StallTimeout.Load(), c.Node("n2").StallTimeout.Load()
				return got1 == int64(want1) && got2 == int64(want2)
			})
		}
		set("PUT", "/v1/nodes/n2", "ExtCmd/IoStallTimeout", "1", 0, 10*time.Second)
		set("POST", "/v1/controller/properties", "ExtCmd/WaitTimeout", "120000", 2*time.Minute, 2*time.Minute)
	})
}
