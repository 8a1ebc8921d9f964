package scrub_test

import (
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// failReadsAfter lets n1 open its disk a number of times.
func (c fixture) failReadsAfter(count int32) {
	var reads atomic.Int32
	c.Node("n1").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
		if p.Op == simhost.OpRead && strings.HasPrefix(p.Path, "/dev/") && reads.Add(1) > count {
			return simhost.Fault{Kind: simhost.Fail}
		}
		return simhost.Fault{}
	}))
}

func TestReconnectAfterOnlineScrubSpreadsNoDamage(t *testing.T) {
	run(t, "bad good", func(c fixture) {
		c.HoldOpen("n1")
		c.Must("POST", scrubPath, v1.ScrubRequest{Online: true})
		c.expect(v1.ScrubDifferent, "bad good")
		c.interruptLink()
		c.Must("POST", scrubPath, v1.ScrubRequest{Online: true, Keep: "n2"})
		c.expect(v1.ScrubRepaired, "good good")
	})
}

func TestDelayedWriteIsNoDifference(t *testing.T) {
	run(t, "new good", func(c fixture) {
		c.Must("POST", scrubPath, v1.ScrubRequest{Online: true})
		time.Sleep(15 * time.Second)
		c.Node("n2").DRBD.Corrupt("data", 0, "new")
		c.expect(v1.ScrubClean, "new new")
	})
}

func TestBlockThatKeepsChangingIsNotClean(t *testing.T) {
	run(t, "new good", func(c fixture) {
		c.Must("POST", scrubPath, v1.ScrubRequest{Online: true})
		for i := range 50 {
			c.Node("n1").DRBD.Corrupt("data", 0, strconv.Itoa(i))
			time.Sleep(7 * time.Second)
		}
		if got := c.expect(v1.ScrubInconclusive, "49 good").SkippedKiB; got != 4 {
			c.t.Errorf("%d KiB were skipped, want one block", got)
		}
	})
}

func TestUnreadableDiskIsNotClean(t *testing.T) {
	run(t, "good good", func(c fixture) {
		c.failReadsAfter(0)
		c.Must("POST", scrubPath, v1.ScrubRequest{Online: true})
		c.expect("", "good good")
	})
}

func TestReplicaIsKeptWhileADifferenceIsConfirmed(t *testing.T) {
	run(t, "bad good", func(c fixture) {
		c.Must("POST", scrubPath, v1.ScrubRequest{Online: true})
		time.Sleep(5 * time.Second)
		if c.status().Running == nil {
			c.t.Fatal("the scrub has already ended")
		}
		c.ExpectRejected("DELETE", dataPath+"/resources/n2", nil, "may be its last good replica")
		c.expect(v1.ScrubDifferent, "bad good")
	})
}
