package ha

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

// TestDatabaseMovesOnline: one process goes from SQLite to a database of its own, back, to PostgreSQL
// and back. After each move, refused moves included, it has all volumes and its satellite obeys it.
func TestDatabaseMovesOnline(t *testing.T) {
	postgres := fmt.Sprintf("connection_url = \"jdbc:postgresql://%s/postgres\"\nuser = \"holdfast\"\npassword = \"secret\"", dbserver.Postgres(t).Addr)
	c := newCluster(t, "127.0.0")
	c.calls.Transport = &http.Transport{DisableKeepAlives: true}
	c.configure(0, "")
	c.start(0)
	t.Cleanup(func() { c.kill(0) })
	c.satellites(1)
	for i, step := range []struct{ db, command, says string }{
		{"", "db move", "already"},
		{"", "member init " + dbserver.FreeAddr(t), "members from now on"},
		{"", "member dissolve", "holdfast.db from now on"},
		{strings.Replace(postgres, "secret", "wrong", 1), "db move", "password"},
		{postgres, "db move", "which the controller uses from now on"},
		{"", "db move", "not empty"},
		{"", "db move --force", "which the controller uses from now on"},
	} {
		c.configure(0, step.db)
		if out, err := c.program(0, strings.Fields(step.command)...).CombinedOutput(); !strings.Contains(string(out), step.says) {
			c.logs()
			t.Fatalf("%s: want %q, got %v\n%s", step.command, step.says, err, out)
		}
		// No second attempt: the port has stayed open.
		name := fmt.Sprint("volume-", i)
		if !c.call(0, "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: name, VolumeSizes: []int64{4096}, DefinitionsOnly: true}) {
			c.logs()
			t.Fatalf("after %s a change is refused", step.command)
		}
		c.awaitOnline(0)
		c.must("/v1/resource-definitions/"+name+"/autoplace", v1.AutoPlaceRequest{})
		if got := strings.Count(c.get(0, "/v1/view/resources"), `"node_name"`); got != i+1 {
			t.Fatalf("after %s there are %d volumes, not %d", step.command, got, i+1)
		}
	}
	if export := c.command(0, "", "db", "export"); !strings.Contains(export, "volume-6") {
		t.Error("the last change is not in the file of SQLite")
	}
	// PostgreSQL still has the cluster as it was before the last move.
	c.kill(0)
	c.configure(0, postgres)
	if out, _ := c.program(0, "--rest-bind", "192.0.2.1:1").CombinedOutput(); !strings.Contains(string(out), "another database") {
		t.Errorf("a start on the database that was left:\n%s", out)
	}
}
