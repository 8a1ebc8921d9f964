package faults_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestRejectedPathIsNotSplitBrain checks that a connection that cannot be configured is reported with the
// kernel's reason and not as a split brain.
func TestRejectedPathIsNotSplitBrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		const foreign = `resource foreign { on n1 { node-id 0; } on far { node-id 1; }
			connection { host n1 address 10.0.0.1:9999; host far address 10.0.0.2:7000; } }`
		up := hostio.Cmd{Argv: []string{"drbdadm", "-c", "-", "up", "foreign"}, Stdin: []byte(foreign)}
		if _, err := hostio.RunChecked(t.Context(), c.Node("n1").Machine.Process(), up); err != nil {
			t.Fatal(err)
		}
		c.Call("POST", "/v1/resource-groups/two/spawn",
			v1.ResourceGroupSpawn{ResourceDefinitionName: "data", VolumeSizes: []int64{1 << 20}})
		time.Sleep(time.Minute) // simulated time
		if got := c.AlertsOfKind(v1.AlertStandAlone); len(got) > 0 {
			t.Errorf("a split brain is reported: %+v", got)
		}
		if got := c.AlertsOfKind(v1.AlertFailed); len(got) != 1 || !strings.Contains(got[0].Message, "already in use") {
			t.Errorf("the kernel's reason is not shown: %+v", got)
		}
	})
}

// editingHost is a host that passes the result of each command through edit.
type editingHost struct {
	hostio.Host
	edit func(hostio.Cmd, *hostio.Result)
}

func (e editingHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	r, err := e.Host.Run(ctx, c)
	e.edit(c, &r)
	return r, err
}

func clusterWithEditedResults(t *testing.T, nodes int, edit func(hostio.Cmd, *hostio.Result)) *clustertest.Cluster {
	t.Helper()
	c := clustertest.New(t)
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host { return editingHost{h, edit} }
	c.StartWithDRBD(nodes)
	return c
}

// TestBadDRBDOutput checks that a counter that has wrapped around to a huge value has no effect, and that a
// malformed line affects only its own resource.
func TestBadDRBDOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var damaged atomic.Bool
		c := clusterWithEditedResults(t, 3, func(_ hostio.Cmd, r *hostio.Result) {
			for _, key := range []string{`ap-in-flight:`, `"ap-in-flight": `} {
				r.Stdout = bytes.ReplaceAll(r.Stdout, []byte(key+"0"), []byte(key+"18446744073709551608"))
			}
			if damaged.Load() {
				r.Stdout = bytes.ReplaceAll(r.Stdout, []byte("device name:bad volume:0"),
					[]byte("device name:bad volume:?"))
			}
		})
		defer c.Close()
		c.Spawn("three", "data")
		c.Spawn("three", "bad")
		damaged.Store(true)
		time.Sleep(2 * time.Minute) // simulated time
		c.WriteData("n1", "written")
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "snap"})
		if got := c.SnapshotData("n2", "data", "snap"); got != "written" {
			t.Errorf("the snapshot has %q", got)
		}
		failed := c.AlertsOfKind(v1.AlertFailed)
		if len(failed) == 0 || slices.ContainsFunc(failed, func(n v1.Alert) bool { return n.Resource != "bad" }) {
			t.Errorf("alerts: %+v", failed)
		}
	})
}

// TestTransientErrorIsRetried checks that a failed blkid is retried. blkid cannot open a DRBD device during a
// cluster-wide state change.
func TestTransientErrorIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		c := clusterWithEditedResults(t, 3, func(cmd hostio.Cmd, r *hostio.Result) {
			if cmd.Argv[0] == "blkid" && slices.Contains(cmd.Argv, clustertest.DRBDDevice) && calls.Add(1) <= 4 {
				*r = hostio.Result{ExitCode: 2,
					Stderr: []byte("blkid: error: /dev/drbd1000: Resource temporarily unavailable\n")}
			}
		})
		defer c.Close()
		c.Must("PUT", "/v1/resource-groups/three",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"FileSystem/Type": "ext4"}})
		for _, rc := range c.Spawn("three", "data") {
			if rc.RetCode.IsError() {
				t.Errorf("%+v", rc)
			}
		}
		r, err := hostio.RunChecked(t.Context(), c.Node("n2").Machine.Process(),
			hostio.Command("blkid", "-p", "-o", "export", clustertest.DRBDDevice))
		if err != nil || !bytes.Contains(r.Stdout, []byte("TYPE=ext4")) || calls.Load() <= 4 {
			t.Errorf("after %d calls the device has %q, %v", calls.Load(), r.Stdout, err)
		}
	})
}
