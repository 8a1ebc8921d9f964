package faults_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const dataPath = "/v1/resource-definitions/data"

// deadNode is a cluster of four nodes whose resource "data" has a disk on n1, which the tests power off.
type deadNode struct {
	*clustertest.Cluster
	t *testing.T
}

func runWithData(t *testing.T, group string, test func(deadNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := deadNode{clustertest.WithDRBD(t, 4), t}
		defer c.Close()
		c.CreateSingleReplicaGroup()
		c.Spawn(group, "data")
		c.WriteData("n1", "old")
		test(c)
	})
}

func (c deadNode) evict() {
	c.Must("PUT", "/v1/nodes/n1", v1.NodeModify{OverrideProps: map[string]string{
		"DrbdOptions/AutoEvictAllowEviction": "true", "DrbdOptions/AutoEvictAfterTime": "1"}})
	time.Sleep(5 * time.Minute)
	if n, _ := c.World().Nodes.Get("n1"); !n.Evicted {
		c.t.Fatal("n1 was not evicted")
	}
}

func (c deadNode) expectHealth(want v1.VolumeHealth, usable, desired int) {
	c.t.Helper()
	got := cluster.Get[[]v1.VolumeSummary](c, "/v1/volumes")[0]
	if got.Health != want || got.UsableReplicas != usable || got.DesiredReplicas != desired {
		c.t.Errorf("got %+v, want %d/%d %s", got, usable, desired, want)
	}
}

// expectCopies checks how many disks on the surviving nodes hold a value.
func (c deadNode) expectCopies(value string, want int) {
	c.t.Helper()
	got := 0
	for _, node := range []string{"n2", "n3", "n4"} {
		if disk := c.Node(node).DRBD.Inspect("data", 0); disk.Disk == "UpToDate" && disk.Data == value {
			got++
		}
	}
	if got != want {
		c.t.Errorf("%d disks hold %q, want %d", got, value, want)
	}
}

func TestEvictionWhileVolumeIsDeleted(t *testing.T) {
	runWithData(t, "two", func(c deadNode) {
		c.Must("POST", dataPath+"/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
		// Unlike a new replica, the tiebreaker still lists the deleted volume when it gets the disk.
		c.Must("PUT", "/v1/nodes/n4", v1.NodeModify{OverrideProps: map[string]string{"AutoplaceTarget": "false"}})
		time.Sleep(time.Minute)
		c.PowerOff("n1")
		c.Must("DELETE", dataPath+"/volume-definitions/1", nil)
		c.evict()
		c.expectCopies("old", 2)
		c.expectHealth(v1.VolumeHealthy, 2, 2)
		if d, _ := c.World().Definitions.Get("data"); d.Moves != nil {
			c.t.Errorf("the move has not ended: %+v", d.Moves)
		}
		for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources") {
			if r.NodeName != "n1" && len(r.Volumes) != 1 {
				c.t.Errorf("%s lists %d volumes", r.NodeName, len(r.Volumes))
			}
		}
		c.Must("POST", dataPath+"/resources/n4", clustertest.ReplicaRequest("n4", "pool"))
		c.Must("PUT", dataPath+"/resources/n2/toggle-disk/diskless", nil)
		time.Sleep(time.Minute)
		if r, _ := c.World().Resources.Get("data", "n2"); r.Toggle != model.ToggleNone {
			c.t.Errorf("the removal of a disk has not ended: %+v", r)
		}
		c.PowerOn("n1")
		c.Must("PUT", "/v1/nodes/n1/restore", nil)
		time.Sleep(time.Minute)
		if d, _ := c.World().Definitions.Get("data"); len(d.Volumes) != 1 {
			c.t.Errorf("the volume was not deleted: %+v", d.Volumes)
		}
	})
}

func TestRedundancyReturnsAfterRollbackWithoutNode(t *testing.T) {
	for group, count := range map[string]int{"two": 2, "three": 3} {
		for _, repair := range []string{"adjust", "eviction"} {
			t.Run(group+" "+repair, func(t *testing.T) {
				runWithData(t, group, func(c deadNode) {
					c.Must("POST", dataPath+"/snapshots", v1.Snapshot{Name: "s1"})
					c.WriteData("n1", "discarded")
					c.PowerOff("n1")
					c.Must("POST", dataPath+"/snapshot-rollback/s1", nil)
					time.Sleep(time.Minute)
					c.expectHealth(v1.VolumeDegraded, count-1, count)
					if repair == "adjust" {
						c.Must("POST", "/v1/resource-groups/"+group+"/adjust", nil)
						time.Sleep(time.Minute)
					} else {
						c.evict()
					}
					c.expectHealth(v1.VolumeHealthy, count, count)
					c.WriteData("n2", "new")
					c.expectCopies("new", count)
					c.PowerOn("n1")
					if repair == "eviction" {
						c.Must("PUT", "/v1/nodes/n1/restore", nil)
					}
					time.Sleep(time.Minute)
					c.expectHealth(v1.VolumeHealthy, count, count)
					c.expectCopies("new", count)
					if d, _ := c.World().Definitions.Get("data"); d.Rollback != nil {
						c.t.Errorf("the rollback has not ended: %+v", d.Rollback)
					}
				})
			})
		}
	}
}

func TestOnlyDiskOnEvictedNode(t *testing.T) {
	runWithData(t, "one", func(c deadNode) {
		c.PowerOff("n1")
		c.evict()
		c.expectHealth(v1.VolumeUnavailable, 0, 1)
		status := cluster.Get[v1.ClusterStatus](c, "/v1/status")
		alerts := c.AlertsOfKind(v1.AlertUnavailable)
		if status.Resources.Total != 1 || len(alerts) != 1 || alerts[0].Severity != v1.AlertCritical {
			c.t.Fatalf("got %+v", status)
		}
		if r := cluster.Get[v1.FailureReport](c, "/v1/explain/failure"); len(r.Resources) != 1 {
			c.t.Errorf("got %+v", r)
		}
		c.ExpectRejected("DELETE", dataPath+"/volume-definitions/0", nil, "node lost n1")
		c.PowerOn("n1")
		if !strings.HasSuffix(alerts[0].Command, "node restore n1") {
			c.t.Errorf("got the command %q", alerts[0].Command)
		}
		c.Must("PUT", "/v1/nodes/n1/restore", nil)
		time.Sleep(time.Minute)
		c.ExpectReads("old", "n1")
		c.expectHealth(v1.VolumeHealthy, 1, 1)
	})
}

func TestDeletedOnlyDiskOnOfflineNode(t *testing.T) {
	for _, isEvicted := range []bool{false, true} {
		runWithData(t, "one", func(c deadNode) {
			c.PowerOff("n1")
			c.Must("DELETE", dataPath+"/resources/n1", nil)
			if isEvicted {
				c.evict()
			}
			want := "holdfast resource create n1 data"
			if isEvicted {
				want = "holdfast node set-property n1 DrbdOptions/AutoEvictAllowEviction false"
			}
			if alerts := c.AlertsOfKind(v1.AlertRedundancy); len(alerts) != 1 || alerts[0].Command != want {
				c.t.Errorf("got %+v, want the command %q", alerts, want)
			}
			if isEvicted {
				c.Must("PUT", "/v1/nodes/n1",
					v1.NodeModify{OverrideProps: map[string]string{"DrbdOptions/AutoEvictAllowEviction": "false"}})
				c.Must("PUT", "/v1/nodes/n1/restore", nil)
				time.Sleep(10 * time.Second)
			}
			c.Must("POST", dataPath+"/resources/n1", clustertest.ReplicaRequest("n1", "pool"))
			c.PowerOn("n1")
			c.ExpectReads("old", "n1")
		})
	}
}

// DRBD keeps running without the satellite, so the new disk must wait for it.
func TestDiskThatWaitsForNodeIsNotSyncing(t *testing.T) {
	runWithData(t, "two", func(c deadNode) {
		c.Node("n1").Stop()
		time.Sleep(time.Minute)
		c.Call("POST", dataPath+"/resources/n4?wait=5s", clustertest.ReplicaRequest("n4", "pool"))
		c.expectHealth(v1.VolumeDegraded, 2, 3)
		if alert, _ := c.AlertAbout("waiting for node n1"); alert.Resource != "data" {
			c.t.Errorf("got the alert %+v", alert)
		}
		c.PowerOn("n1")
		c.expectHealth(v1.VolumeHealthy, 3, 3)
	})
}
