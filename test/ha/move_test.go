package ha

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

// TestDatabaseMovesOnline moves a running controller from SQLite to embedded etcd and back, then to
// PostgreSQL and back. After each move, including rejected moves, the controller must have all volumes and
// control its satellite.
func TestDatabaseMovesOnline(t *testing.T) {
	postgres := fmt.Sprintf("connection_url = \"jdbc:postgresql://%s/postgres\"\nuser = \"holdfast\"\n"+
		"password = \"secret\"", dbserver.Postgres(t).Addr)
	c := newCluster(t, "127.0.0")
	c.client.Transport = &http.Transport{DisableKeepAlives: true}
	c.configure(0, "")
	c.start(0)
	t.Cleanup(func() { c.kill(0) })
	c.startSatellites(1)
	for i, step := range []struct{ db, command, want string }{
		{"", "db move", "its settings specify"},
		{"", "member init " + dbserver.FreeAddr(t), "members. Add other hosts"},
		{"", "member dissolve", "holdfast.db. You can delete"},
		{strings.Replace(postgres, "secret", "wrong", 1), "db move", "password"},
		{postgres, "db move", "which the controller now uses"},
		{"", "db move", "not empty"},
		{"", "db move --force", "which the controller now uses"},
	} {
		c.configure(0, step.db)
		if out, err := c.controllerCmd(0, strings.Fields(step.command)...).
			CombinedOutput(); !strings.Contains(string(out), step.want) {
			c.dumpLogs()
			t.Fatalf("%s: want %q, got %v\n%s", step.command, step.want, err, out)
		}
		// Do not retry: the API must have stayed reachable during the move.
		name := fmt.Sprint("volume-", i)
		if !c.post(0, "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: name,
			VolumeSizes:            []int64{4096},
			DefinitionsOnly:        true,
		}) {
			c.dumpLogs()
			t.Fatalf("a change was rejected after %s", step.command)
		}
		c.awaitOnline(0)
		c.mustPost("/v1/resource-definitions/"+name+"/autoplace", v1.AutoPlaceRequest{})
		if got := strings.Count(c.get(0, "/v1/view/resources"), `"node_name"`); got != i+1 {
			t.Fatalf("after %s there are %d volumes, want %d", step.command, got, i+1)
		}
	}
	if export := c.runSubcommand(0, "", "db", "export"); !strings.Contains(export, "volume-6") {
		t.Error("the last change is not in the SQLite file")
	}
	// PostgreSQL still has the cluster state from before the last move.
	c.kill(0)
	c.configure(0, postgres)
	if out, _ := c.controllerCmd(0, "--rest-bind", "192.0.2.1:1").CombinedOutput(); !strings.Contains(string(out),
		"not the database that the controller used last") {
		t.Errorf("starting on the abandoned database was not rejected:\n%s", out)
	}
}
