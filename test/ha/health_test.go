package ha

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// status returns the HTTP status of a request to one controller, or 0 if it does not respond.
func (c *cluster) status(i int, path string) int {
	resp, err := c.client.Get(c.url(i) + path)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

func (c *cluster) eventually(description string, cond func() bool) {
	c.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !cond(); {
		if now := <-time.After(100 * time.Millisecond); now.After(end) {
			c.dumpLogs()
			c.t.Fatalf("timed out waiting for: %s", description)
		}
	}
}

// TestIsolatedLeader checks that a leader isolated by a partition serves no stale state, and that the other
// controllers report it.
func TestIsolatedLeader(t *testing.T) {
	c := newCluster(t, namespaceSubnet)
	useNamespaces(t, c)
	c.startMembers()
	oldLeader := c.awaitLeader()
	others := []int{(oldLeader + 1) % controllerCount, (oldLeader + 2) % controllerCount}
	for _, i := range others {
		c.blockTraffic(oldLeader, i)
	}
	const definitionPath = "/v1/resource-definitions/fresh"
	c.eventually("a new leader stores a change", func() bool {
		body := strings.NewReader(`{"resource_definition":{"name":"fresh"}}`)
		resp, err := c.client.Post(c.url(others[0])+"/v1/resource-definitions", "application/json", body)
		if err == nil {
			_ = resp.Body.Close()
		}
		return c.status(others[0], definitionPath) == http.StatusOK
	})
	for _, path := range []string{definitionPath, "/health"} {
		if got := c.status(oldLeader, path); got != http.StatusServiceUnavailable {
			t.Errorf("%s at the isolated controller: %d", path, got)
		}
	}
	alertCount := func() int { return strings.Count(c.get(others[0], "/v1/status"), `"kind":"controller"`) }
	c.eventually("one alert", func() bool { return alertCount() == 1 })
	for _, i := range others {
		c.unblockTraffic(oldLeader, i)
	}
	c.eventually("recovery", func() bool {
		return c.status(oldLeader, "/health") == http.StatusOK && alertCount() == 0
	})

	const removed = 2
	// etcd refuses to remove a member for a few seconds after a partition.
	c.eventually("the member is removed", func() bool {
		return c.controllerCmd(0, "member", "remove", fmt.Sprintf("host-%d", removed)).Run() == nil
	})
	c.eventually("the removed controller is unhealthy", func() bool {
		return c.status(removed, "/health") != http.StatusOK
	})
}

// awaitStandbys waits until all controllers are healthy and have loaded the state, and returns the leader.
func (c *cluster) awaitStandbys() int {
	c.t.Helper()
	for i := range controllerCount {
		c.eventually(fmt.Sprintf("controller %d is ready", i), func() bool {
			return c.status(i, "/health") == http.StatusOK && !strings.Contains(c.get(i, "/health?verbose"), "loading")
		})
	}
	return c.awaitLeader()
}
