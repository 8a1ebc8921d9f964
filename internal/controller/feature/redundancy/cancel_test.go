package redundancy_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestCancelMoveToUnreachableNode(t *testing.T) {
	for _, peers := range [][]string{{"n1", "n2", "n3"}, {"n1"}} {
		for _, isInUse := range []bool{false, true} {
			t.Run(fmt.Sprint(peers, isInUse), func(t *testing.T) {
				run(t, 4, func(c *fixture) { cancelUnreachable(c, peers, isInUse) })
			})
		}
	}
}

func cancelUnreachable(c *fixture, peers []string, isInUse bool) {
	if isInUse {
		c.HoldOpen("n1")
	}
	for _, n := range peers {
		c.Network.Cut(n, "n4")
	}
	c.Must("POST", drainPath, nil)
	time.Sleep(time.Minute)
	op := c.operation("drain")
	if !strings.Contains(op.Phase, "'n4' is not connected") {
		c.t.Errorf("the phase is %q, %s", op.Phase, op.State)
	}
	c.Must("POST", "/v1/operations/"+op.ID+"/cancel", nil)
	c.await("drain", v1.OperationCanceled, 3)
	if state, exists := c.DiskStates("data")["n4"]; exists {
		c.t.Errorf("the new replica remains, and is %s", state)
	}
	for _, n := range peers {
		c.Network.Heal(n, "n4")
	}
	time.Sleep(time.Minute)
	c.expectImages("n1/pool n2/pool n3/pool")
}
