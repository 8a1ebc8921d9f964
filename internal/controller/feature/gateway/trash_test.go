package gateway_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestTargetIsServedAgainFromTheTrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		create := func(iqn string) v1.GatewayTarget {
			return c.mustCallGateway("POST", "iscsi", `{"iqn":"`+iqn+`","service_ips":["10.0.0.99/24"],
				"resource_group":"three","volumes":[{"number":1,"size_kib":65536}]}`)
		}
		const unit = "/dev/drbd1001"
		node := create(diskTarget).Status.Primary
		if err := c.Node(node).Machine.WriteContent(unit, simhost.KeyUserData, "precious"); err != nil {
			t.Fatal(err)
		}
		c.mustCallGateway("DELETE", "iscsi/"+diskTarget, "")
		create(diskTarget + "b")
		c.ExpectRejected("POST", "/v1/trash/disk1/restore", nil, "10.0.0.99")
		c.mustCallGateway("DELETE", "iscsi/"+diskTarget+"b", "")
		c.Must("POST", "/v1/trash/disk1/restore", nil)
		time.Sleep(time.Minute) // simulated time
		status := c.mustCallGateway("GET", "iscsi/"+diskTarget, "").Status
		if status.Service != "Started" {
			t.Fatalf("target status = %+v", status)
		}
		d, _ := c.World().Definitions.Get("disk1")
		device := fmt.Sprint("/dev/drbd", d.Volumes[1].Minor)
		if got := c.Node(status.Primary).Machine.ReadContent(device, simhost.KeyUserData); got != "precious" {
			t.Errorf("the unit holds %q", got)
		}
	})
}
