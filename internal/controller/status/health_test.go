package status_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestIsSynced(t *testing.T) {
	linkIs := func(state string) func(*tx) {
		return func(c *tx) {
			c.putReplica("n1", "UpToDate", func(_ *model.Resource, st *model.ResourceStatus) {
				st.DRBD.Links = []link.DRBDLink{{Peer: "n2", State: state}}
			})
		}
	}
	for name, tt := range map[string]struct {
		change func(*tx)
		want   bool
	}{
		"connected":         {linkIs("Connected"), true},
		"connecting":        {linkIs("Connecting"), false},
		"split brain":       {linkIs("StandAlone"), false},
		"a resync is due":   {func(c *tx) { c.putReplica("n2", "Inconsistent", nil) }, false},
		"a disk has failed": {func(c *tx) { c.putReplica("n2", "Diskless", nil) }, false},
		"a node is offline": {func(c *tx) { c.setNodeState("n2", model.ConnOffline) }, false},
		"only a satellite is offline": {func(c *tx) {
			c.setNodeState("n2", model.ConnOffline)
			c.putReplica("n1", "UpToDate", seesPeer("n2", "UpToDate"))
		}, true},
	} {
		w := newWorld(tt.change)
		d, _ := w.Definitions.Get("web")
		if got := health.Of(w, d).IsSynced(); got != tt.want {
			t.Errorf("%s: IsSynced() = %t", name, got)
		}
	}
}
