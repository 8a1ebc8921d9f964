package render

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// The correction for an offline node depends on why it is offline.
func TestOfflineCorrection(t *testing.T) {
	for state, want := range map[model.ConnState]string{
		model.ConnOffline:         "Start the satellite",
		model.ConnVersionMismatch: "whichever is older",
		model.ConnOtherController: "Stop the other controller",
		model.ConnHostname:        "Correct the node's address",
		model.ConnAuthError:       "certificates",
	} {
		tx := model.NewWorld().Begin(model.Env{})
		tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: state})
		if got := describe.OfflineCorrection(tx.World, "n1"); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", state, got, want)
		}
	}
	if got := describe.OfflineCorrection(model.NewWorld(), "n1"); !strings.Contains(got, "Start the satellite") {
		t.Errorf("never connected: %q", got)
	}
}
