package agent

import (
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// TestShutdownDoesNotFailTransfers checks that a shutdown is not reported as a failure, which would make the
// controller abort the transfer.
func TestShutdownDoesNotFailTransfers(t *testing.T) {
	a := New(Config{})
	a.lifecycle.stop()
	got := a.Transfers().Ship(link.ShipRequest{Jobs: []link.ShipJob{{ID: "restore", Kind: link.ShipDownload}}}).Jobs[0]
	if got.Problem != nil || got.Done {
		t.Errorf("a stopping satellite reports %+v", got)
	}
}
