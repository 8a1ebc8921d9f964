package status_test

import (
	"fmt"
	"reflect"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// allCombinations adds a resource for each combination of replica states on three nodes: no replica,
// UpToDate, Outdated, diskless, without a status, or a leftover status without a replica.
func allCombinations(c *tx) {
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	for i := range 6 * 6 * 6 {
		// "web" sorts before "web-1", but its replicas sort after those of "web-1".
		name := fmt.Sprintf("web-%d", i)
		c.PutDefinition(&model.Definition{
			Name:  name,
			Group: "g",
			Stack: stack,
			Props: map[string]string{replica.KeyQuorum: drbd.QuorumMajority},
		})
		for k, variant := range []int{i % 6, i / 6 % 6, i / 36} {
			r := &model.Resource{
				Definition: name,
				Node:       fmt.Sprintf("n%d", k+1),
				Created:    &noon,
				Stack:      stack,
				Volumes:    []model.Volume{{Pool: "pool"}},
			}
			disk := []string{"", "UpToDate", "Outdated", "Diskless", "", "UpToDate"}[variant]
			if disk == "Diskless" {
				r.Diskless = model.Tiebreaker
			}
			if variant != 0 && variant != 5 {
				c.PutResource(r)
			}
			if disk != "" {
				c.SetResourceStatus(&model.ResourceStatus{
					Definition: name,
					Node:       r.Node,
					Progress:   model.ProgressReady,
					Volumes:    []model.VolumeStatus{{DiskState: disk}},
				})
			}
		}
	}
}

// Evaluating the entire cluster in one pass gives the same results as evaluating each resource separately.
func TestEvaluateMatchesIndividualResults(t *testing.T) {
	for _, state := range []model.ConnState{model.ConnOnline, model.ConnOffline} {
		w := newWorld(func(c *tx) { allCombinations(c); c.setNodeState("n3", state) })
		_, healthByDefinition := status.Evaluate(w)
		for d := range w.Definitions.All {
			if want := health.Of(w, d); !reflect.DeepEqual(healthByDefinition[d], want) {
				t.Errorf("%s is %+v, want %+v", d.Name, healthByDefinition[d], want)
			}
		}
	}
}
