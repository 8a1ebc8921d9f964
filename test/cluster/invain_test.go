package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestConnectedInVain: DRBD takes the data of an unfinished copy for that of another volume.
// The doctor stops connecting it, and what it advises instead helps: the replica is deleted
// and created again, and gets all data.
func TestConnectedInVain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 3)
		defer c.Close()
		spawn(c, "three", "data")
		want := map[string]string{"n1": up, "n2": up, "n3": up}
		awaitDisks(t, c, "data", want)
		estrange(t, c.Node("n3"), "data")
		var words string
		for range 900 {
			words = ""
			for _, f := range diagnosis(c).Findings {
				words += f.Message + " "
			}
			if strings.Contains(words, "Delete the replica of n3 and create it again") {
				break
			}
			time.Sleep(time.Second) // simulated time
		}
		if !strings.Contains(words, "Delete the replica of n3") {
			t.Fatalf("the doctor says %q", words)
		}
		t.Log(c.Must("DELETE", "/v1/resource-definitions/data/resources/n3", nil))
		awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
		t.Log(c.Must("POST", "/v1/resource-definitions/data/resources/n3", v1.ResourceCreate{}))
		awaitDisks(t, c, "data", want)
	})
}

// estrange gives the data of a node the generation of another volume, and calls it unfinished.
func estrange(t *testing.T, n *Node, resource string) {
	t.Helper()
	n.Stop()
	host := n.Machine.Observer()
	const device = "/dev/loop0"
	script := [][]string{{"drbdsetup", "down", resource}}
	for peer := range 2 {
		script = append(script, []string{"drbdmeta", "--force", "--node-id", fmt.Sprint(peer), "1000", "v09", device, "internal", "set-gi", "1111111111111110:0:0:0:0:0"})
	}
	for _, argv := range script {
		if out, err := host.Run(t.Context(), hostio.Cmd{Argv: argv}); err != nil || out.ExitCode != 0 {
			t.Fatalf("%v: %v %s", argv, err, out.Stderr)
		}
	}
	n.Start(n.cluster.log)
}
