package status_test

import (
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// largeWorld has 30,000 connected replicas in three zones.
func largeWorld() *model.World {
	return newWorld(func(c *tx) {
		nodes := []string{"n1", "n2", "n3"}
		for _, name := range nodes {
			n, _ := c.Nodes.Get(name)
			next := *n
			next.Props = map[string]string{"Aux/zone": name}
			c.PutNode(&next)
		}
		r, _ := c.Resources.Get("web", "n1")
		st, _ := c.ResourceStatus.Get("web", "n1")
		for i := range 10_000 {
			name := fmt.Sprintf("vm-%d", i)
			c.PutDefinition(&model.Definition{
				Name:  name,
				Group: "g",
				Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
				Props: map[string]string{model.KeyQuorum: drbd.QuorumMajority},
			})
			for _, n := range nodes {
				replica, status := *r, *st
				replica.Definition, replica.Node, status.Definition, status.Node = name, n, name, n
				replica.DRBD, status.DRBD = &model.ReplicaDRBD{}, &link.DRBDReport{}
				for _, peer := range nodes {
					if peer != n {
						status.DRBD.Links = append(status.DRBD.Links, link.DRBDLink{Peer: peer, State: drbd.Connected})
					}
				}
				c.PutResource(&replica)
				c.SetResourceStatus(&status)
			}
		}
	})
}

// BenchmarkStatus evaluates 30,000 replicas, as happens on every change while the web UI is open.
func BenchmarkStatus(b *testing.B) {
	w := largeWorld()
	for b.Loop() {
		if got := status.Cluster(w); got.Resources.Healthy != 10_001 {
			b.Fatalf("%+v", got.Resources)
		}
	}
}

// BenchmarkRisk determines what 10,000 resources with three replicas in three zones tolerate.
func BenchmarkRisk(b *testing.B) {
	w := largeWorld()
	for b.Loop() {
		if got := risk.Tolerances(w).Resources[1]; got.Tolerates != v1.ToleratesZone {
			b.Fatalf("%+v", got)
		}
	}
}
