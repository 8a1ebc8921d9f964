package alerts_test

import (
	"fmt"
	"reflect"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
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

// Evaluating the entire cluster in one pass gives the same results as evaluating each resource and node
// separately.
func TestEvaluateMatchesIndividualResults(t *testing.T) {
	for _, state := range []model.ConnState{model.ConnOnline, model.ConnOffline} {
		w := newWorld(func(c *tx) { allCombinations(c); c.setNodeState("n3", state) })
		_, healthByDefinition := alerts.Evaluate(w)
		for d := range w.Definitions.All {
			if want := alerts.HealthOf(w, d); !reflect.DeepEqual(healthByDefinition[d], want) {
				t.Errorf("%s is %+v, want %+v", d.Name, healthByDefinition[d], want)
			}
		}
		risks := alerts.Risks(w, healthByDefinition)
		for _, node := range []string{"n1", "n2"} {
			impact := alerts.ImpactOfFailure(w, node)
			if got, want := risks[model.Key(node)], (alerts.Risk{
				NoData:   len(impact.NoData),
				NoQuorum: len(impact.NoQuorum),
			}); got != want || want.NoData == 0 || want.NoQuorum == 0 {
				t.Errorf("the risk of %s is %+v, want %+v", node, got, want)
			}
		}
	}
}
