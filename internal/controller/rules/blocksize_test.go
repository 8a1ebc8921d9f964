package rules

import (
	"slices"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// setPool sets the reported attributes of a node's pool and the node's drbd-utils version.
func (c *cluster) setPool(node string, minIO, granularityKiB int64, utils string) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		tx.SetPoolStatus(&model.PoolStatus{Node: node, Pool: "pool", Known: true, FreeKiB: 1 << 30, TotalKiB: 1 << 30,
			MinIOSizeBytes: minIO, GranularityKiB: granularityKiB})
		st, _ := tx.NodeStatus.Get(node)
		next, host := *st, *st.Host
		host.Versions = map[string]string{"drbd-utils": utils}
		next.Host = &host
		tx.SetNodeStatus(&next)
		return nil
	})
}

// volumeProps returns the properties of the definition's first volume.
func (c *cluster) volumeProps() map[string]string {
	d, _ := c.w.Definitions.Get("d")
	return d.Volumes[0].Props
}

func (c *cluster) wantProps(want map[string]string) {
	c.t.Helper()
	for key, value := range want {
		if got := c.volumeProps()[key]; got != value {
			c.t.Errorf("%s is %q, want %q", key, got, value)
		}
	}
}

// The block size follows the storage until the volume is used and is frozen afterwards. Storage with larger
// blocks is then rejected and never chosen by the placer.
func TestBlockSize(t *testing.T) {
	c := newCluster(t, 4, 2)
	for node, minIO := range map[string]int64{"n0": 512, "n1": 1024, "n2": 4096, "n3": 512} {
		c.setPool(node, minIO, 64, "9.22.0")
	}
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.wantProps(map[string]string{keyBlockSize: "", keyFreezeBlock: ""})
	c.add("n1", model.Diskful)
	c.wantProps(map[string]string{keyBlockSize: "1024", keyFreezeBlock: ""})
	c.settle()
	c.setInUse("n0", true)
	c.wantProps(map[string]string{keyBlockSize: "1024", keyFreezeBlock: "True"})

	expectRejected := func(action string, change func(tx *model.Tx) error) {
		t.Helper()
		f, ok := apierror.As(c.try(change))
		explained := ok && f.Cause != "" && f.Correction != ""
		if !explained || f.Code != v1.FailInvalidBlockSize {
			t.Errorf("%s on a pool with larger blocks: %v", action, f)
		}
	}
	expectRejected("a replica", func(tx *model.Tx) error {
		_, err := replica.Add(tx, replica.Spec{Definition: "d", Node: "n2", Stack: stack(), Pool: "pool"})
		return err
	})
	var trace placer.Trace
	count := v1.FlexInt(3)
	c.do(func(tx *model.Tx) error {
		_, err := placement.Autoplace(tx, &trace, "d", &v1.AutoSelectFilter{PlaceCount: &count}, nil)
		return err
	})
	if !slices.ContainsFunc(trace.Rows(), func(r placer.Row) bool {
		return r.NodeName == "n2" && r.Code == placer.CodeMinIOSize
	}) {
		t.Errorf("the placer's trace does not explain n2: %+v", trace.Rows())
	}
	if _, ok := c.w.Resources.Get("d", "n3"); !ok {
		t.Errorf("a pool with smaller blocks was not used: %s", c.summary())
	}
	c.settle()
	c.add("n2", model.DRBDDiskless)
	expectRejected("a disk", func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		r, _ := tx.Resources.Get("d", "n2")
		_, err := placement.AddDisk(tx, d, r, replica.Disk{Pool: "pool"})
		return err
	})
	c.setInUse("n0", false)
	for _, n := range []string{"n0", "n1", "n2", "n3"} {
		c.delete(n)
	}
	c.wantProps(map[string]string{keyBlockSize: "", keyFreezeBlock: ""})
}

// A block size that a user has set for all volumes is not lowered, and automatic management can be disabled.
func TestBlockSizeRespectsUserSettings(t *testing.T) {
	for name, set := range map[string]map[string]string{
		"larger": {keyBlockSize: "4096"},
		"off":    {keyAutoBlock: "False"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 2, 2)
			c.setPool("n0", 2048, 64, "9.22.0")
			c.setProps(set)
			c.add("n0", model.Diskful)
			c.wantProps(map[string]string{keyBlockSize: ""})
		})
	}
}

// Cache layers have 4 KiB blocks regardless of the backing storage.
func TestCachedBlockSize(t *testing.T) {
	c := newCluster(t, 1, 1)
	c.setPool("n0", 512, 64, "9.22.0")
	c.do(func(tx *model.Tx) error {
		r := &model.Resource{Definition: "d", Node: "n0", UUID: "u", DRBD: &model.ReplicaDRBD{},
			Stack:   []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeWritecache, v1.LayerTypeStorage},
			Volumes: []model.Volume{{Number: 0, UUID: "v", Pool: "pool"}}}
		tx.PutResource(r)
		return nil
	})
	c.wantProps(map[string]string{keyBlockSize: "4096"})
}

// The discard granularities follow the thin storage if all nodes support the option, and yield to a value
// that a user sets on a higher level.
func TestDiscardGranularity(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setPool("n0", 512, 64, "9.34.0")
	c.setPool("n1", 512, 2048, "9.22.0")
	c.add("n0", model.Diskful)
	c.wantProps(map[string]string{keyResyncDiscard: "65536", keyDiscard: "65536"})

	old := newCluster(t, 2, 2)
	old.setPool("n1", 512, 2048, "9.22.0")
	old.add("n1", model.Diskful)
	// DRBD accepts at most 1 MiB, and drbd-utils 9.22 does not support discard-granularity.
	old.wantProps(map[string]string{keyResyncDiscard: "1048576", keyDiscard: ""})

	c.setProps(map[string]string{keyResyncDiscard: "4096", keyDiscard: "8192"})
	c.wantProps(map[string]string{keyResyncDiscard: "", keyDiscard: ""})

	off := newCluster(t, 1, 1)
	off.setPool("n0", 512, 64, "9.34.0")
	off.setProps(map[string]string{keyAutoDiscard: "no", keyAutoResyncDiscard: "False"})
	off.add("n0", model.Diskful)
	off.wantProps(map[string]string{keyResyncDiscard: "", keyDiscard: ""})
}

// A resync writes each range that is not entirely zero, so a range larger than a chunk inflates the new replica.
func TestDiscardGranularityIsTheChunkSize(t *testing.T) {
	c := newCluster(t, 1, 1)
	c.setPool("n0", 512, 4096, "9.34.0")
	c.do(func(tx *model.Tx) error {
		st, _ := tx.PoolStatus.Get("n0", "pool")
		next := *st
		next.ChunkKiB = 64
		tx.SetPoolStatus(&next)
		return nil
	})
	c.add("n0", model.Diskful)
	c.wantProps(map[string]string{keyResyncDiscard: "65536", keyDiscard: "65536"})
}
