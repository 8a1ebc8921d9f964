package cluster

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func alertsOfKind(c *Cluster, kind string) []v1.Alert {
	all := Get[v1.ClusterStatus](c, "/v1/status").Alerts
	return slices.DeleteFunc(all, func(n v1.Alert) bool { return n.Kind != kind })
}

// TestReplacementsWhileNodeIsOffline: every resource gets a replacement replica, not only the first.
func TestReplacementsWhileNodeIsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 4)
		defer c.Close()
		names := []string{"aa", "bb", "cc"}
		for _, name := range names {
			defined(c, name, nil)
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources",
				[]v1.ResourceCreate{onPool("n1", "pool"), onPool("n2", "pool"), onPool("n3", "pool")})
			awaitDisks(t, c, name, map[string]string{"n1": up, "n2": up, "n3": up})
			if err := c.Node("n1").Machine.SetMark(device(c, name, "n1"), simhost.MarkData, "data of "+name); err != nil {
				t.Fatal(err)
			}
		}
		c.Network.Isolate("n2")
		c.Node("n2").Cut(true)
		time.Sleep(time.Minute) // simulated time
		for _, name := range names {
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources", []v1.ResourceCreate{onPool("n4", "pool")})
		}
		time.Sleep(time.Minute) // simulated time
		for _, name := range names {
			if got := c.Node("n4").DRBD.Inspect(name, 0); got.Disk != up || got.Data != "data of "+name {
				t.Errorf("the replacement of %s is %+v", name, got)
			}
		}
		if got := append(alertsOfKind(c, v1.AlertSplit), alertsOfKind(c, v1.AlertFailed)...); len(got) > 0 {
			t.Errorf("alerts: %+v", got)
		}
	})
}

// TestRefusedPathIsNoSplitBrain: a connection that could not be configured is reported with the
// kernel's reason, and not as a split brain.
func TestRefusedPathIsNoSplitBrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 2)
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
		if got := alertsOfKind(c, v1.AlertSplit); len(got) > 0 {
			t.Errorf("a split brain is reported: %+v", got)
		}
		if got := alertsOfKind(c, v1.AlertFailed); len(got) != 1 || !strings.Contains(got[0].Message, "already in use") {
			t.Errorf("the kernel's reason is not shown: %+v", got)
		}
	})
}

// edited is a host whose commands return edited results.
type edited struct {
	hostio.Host
	edit func(hostio.Cmd, *hostio.Result)
}

func (e edited) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	r, err := e.Host.Run(ctx, c)
	e.edit(c, &r)
	return r, err
}

func withEditedResults(t *testing.T, nodes int, edit func(hostio.Cmd, *hostio.Result)) *Cluster {
	t.Helper()
	c := New(t, testLog(t))
	c.Host, c.Rescan = func(_ *Node, h hostio.Host) hostio.Host { return edited{h, edit} }, time.Minute
	fill(c, nodes)
	return c
}

// TestBadDRBDOutput: a wrapped counter affects nothing, and a bad line affects only its own resource.
func TestBadDRBDOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var damaged atomic.Bool
		c := withEditedResults(t, 3, func(_ hostio.Cmd, r *hostio.Result) {
			for _, key := range []string{`ap-in-flight:`, `"ap-in-flight": `} {
				r.Stdout = bytes.ReplaceAll(r.Stdout, []byte(key+"0"), []byte(key+"18446744073709551608"))
			}
			if damaged.Load() {
				r.Stdout = bytes.ReplaceAll(r.Stdout, []byte("device name:bad volume:0"),
					[]byte("device name:bad volume:?"))
			}
		})
		defer c.Close()
		spawn(c, "three", "data")
		spawn(c, "three", "bad")
		damaged.Store(true)
		time.Sleep(2 * time.Minute) // simulated time
		put(t, c, "n1", "written")
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "snap"})
		if got := kept(c, "n2", "data", "snap"); got != "written" {
			t.Errorf("the snapshot has %q", got)
		}
		failed := alertsOfKind(c, v1.AlertFailed)
		if len(failed) == 0 || slices.ContainsFunc(failed, func(n v1.Alert) bool { return n.Resource != "bad" }) {
			t.Errorf("alerts: %+v", failed)
		}
	})
}

// TestTransientErrorIsRetried: blkid cannot open a DRBD device during a cluster-wide state change.
func TestTransientErrorIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		c := withEditedResults(t, 3, func(cmd hostio.Cmd, r *hostio.Result) {
			if cmd.Argv[0] == "blkid" && slices.Contains(cmd.Argv, drbdDevice) && calls.Add(1) <= 4 {
				*r = hostio.Result{ExitCode: 2,
					Stderr: []byte("blkid: error: /dev/drbd1000: Resource temporarily unavailable\n")}
			}
		})
		defer c.Close()
		c.Must("PUT", "/v1/resource-groups/three",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"FileSystem/Type": "ext4"}})
		for _, rc := range spawn(c, "three", "data") {
			if rc.RetCode.IsError() {
				t.Errorf("%+v", rc)
			}
		}
		r, err := hostio.RunChecked(t.Context(), c.Node("n2").Machine.Process(),
			hostio.Command("blkid", "-p", "-o", "export", drbdDevice))
		if err != nil || !bytes.Contains(r.Stdout, []byte("TYPE=ext4")) || calls.Load() <= 4 {
			t.Errorf("after %d calls the device has %q, %v", calls.Load(), r.Stdout, err)
		}
	})
}
