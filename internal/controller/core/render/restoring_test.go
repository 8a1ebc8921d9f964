package render_test

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestVolumeIsNotCreatedBeforeItsDataIsRestored(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	d := &model.Definition{Name: "db", Volumes: []model.VolumeDefinition{{SizeKiB: 1024}}}
	r := &model.Resource{Definition: "db", Node: "n1", Stack: []v1.LayerType{v1.LayerTypeStorage},
		Volumes: []model.Volume{{From: &model.Origin{Snapshot: "monday"}}}}
	tx.PutNode(&model.Node{Name: "n1", Type: model.NodeSatellite})
	tx.PutDefinition(d)
	tx.PutResource(r)
	tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
	tx.SetResourceStatus(&model.ResourceStatus{Definition: "db", Node: "n1", Progress: model.ProgressWorking,
		Volumes: []model.VolumeStatus{{DevicePath: "/dev/vg/db_00000", DiskState: "Created"}}})
	got := render.Volume(tx.World, d, r, r.Volumes[0])
	if got.State == nil || got.State.DiskState != v1.DiskStateRestoring || got.DevicePath != "" {
		t.Errorf("the volume is shown at %q as %+v", got.DevicePath, got.State)
	}
}
