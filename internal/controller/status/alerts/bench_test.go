package alerts_test

import (
	"fmt"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// BenchmarkStatus evaluates 30,000 replicas, as happens on every change while the web UI is open.
func BenchmarkStatus(b *testing.B) {
	w := newWorld(func(c *tx) {
		r, _ := c.Resources.Get("web", "n1")
		st, _ := c.ResourceStatus.Get("web", "n1")
		for i := range 10_000 {
			name := fmt.Sprintf("vm-%d", i)
			c.PutDefinition(&model.Definition{
				Name:  name,
				Group: "g",
				Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
			})
			for _, n := range []string{"n1", "n2", "n3"} {
				replica, status := *r, *st
				replica.Definition, replica.Node, status.Definition, status.Node = name, n, name, n
				c.PutResource(&replica)
				c.SetResourceStatus(&status)
			}
		}
	})
	for b.Loop() {
		if got := alerts.Status(w); got.Resources.Healthy != 10_001 {
			b.Fatalf("%+v", got.Resources)
		}
	}
}
