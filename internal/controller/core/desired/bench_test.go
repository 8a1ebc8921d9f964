package desired_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// BenchmarkReplicated measures building one instruction for a resource with three replicas. The instruction
// is rebuilt for every report.
func BenchmarkReplicated(b *testing.B) {
	w := addReplicas(b, newCluster(b), "thin", model.Diskful, "alpha", "bravo", "charlie")
	r, _ := w.Resources.Get("web", "alpha")
	for b.Loop() {
		desired.Resource(w, r)
	}
}
