package deletion_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestUnmountAndDelete checks that a deletion is rejected while the device is open, but accepted immediately
// after an unmount, even if the satellite's report has not arrived yet.
func TestUnmountAndDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		m := c.Node("n2").Machine
		if err := m.Mount("/dev/drbd1000", "/mnt"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		if status, body := c.Call("DELETE", "/v1/resource-definitions/data", nil); status < 400 ||
			!strings.Contains(string(body), "open") {
			t.Fatalf("deleting a mounted volume returned %d %s", status, body)
		}
		if err := m.Release("/dev/drbd1000"); err != nil {
			t.Fatal(err)
		}
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
	})
}
