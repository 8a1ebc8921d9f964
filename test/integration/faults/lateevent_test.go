package faults_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// lateFailures is a host whose event stream stalls before it announces a failed disk.
type lateFailures struct{ *simhost.Process }

func (h lateFailures) Stream(ctx context.Context, c hostio.Cmd, line func(string)) error {
	return h.Process.Stream(ctx, c, func(text string) {
		if strings.Contains(text, " disk:Failed") {
			time.Sleep(3 * time.Minute) // simulated time; longer than the interval of the scans
		}
		line(text)
	})
}

func TestScanOvertakesDiskFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host { return lateFailures{h.(*simhost.Process)} }
		c.StartWithDRBD(3)
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.Node("n1").DRBD.FailDisk("data", 0)
		time.Sleep(5 * time.Minute) // simulated time
		r, _ := c.World().Resources.Get("data", "n1")
		if state := c.DiskStates("data")["n1"]; state != "Diskless" || r.Props["DrbdOptions/SkipDisk"] == "" {
			t.Errorf("the failed disk is %s, with the properties %v", state, r.Props)
		}
	})
}
