package status_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/status"
)

func TestMissingMountIsAnAlert(t *testing.T) {
	alerts := status.Cluster(newWorld(func(c *tx) {
		st, _ := c.ResourceStatus.Get("web", "n2")
		next := *st
		next.MountProblem = "/srv/web: the volume has no file system"
		c.SetResourceStatus(&next)
	})).Alerts
	if len(alerts) != 1 || alerts[0].Node != "n2" || alerts[0].Cause != "/srv/web: the volume has no file system" {
		t.Errorf("alerts = %+v, want one about the mount on n2", alerts)
	}
}
