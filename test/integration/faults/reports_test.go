package faults_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestReportIsNotLost covers a satellite that reports the removal of a volume only once. If the report cannot
// be stored at that moment, the replica must be removed as soon as the database works again.
func TestReportIsNotLost(t *testing.T) {
	for _, fault := range []mem.Fault{{Err: store.ErrFull}, {Err: store.ErrUnknownOutcome}, {
		Err:     store.ErrUnknownOutcome,
		Written: true,
	},
		{Err: errors.New("input/output error")}} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithoutDRBD(t)
			defer c.Close()
			c.Must("POST", "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{
				ResourceDefinitionName: "data",
				VolumeSizes:            []int64{1 << 20},
			})
			c.Disk().Inject(mem.Fault{}, fault) // the first write (the request) succeeds; the second (the report) fails
			c.Must("DELETE", "/v1/resource-definitions/data", nil)
			time.Sleep(10 * time.Second)
			if n := c.World().Definitions.Len(); n != 0 {
				t.Errorf("after %v, the definition was never deleted", fault.Err)
			}
		})
	}
}

// TestUnknownOutcomeReachesSatellites checks that a change that was stored but not acknowledged by the
// database is still carried out.
func TestUnknownOutcomeReachesSatellites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithoutDRBD(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{1 << 20},
		})
		c.Disk().Inject(mem.Fault{Err: store.ErrUnknownOutcome, Written: true})
		if status, _ := c.Call("DELETE", "/v1/resource-definitions/data", nil); status < 400 {
			t.Errorf("an unknown outcome was acknowledged with %d", status)
		}
		time.Sleep(10 * time.Second)
		if n := c.World().Definitions.Len(); n != 0 {
			t.Error("the satellites were not notified of the deletion")
		}
	})
}

// slowHost is a host on which every command takes 100 ms.
type slowHost struct{ hostio.Host }

func (s slowHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	time.Sleep(100 * time.Millisecond)
	return s.Host.Run(ctx, c)
}

// TestRestartedSatelliteIsNotReady checks that reports from before a satellite restart are not shown as the
// current state, because a reboot removes devices.
func TestRestartedSatelliteIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithoutDRBD(t)
		defer c.Close()
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host { return slowHost{h} }
		c.Must("POST", "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{1 << 20},
		})
		node := ""
		for r := range c.World().Resources.All {
			node = r.Node
		}
		n := c.Node(node)
		n.Stop()
		time.Sleep(5 * time.Second)
		n.Machine.PowerLoss(-1)
		n.Start(c.Logger())
		ready, readyWithoutDevice := false, 0
		for range 3000 {
			time.Sleep(10 * time.Millisecond)
			synctest.Wait()
			w := c.World()
			st, _ := w.ResourceStatus.Get("data", node)
			conn, _ := w.NodeStatus.Get(node)
			ready = conn.State == model.ConnOnline && st.Progress == model.ProgressReady
			if vs, _ := st.Volume(0); ready && n.Machine.DeviceSize(vs.DevicePath) < 1<<30 {
				readyWithoutDevice++
			}
		}
		if !ready || readyWithoutDevice > 0 {
			t.Errorf("ready at the end: %v; shown as ready without a device: %d times", ready, readyWithoutDevice)
		}
	})
}
