package deletion_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestDeletionOfJustMountedVolume checks that the deletion is refused, and not carried out at the next unmount.
func TestDeletionOfJustMountedVolume(t *testing.T) {
	for _, suffix := range []string{"", "/volume-definitions/0", "/resources/n1", "/resources"} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithoutDRBD(t)
			defer c.Close()
			c.Spawn("grp", "data")
			c.Must("DELETE", idlePath+"/resources/n2", nil)
			m, device := c.Node("n1").Machine, c.DevicePath("data", "n1")
			if err := m.Mount(device, "/mnt"); err != nil {
				t.Fatal(err)
			}
			c.ExpectRejected("DELETE", idlePath+suffix, nil, "in use")
			if err := errors.Join(m.WriteContent(device, simhost.KeyUserData, "later"), m.Release(device)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Minute) // simulated time
			if got := m.ReadContent(device, simhost.KeyUserData); got != "later" {
				t.Errorf("after DELETE %s, the volume holds %q", idlePath+suffix, got)
			}
		})
	}
}

// hypervisorHost has a process that holds all devices open, which no scan shows.
type hypervisorHost struct{ *simhost.Process }

func (hypervisorHost) DeviceUse(path string) string { return path + " is open in qemu" }

func TestRollbackOfOpenDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithoutDRBD(t)
		defer c.Close()
		c.Spawn("grp", "data")
		c.Must("DELETE", idlePath+"/resources/n2", nil)
		c.Must("POST", idlePath+"/snapshots", map[string]string{"name": "s1"})
		c.WrapHost = func(n *cluster.Node, _ hostio.Host) hostio.Host { return hypervisorHost{n.Machine.Process()} }
		c.Node("n1").Stop()
		c.Node("n1").Start(slog.New(slog.DiscardHandler))
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("POST", idlePath+"/snapshot-rollback/s1", nil, "in use")
	})
}

func expectEvent(t *testing.T, c *clustertest.Cluster, text string, want bool) {
	t.Helper()
	time.Sleep(time.Minute) // simulated time
	if _, body := c.Call("GET", "/v1/view/events", nil); strings.Contains(string(body), text) != want {
		t.Errorf("the presence of the event %q is not %t: %s", text, want, body)
	}
}

// TestGateStopsBackgroundWork commits the changes that a faulty background task could make.
func TestGateStopsBackgroundWork(t *testing.T) {
	deleteReplicas := func(tx *model.Tx) {
		for _, r := range replica.Replicas(tx.World, "data") {
			replica.Delete(tx, r)
		}
	}
	for refusal, change := range map[string]func(*model.Tx){
		"no other replica is known to have its data": deleteReplicas,
		"no user has requested that": func(tx *model.Tx) {
			d, _ := tx.Definitions.Get("data")
			next := *d
			next.Deleting = &tx.Now
			tx.PutDefinition(&next)
			deleteReplicas(tx)
		},
		"it is protected": func(tx *model.Tx) {
			s, _ := tx.Snapshots.Get("data", "kept")
			snapshotting.Abort(tx, s)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := clustertest.WithThreeReplicas(t, 3)
			defer c.Close()
			c.WriteData("n1", "precious")
			c.Must("POST", idlePath+"/snapshots", v1.Snapshot{Name: "kept"})
			c.Must("PUT", idlePath+"/snapshots/kept",
				map[string]any{"override_props": map[string]string{prop.KeyDeleteProtection: "true"}})
			_, err := c.Controller().Engine().Do(t.Context(), "task",
				func(tx *model.Tx) error { change(tx); return nil })
			if err != nil {
				t.Fatal(err)
			}
			expectEvent(t, c, "was refused: "+refusal, true)
			if got := c.Node("n1").DRBD.Inspect("data", 0).Data; got != "precious" {
				t.Errorf("%s: the disk holds %q", refusal, got)
			}
			if got := c.SnapshotData("n1", "data", "kept"); got != "precious" {
				t.Errorf("%s: the snapshot holds %q", refusal, got)
			}
		})
	}
}

func TestAutomaticDestructionIsAnEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 4)
		defer c.Close()
		c.Must("DELETE", idlePath+"/resources/n3", nil)
		expectEvent(t, c, "Automatically deleting", false)
		c.Must("POST", idlePath+"/resources/n4/make-available", map[string]any{})
		c.Must("PUT", idlePath+"/resources/n4/migrate-disk/n1", nil)
		expectEvent(t, c, "Automatically deleting the disk of data on n1: the replica is being moved", true)
		c.Must("PUT", idlePath, v1.ResourceDefinitionModify{OverrideProps: map[string]string{
			"AutoSnapshot/RunEvery": "1", "AutoSnapshot/Keep": "1"}})
		time.Sleep(3 * time.Minute) // simulated time
		expectEvent(t, c, "its retention has ended", true)
	})
}
