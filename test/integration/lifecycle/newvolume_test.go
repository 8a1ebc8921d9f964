package lifecycle_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestNewVolumeIsUpToDateOnlyAfterAllNodesHaveIt checks the order of the steps, and that no node marks its metadata
// as UpToDate with set-gi.
func TestNewVolumeIsUpToDateOnlyAfterAllNodesHaveIt(t *testing.T) {
	for primaries, want := range map[string]string{
		"n2":    "n1:adjust n3:adjust n2:adjust n2:new-current-uuid",
		"n1 n2": "n3:adjust n1:adjust n2:adjust n1:new-current-uuid",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 3)
			defer c.Close()
			c.Spawn("three", "data")
			c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{
				OverrideProps: map[string]string{"DrbdOptions/Net/allow-two-primaries": "yes"}})
			for node := range strings.FieldsSeq(primaries) {
				c.HoldOpen(node)
			}
			time.Sleep(time.Second) // simulated time
			steps := recordSteps(c, "set-gi", "adjust", "new-current-uuid")
			c.Must("POST", "/v1/resource-definitions/data/volume-definitions",
				map[string]any{"volume_definition": map[string]any{"size_kib": 8192}})
			if got := steps(); got != want {
				t.Errorf("the steps are %q, want %q", got, want)
			}
			if err := c.Node("n2").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "new"); err != nil {
				t.Fatal(err)
			}
			for _, node := range []string{"n1", "n2", "n3"} {
				if got := c.Node(node).DRBD.Inspect("data", 1).Data; got != "new" {
					t.Errorf("the disk of %s has %q", node, got)
				}
			}
		})
	}
}

// recordSteps records, for each command of n1 to n3, the first of the words that it contains.
func recordSteps(c *clustertest.Cluster, words ...string) func() string {
	var mu sync.Mutex
	var steps []string
	for _, node := range []string{"n1", "n2", "n3"} {
		c.Node(node).Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			mu.Lock()
			defer mu.Unlock()
			if i := slices.IndexFunc(words, func(w string) bool { return slices.Contains(p.Cmd.Argv, w) }); i >= 0 {
				steps = append(steps, node+":"+words[i])
			}
			return simhost.Fault{}
		}))
	}
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(slices.Compact(slices.Clone(steps)), " ")
	}
}

func TestCreationWaitsForQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.AddNode("n4", 1<<20)
		writeAtOnce := func(node, resource string, create func()) {
			c.Network.Isolate(node)
			time.AfterFunc(3*time.Second, c.Network.HealAll)
			create()
			device := c.DevicePath(resource, node)
			if err := c.Node(node).Machine.WriteContent(device, simhost.KeyUserData, "x"); err != nil {
				t.Errorf("cannot write to %s on %s: %v", resource, node, err)
			}
		}
		writeAtOnce("n1", "data", func() { c.Spawn("three", "data") })
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "snap"})
		writeAtOnce("n1", "copy", func() {
			c.Must("POST", "/v1/resource-definitions/data/snapshot-restore-resource/snap", c.NewRestoreTarget("copy"))
		})
		c.Register("n4")
		const makeAvailable = "/v1/resource-definitions/data/resources/n4/make-available"
		writeAtOnce("n4", "data", func() { c.Must("POST", makeAvailable, nil) })

		c.Network.Isolate("n4")
		time.Sleep(time.Second) // simulated time
		c.ExpectRejected("POST", makeAvailable, nil, "cannot be written yet")
	})
}

type slowZeroing struct{ *simhost.Process }

func (h slowZeroing) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if c.Argv[0] == "blkdiscard" {
		time.Sleep(3 * time.Minute) // simulated time
	}
	return h.Process.Run(ctx, c)
}

func TestCreationWaitsForZeroing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host { return slowZeroing{h.(*simhost.Process)} }
		for _, name := range []string{"n1", "n2"} {
			n := c.Node(name)
			n.Stop()
			n.Machine.AddDisk("/dev/vdb", "b", 100<<30)
			if err := simhost.NewLVM(n.Machine).AddVG("vg", "/dev/vdb"); err != nil {
				t.Fatal(err)
			}
			n.Start(c.Logger())
			time.Sleep(time.Minute)
			c.Must("POST", "/v1/nodes/"+name+"/storage-pools", v1.StoragePool{StoragePoolName: "thick",
				ProviderKind: v1.ProviderKindLvm, Props: map[string]string{model.KeyPoolBacking: "vg"}})
		}
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "thick",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2)), StoragePool: "thick"}})
		c.Spawn("thick", "data")
		c.WriteData("n1", "first")
	})
}
