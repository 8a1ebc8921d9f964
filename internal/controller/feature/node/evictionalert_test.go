package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestAlertSaysWhyAnEvictionWaits(t *testing.T) {
	for want, stopped := range map[string][]string{
		"DRBD connection": {"n1"}, "too many nodes": {"n1", "n2", "n3"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t)
			defer c.Close()
			c.StartWithDRBD(3)
			c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{
				OverrideProps: map[string]string{"DrbdOptions/AutoEvictAllowEviction": "true"}})
			c.Spawn("three", "data")
			time.Sleep(time.Minute) // simulated time
			for _, node := range stopped {
				c.Node(node).Stop()
			}
			time.Sleep(2 * time.Hour) // simulated time
			a, _ := c.AlertAbout("Node n1 is offline")
			if !strings.Contains(a.Cause, want) || strings.Contains(a.Cause, "evicted at") {
				t.Errorf("the cause is %q, want %q", a.Cause, want)
			}
		})
	}
}
