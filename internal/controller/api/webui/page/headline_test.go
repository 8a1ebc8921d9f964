package page

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestHeadlineDoesNotUnderstateCriticalAlert(t *testing.T) {
	f := Facts{World: model.NewWorld()}
	f.Status.Resources = v1.ResourceCounts{Total: 2, Degraded: 1}
	f.Status.Alerts = []v1.Alert{{Kind: v1.AlertPool, Severity: v1.AlertCritical}}
	label, summary := headline(f)
	want := Label{ToneBad, "bad", "There is 1 critical alert."}
	if label != want || summary != "1 of 2 volumes is degraded. There are no nodes." {
		t.Errorf("got %+v, %q", label, summary)
	}
}
