package alerts_test

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// mixed has a volume for each way in which three nodes can have it: not at all, up to date,
// outdated, without a disk, without a report, or as a report that was left behind.
func mixed(c *tx) {
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	for i := range 6 * 6 * 6 {
		// "web" comes before "web-1", and its replicas after those of "web-1".
		name := fmt.Sprintf("web-%d", i)
		c.PutDefinition(&model.Definition{Name: name, Group: "g", Stack: stack, Props: map[string]string{replica.KeyQuorum: drbd.QuorumMajority}})
		for k, way := range []int{i % 6, i / 6 % 6, i / 36} {
			r := &model.Resource{Definition: name, Node: fmt.Sprintf("n%d", k+1), Created: &noon, Stack: stack, Volumes: []model.Volume{{Pool: "pool"}}}
			disk := []string{"", "UpToDate", "Outdated", "Diskless", "", "UpToDate"}[way]
			if disk == "Diskless" {
				r.Diskless = model.Tiebreaker
			}
			if way != 0 && way != 5 {
				c.PutResource(r)
			}
			if disk != "" {
				c.SetResourceStatus(&model.ResourceStatus{Definition: name, Node: r.Node, Progress: model.ProgressReady, Volumes: []model.VolumeStatus{{DiskState: disk}}})
			}
		}
	}
}

// TestAllAtOnce: judging the whole cluster in one walk says the same as judging each volume and node.
func TestAllAtOnce(t *testing.T) {
	for _, state := range []model.ConnState{model.ConnOnline, model.ConnOffline} {
		w := cluster(func(c *tx) { mixed(c); c.state("n3", state) })
		_, healths := alerts.Look(w)
		for d := range w.Definitions.All {
			if want := alerts.Judge(w, d); !reflect.DeepEqual(healths[d], want) {
				t.Errorf("%s is %+v, want %+v", d.Name, healths[d], want)
			}
		}
		risks := alerts.Risks(w, healths)
		for _, node := range []string{"n1", "n2"} {
			one := alerts.IfFails(w, node)
			if got, want := risks[model.Key(node)], (alerts.Risk{NoData: len(one.NoData), NoQuorum: len(one.NoQuorum)}); got != want || want.NoData == 0 || want.NoQuorum == 0 {
				t.Errorf("the risk of %s is %+v, want %+v", node, got, want)
			}
		}
	}
}
