package desired_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// BenchmarkReplicated is the cost of one instruction of three replicas: it is worked
// out again with every report.
func BenchmarkReplicated(b *testing.B) {
	w := add(b, cluster(b), "thin", model.Diskful, "alpha", "bravo", "charlie")
	r, _ := w.Resources.Get("web", "alpha")
	for b.Loop() {
		desired.Resource(w, r)
	}
}
