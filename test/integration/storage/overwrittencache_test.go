package storage_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestOverwrittenCache checks that a cache whose metadata is unrecognizable after a reboot is neither cleared
// nor started, because it may hold data that was never written back.
func TestOverwrittenCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 1)
		defer c.Close()
		n := c.Node("n1")
		n.Stop()
		simhost.NewCaches(n.Machine)
		n.Start(slog.New(slog.DiscardHandler))
		time.Sleep(time.Minute) // simulated time
		one := v1.FlexInt(1)
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
			Name:         "stack",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &one, LayerStack: []string{"cache", "storage"}},
			Props:        map[string]string{"Cache/CachePool": "pool", "Cache/MetaPool": "pool"},
		})
		c.Must("POST", "/v1/resource-groups/stack/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{64 << 10},
		})
		time.Sleep(time.Minute) // simulated time
		var meta string
		for _, cmd := range n.Machine.Commands() {
			if line := strings.Join(cmd.Argv, " "); strings.HasPrefix(line, "dmsetup create") {
				fields := strings.Fields(line[strings.Index(line, " cache ")+len(" cache "):])
				meta = fields[0]
			}
		}
		if err := n.Machine.WriteContent(meta, simhost.KeyFSType, "ext4"); err != nil {
			t.Fatal(err)
		}
		if err := n.Machine.WriteContent(meta, "cache-super", ""); err != nil {
			t.Fatal(err)
		}
		n.Stop()
		n.Machine.PowerLoss(0)
		n.Machine.ForgetCommands()
		n.Start(slog.New(slog.DiscardHandler))
		time.Sleep(10 * time.Minute) // simulated time
		st, _ := c.World().ResourceStatus.Get("data", "n1")
		if st == nil || st.Progress == "ready" {
			t.Errorf("the lost metadata was not detected: %+v", st)
		}
		for _, cmd := range n.Machine.Commands() {
			if line := strings.Join(cmd.Argv, " "); strings.Contains(line, "of=/dev") ||
				strings.HasPrefix(line, "dmsetup create") {
				t.Errorf("the cache was cleared or started: %s", line)
			}
		}
	})
}
