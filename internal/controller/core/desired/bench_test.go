package desired_test

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// BenchmarkReplicated measures building one instruction for a resource with three replicas. The instruction
// is rebuilt for every report.
func BenchmarkReplicated(b *testing.B) {
	w := addReplicas(b, newCluster(b), "thin", model.Diskful, "alpha", "bravo", "charlie")
	w, _ = applyChange(b, w, func(tx *model.Tx) error {
		props := map[string]string{} // as many options as a new cluster has
		for option := range strings.FieldsSeq(`Net/ping-int Net/ping-timeout Net/socket-check-timeout Net/max-buffers
			Disk/al-extents PeerDevice/c-max-rate PeerDevice/c-min-rate PeerDevice/resync-rate
			PeerDevice/c-fill-target`) {
			props["DrbdOptions/"+option] = "100"
		}
		tx.SetController(&model.Controller{Props: props})
		return nil
	})
	r, _ := w.Resources.Get("web", "alpha")
	for b.Loop() {
		desired.Resource(w, r)
	}
}
