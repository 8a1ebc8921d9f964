package doctor_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestDoctorHandlesUnrelatedData covers an Inconsistent replica whose data DRBD considers unrelated to its
// peers'. The doctor must stop reconnecting it and advise deleting and recreating the replica, which must
// then resync completely.
func TestDoctorHandlesUnrelatedData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		want := map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"}
		c.AwaitDisks("data", want)
		setUnrelatedGeneration(t, c, "n3", "data")
		var findings string
		for range 900 {
			findings = ""
			for _, f := range c.Diagnosis("data").Findings {
				findings += f.Message + " "
			}
			if strings.Contains(findings, "Delete the replica on n3 and create it again") {
				break
			}
			time.Sleep(time.Second) // simulated time
		}
		if !strings.Contains(findings, "Delete the replica on n3") {
			t.Fatalf("doctor findings = %q", findings)
		}
		t.Log(c.Must("DELETE", "/v1/resource-definitions/data/resources/n3", nil))
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		t.Log(c.Must("POST", "/v1/resource-definitions/data/resources/n3", v1.ResourceCreate{}))
		c.AwaitDisks("data", want)
	})
}

// setUnrelatedGeneration gives the replica on a node a foreign DRBD current UUID and marks it Inconsistent.
func setUnrelatedGeneration(t *testing.T, c *clustertest.Cluster, node, resource string) {
	t.Helper()
	n := c.Node(node)
	n.Stop()
	host := n.Machine.Observer()
	const device = "/dev/loop0"
	script := [][]string{{"drbdsetup", "down", resource}}
	for peer := range 2 {
		script = append(script, []string{"drbdmeta", "--force", "--node-id", fmt.Sprint(peer), "1000", "v09", device,
			"internal", "set-gi", "1111111111111110:0:0:0:0:0"})
	}
	for _, argv := range script {
		if out, err := host.Run(t.Context(), hostio.Cmd{Argv: argv}); err != nil || out.ExitCode != 0 {
			t.Fatalf("%v: %v %s", argv, err, out.Stderr)
		}
	}
	n.Start(c.Logger())
}
