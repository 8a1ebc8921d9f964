package quota_test

import (
	"strconv"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/quota"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func volumes(gib ...int64) (out []model.VolumeDefinition) {
	for i, g := range gib {
		out = append(out, model.VolumeDefinition{Number: i, SizeKiB: g << 20, Minor: -1})
	}
	return out
}

func TestQuota(t *testing.T) {
	tests := map[string]struct {
		volumes, size string
		before, after []model.VolumeDefinition
		rejected      bool
	}{
		"up to the size": {size: "10", before: volumes(4), after: volumes(4, 6)},
		"beyond the size": {
			size:     "10",
			before:   volumes(4),
			after:    volumes(4, 7),
			rejected: true,
		},
		"grown beyond the size": {
			size:     "10",
			before:   volumes(4),
			after:    volumes(11),
			rejected: true,
		},
		"shrunk, but still beyond the size": {size: "10", before: volumes(20), after: volumes(15)},
		"up to the number":                  {volumes: "2", before: volumes(1), after: volumes(1, 1)},
		"beyond the number": {
			volumes:  "2",
			before:   volumes(1, 1),
			after:    volumes(1, 1, 1),
			rejected: true,
		},
		"quota of zero volumes": {volumes: "0", after: volumes(1), rejected: true},
		"no quota":              {after: volumes(1 << 30)},
		"unrelated change while beyond the quota":    {size: "1", before: volumes(4), after: volumes(4)},
		"fewer volumes, but still beyond the number": {volumes: "1", before: volumes(1, 1, 1), after: volumes(1, 1)},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			first := model.NewWorld().Begin(model.Env{})
			props := map[string]string{}
			for k, v := range map[string]string{"Quota/Volumes": tt.volumes, "Quota/SizeGiB": tt.size} {
				if v != "" {
					props[k] = v
				}
			}
			first.PutGroup(&model.Group{Name: "shop", Props: props})
			if tt.before != nil {
				first.PutDefinition(&model.Definition{Name: "web", Group: "Shop", Volumes: tt.before})
			}
			tx := first.Begin(model.Env{})
			tx.PutDefinition(&model.Definition{Name: "web", Group: "Shop", Volumes: tt.after})
			err := quota.Check(tx)
			if (err != nil) != tt.rejected {
				t.Fatalf("unexpected result: %v", err)
			}
			f, ok := apierror.As(err)
			explained := ok && f.RC().Cause != "" && f.RC().Correction != ""
			if tt.rejected && !explained {
				t.Errorf("the error has no cause or no correction: %v", err)
			}
		})
	}
}

// TestConsumption adds objects to a group that has one replica of a volume of 1 GiB. Each change must fit into a
// quota of exactly the given amount.
func TestConsumption(t *testing.T) {
	const gib = 1 << 20
	replica := func(node string, ports int, parts ...model.VolumePart) func(*model.Tx) {
		return func(tx *model.Tx) {
			tx.PutResource(&model.Resource{Definition: "web", Node: node,
				Stack:   []v1.LayerType{v1.LayerTypeWritecache, v1.LayerTypeStorage},
				DRBD:    &model.ReplicaDRBD{Ports: make([]int, ports), PeerSlots: 7},
				Volumes: []model.Volume{{Parts: parts}}})
		}
	}
	snapshot := func(number int, backup *model.BackupDevice) func(*model.Tx) {
		return func(tx *model.Tx) {
			node := model.SnapshotNode{Devices: []model.SnapshotDevice{{Number: number, Backup: backup}}}
			tx.PutSnapshot(&model.SnapshotDefinition{Definition: "web", Name: "s",
				Nodes:   []model.SnapshotNode{node, node},
				Volumes: []model.SnapshotVolume{{Number: number, SizeKiB: gib}}})
		}
	}
	empty := func(tx *model.Tx) { tx.PutDefinition(&model.Definition{Name: "empty", Group: "shop"}) }
	count := func(tx *model.Tx) {
		tx.PutDefinition(&model.Definition{Name: "web", Group: "shop", Volumes: volumes(1), ReplicaCount: 4})
	}
	cache, meta := model.VolumePart{Suffix: ".cache"}, model.VolumePart{Suffix: ".meta"}
	for name, tt := range map[string]struct {
		change func(*model.Tx)
		key    string
		needed int
	}{
		"cache":              {replica("b", 1, cache), "Quota/SizeGiB", 10},
		"external metadata":  {replica("b", 1, meta), "Quota/SizeGiB", 2},
		"replica":            {replica("b", 1), "Quota/StorageGiB", 2},
		"replica with cache": {replica("b", 1, cache), "Quota/StorageGiB", 11},
		"replica count":      {count, "Quota/StorageGiB", 4},
		"ports":              {replica("b", 5), "Quota/Volumes", 5},
		"empty definition":   {empty, "Quota/Volumes", 2},
		"snapshot":           {snapshot(0, nil), "Quota/Snapshots", 1},
		"snapshot's storage": {snapshot(0, nil), "Quota/StorageGiB", 3},
		"received volume":    {snapshot(1, &model.BackupDevice{StorageKiB: gib + 4096}), "Quota/SizeGiB", 2},
		"understated backup": {snapshot(1, &model.BackupDevice{StorageKiB: 7 * gib}), "Quota/SizeGiB", 8},
	} {
		for _, limit := range []int{tt.needed - 1, tt.needed} {
			first := model.NewWorld().Begin(model.Env{})
			first.PutGroup(&model.Group{Name: "shop",
				Props: map[string]string{tt.key: strconv.Itoa(limit), "Writecache/Size": strconv.Itoa(9 * gib)}})
			first.PutDefinition(&model.Definition{Name: "web", Group: "shop", Volumes: volumes(1)})
			replica("a", 1)(first)
			tx := first.Begin(model.Env{})
			tt.change(tx)
			if err := quota.Check(tx); (err == nil) != (limit == tt.needed) {
				t.Errorf("%s with %s = %d: %v", name, tt.key, limit, err)
			}
		}
	}
}
