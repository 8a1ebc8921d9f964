package ha

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestEventsSurviveFailover checks that the standbys copy the file with the history and the events.
func TestEventsSurviveFailover(t *testing.T) {
	c := newCluster(t, "127.0.0")
	c.startMembers()
	leader := c.awaitStandbys()
	for _, i := range []int{(leader + 1) % controllerCount, (leader + 2) % controllerCount} {
		c.eventually("a standby has the history", func() bool {
			_, err := os.Stat(filepath.Join(c.dir, c.host(i), "io-history-2.bin"))
			return err == nil
		})
	}
	c.kill(leader)
	successor := c.awaitLeader()
	c.eventually("the events of both leaders", func() bool {
		return strings.Count(c.get(successor, "/v1/view/events"), "became the leader") >= 2
	})
}
