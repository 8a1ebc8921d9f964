package placement

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// The space for an additional volume is checked in the pool in which the volume will be created.
func TestCheckSpaceForNewVolume(t *testing.T) {
	now := time.Unix(1, 0)
	for name, c := range map[string]struct {
		firstPool, replicaPool, volumePool string
		deleting                           *time.Time
		fits                               bool
	}{
		"pool of the first volume":   {firstPool: "small"},
		"replica names a large pool": {firstPool: "small", replicaPool: "large", fits: true},
		"volume names a large pool":  {firstPool: "small", replicaPool: "small", volumePool: "large", fits: true},
		"volume names a small pool":  {firstPool: "large", volumePool: "small"},
		"replica is being deleted":   {firstPool: "small", deleting: &now, fits: true},
	} {
		tx := model.NewWorld().Begin(model.Env{Now: now})
		tx.PutNode(&model.Node{Name: "a", Type: model.NodeSatellite})
		for pool, kib := range map[string]int64{"small": 1 << 10, "large": 1 << 30} {
			tx.PutPool(&model.Pool{Node: "a", Name: pool, Kind: v1.ProviderKindLvm})
			tx.SetPoolStatus(&model.PoolStatus{Node: "a", Pool: pool, Known: true, FreeKiB: kib, TotalKiB: kib})
		}
		tx.PutResource(&model.Resource{
			Definition: "data", Node: "a", Deleting: c.deleting,
			Props:   map[string]string{model.KeyPool: c.replicaPool},
			Volumes: []model.Volume{{Pool: c.firstPool}},
		})
		err := CheckSpaceForNewVolume(tx.World, "data", 1<<20, map[string]string{model.KeyPool: c.volumePool})
		if (err == nil) != c.fits {
			t.Errorf("%s: error = %v, want fits = %t", name, err, c.fits)
		}
	}
}
