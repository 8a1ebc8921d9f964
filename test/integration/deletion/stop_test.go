package deletion_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestStoppedZFSVolumeTakesNoWrites(t *testing.T) {
	for _, tc := range []struct {
		path, trash string
		left        []string
	}{{aa, "0", nil}, {aa, "24", nil}, {aa + "/volume-definitions/0", "0", []string{"early"}}} {
		synctest.Test(t, func(t *testing.T) {
			c := newRaceIn(t, v1.ProviderKindZfsThin, []v1.LayerType{v1.LayerTypeStorage}, "n1", "n2")
			defer c.Close()
			c.setTrash(tc.trash)
			c.fill("n1", "n2")
			m, device := c.Node("n1").Machine, c.devices("n1")[0]
			open := sync.OnceFunc(func() {
				if err := m.HoldOpen(device); err != nil {
					t.Error(err)
				}
				if m.WriteContent(device, simhost.KeyUserData, "late") == nil {
					t.Error("a write has succeeded after the grant")
				}
			})
			c.hook.Store(new(func(set wire.Set) {
				if slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.Volumes[0].Delete }) {
					open()
				}
			}))
			c.ExpectActionableError("DELETE", tc.path, nil, "open for reading")
			c.hook.Store(nil)
			c.release("n1", device)
			// The reader has delayed the deletion, and has not left half of it undone.
			c.expect("n1", tc.left...)
			c.expect("n2", tc.left...)
		})
	}
}

func TestZFSVolumesAreWritableAfterACanceledDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRaceIn(t, v1.ProviderKindZfsThin, []v1.LayerType{v1.LayerTypeStorage}, "n1", "n2")
		defer c.Close()
		m, frozen := c.Node("n2").Machine, c.devices("n2")[1]
		freeze := hostio.Command("zfs", "set", "readonly=on", strings.TrimPrefix(frozen, "/dev/zvol/"))
		if _, err := hostio.RunChecked(t.Context(), m, freeze); err != nil {
			t.Fatal(err)
		}
		c.deleteWhileOpening("DELETE", aa, "n1", c.devices("n1")[0])
		c.fill("n1")
		c.write("n2", c.devices("n2")[0], "again")
		if m.WriteContent(frozen, simhost.KeyUserData, "again") == nil {
			t.Error("the administrator's readonly=on has been removed")
		}
	})
}

func TestZFSVolumesAreWritableAfterTheTrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRaceIn(t, v1.ProviderKindZfsThin, []v1.LayerType{v1.LayerTypeStorage}, "n1", "n2")
		defer c.Close()
		c.setTrash("24")
		c.fill("n1")
		c.Must("DELETE", aa, nil)
		c.Must("POST", "/v1/trash/aa/restore", struct{}{})
		c.expect("n1", "early", "early")
		c.fill("n1", "n2")
	})
}

// brokenHost cannot take DRBD resources down.
type brokenHost struct {
	*simhost.Process
	isBroken *atomic.Bool
}

func (h brokenHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if h.isBroken.Load() && slices.Contains(c.Argv, "down") {
		return hostio.Result{ExitCode: 20, Stderr: []byte("out of order")}, nil
	}
	return h.Process.Run(ctx, c)
}

func TestNodeThatCannotStopIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, isBroken := clustertest.New(t), &atomic.Bool{}
		defer c.Close()
		c.WrapHost = func(n *cluster.Node, h hostio.Host) hostio.Host {
			if n.Name == "n2" {
				return brokenHost{h.(*simhost.Process), isBroken}
			}
			return h
		}
		c.StartWithDRBD(3)
		c.Spawn("three", "aa")
		time.Sleep(time.Minute) // simulated time
		isBroken.Store(true)
		_, response := c.Call("DELETE", aa, nil)
		time.Sleep(time.Hour) // simulated time
		explanation := fmt.Sprint(cluster.Get[[]v1.Explanation](c, "/v1/explain/resources/aa"))
		for _, text := range []string{string(response), explanation} {
			if !strings.Contains(text, "waiting for node 'n2'") || !strings.Contains(text, "stop the satellite") {
				t.Errorf("the node or the correction is missing in %s", text)
			}
		}
		if n := c.World().Resources.Len(); n != 3 {
			t.Errorf("%d replicas are left while n2 still has its device", n)
		}
		c.Node("n2").Stop()
		time.Sleep(5 * time.Minute) // simulated time
		if n := c.World().Resources.Len(); n != 1 {
			t.Errorf("%d replicas are left after the correction, want that of n2", n)
		}
	})
}
