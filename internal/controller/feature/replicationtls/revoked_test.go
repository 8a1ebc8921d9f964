package replicationtls_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// revokeN2 gives n2 a key first, because in-process satellites have none.
func (f *fixture) revokeN2() {
	if _, err := f.Controller().Engine().Do(f.t.Context(), "test", func(tx *model.Tx) error {
		n, _ := tx.Nodes.Get("n2")
		next := *n
		next.Identity = "key of n2"
		tx.PutNode(&next)
		return nil
	}); err != nil {
		f.t.Fatal(err)
	}
	f.Must("PUT", "/v1/nodes/n2/revoke", nil)
	settle()
}

func (f *fixture) expectRevocation(value any) {
	f.t.Helper()
	text := fmt.Sprint(value)
	for _, want := range []string{"has been revoked", "Power the host off", "node lost n2"} {
		if !strings.Contains(text, want) {
			f.t.Errorf("%q is missing in %s", want, text)
		}
	}
}

func (f *fixture) expectRevocationAlert(message string) {
	f.t.Helper()
	a, _ := f.AlertAbout(message)
	f.expectRevocation(a)
}

func TestRevokedNodeIsNamed(t *testing.T) {
	run(t, 3, "three", func(t *testing.T, f *fixture) {
		f.setTLS("yes")
		f.revokeN2()
		f.expectRevocationAlert("Node n2 is revoked")
		f.interrupt()
		f.expect("n1=n3 n2=n3")
		f.Network.Cut("n2", "n3")
		f.Network.Heal("n2", "n3")
		f.expectRevocationAlert("TLS handshake of n1 with n2 fails")
		f.expectRevocation(f.Diagnosis("data").Findings)
		f.expectRevocation(cluster.Get[[]v1.Explanation](f, "/v1/explain/resources/data"))
		for range 200 { // across several repeated handshakes
			time.Sleep(700 * time.Millisecond) // simulated time
			text := fmt.Sprint(f.AlertsOfKind(v1.AlertStandAlone), cluster.Get[v1.VolumeSummary](f, "/v1/volumes/data"))
			if strings.Contains(text, "split brain") || strings.Contains(text, "may differ") {
				t.Fatalf("a split brain is suspected: %s", text)
			}
		}
	})
}

func TestRevokedNodeBlocksTheSwitch(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.revokeN2()
		f.setTLS("yes")
		f.expectRevocationAlert("Replication is not encrypted")
	})
}
