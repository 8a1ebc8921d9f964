package gateway_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// opener calls open before a node is instructed to take a resource down.
type opener struct {
	link.Peer
	open func()
}

func (o opener) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if slices.ContainsFunc(set.Resources, func(r wire.Resource) bool {
		return slices.ContainsFunc(r.Volumes, func(v wire.Volume) bool { return v.Stop })
	}) {
		o.open()
	}
	return o.Peer.Apply(ctx, set)
}

// deleteWhileOpening creates a target, and sends requests, of which the last finds the device opened on n1.
func deleteWhileOpening(t *testing.T, requests ...[2]string) *gatewayCluster {
	const device = clustertest.DRBDDevice
	base := clustertest.New(t)
	open := sync.OnceFunc(func() {
		m := base.Node("n1").Machine
		_, err := hostio.RunChecked(t.Context(), m, hostio.Command("drbdsetup", "primary", "disk1"))
		err = errors.Join(err, m.HoldOpen(device), m.WriteContent(device, simhost.KeyUserData, "late"))
		if err != nil {
			t.Error(err)
		}
	})
	base.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return opener{p, open} }
	c := startGatewayCluster(t, base)
	c.mustCallGateway("POST", "iscsi", `{"iqn":"`+diskTarget+`","service_ips":["10.0.0.99/24"],
		"resource_group":"three","volumes":[{"number":1,"size_kib":65536}]}`)
	var text string
	for _, r := range requests {
		_, _, text = c.callGateway(r[0], "iscsi/"+diskTarget+r[1], "")
	}
	if !strings.Contains(text, "opened on node") {
		t.Errorf("the deletion returned %s", text)
	}
	m := base.Node("n1").Machine
	err := m.Release(device)
	_, demoteErr := hostio.RunChecked(t.Context(), m, hostio.Command("drbdsetup", "secondary", "disk1"))
	if err := errors.Join(err, demoteErr); err != nil {
		t.Error(err)
	}
	time.Sleep(15 * time.Minute) // simulated time
	if got := base.Node("n2").Machine.ReadContent(device, simhost.KeyUserData); got != "late" {
		t.Errorf("the volume holds %q", got)
	}
	return c
}

func expectExported(t *testing.T, c *gatewayCluster) {
	t.Helper()
	target, _ := c.World().TargetOf("disk1")
	file, _ := gateway.PromoterFileOn(c.World(), target, "n1")
	if !strings.Contains(file, "lun=1") || gateway.ActiveNode(c.World(), target) == "" {
		t.Errorf("volume 1 is not served: %+v\n%s", target, file)
	}
}

func TestDeletionOfATargetFailsIfItsDeviceIsOpenedLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := deleteWhileOpening(t, [2]string{"DELETE", ""})
		defer c.Close()
		expectExported(t, c)
		c.mustCallGateway("DELETE", "iscsi/"+diskTarget, "")
	})
}

func TestCanceledDeletionKeepsATargetStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := deleteWhileOpening(t, [2]string{"POST", "/stop"}, [2]string{"DELETE", ""})
		defer c.Close()
		if target, _ := c.World().TargetOf("disk1"); target.ShouldRun() {
			t.Error("the target has been started")
		}
	})
}

func TestVolumeIsExportedAgainAfterACanceledDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := deleteWhileOpening(t, [2]string{"POST", "/stop"}, [2]string{"DELETE", "/1"})
		defer c.Close()
		c.mustCallGateway("POST", "iscsi/"+diskTarget+"/start", "")
		expectExported(t, c)
	})
}
