package agent

import (
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// TestShutdownDoesNotFailTransfers: the controller aborts a transfer whose failure is reported.
func TestShutdownDoesNotFailTransfers(t *testing.T) {
	a := New(Config{})
	a.life.stop()
	got := a.beginShip(link.ShipJob{ID: "restore", Kind: link.ShipDownload}).report()
	if got.Problem != nil || got.Done {
		t.Errorf("a stopping satellite reports %+v", got)
	}
}
