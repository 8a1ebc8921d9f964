package main

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// newDRBDCluster starts a cluster of three simulated nodes with DRBD.
func newDRBDCluster() (*cluster.Cluster, []string) {
	c := cluster.New(exitOnFailure{}, slog.New(slog.DiscardHandler))
	c.Network = simhost.NewNetwork()
	nodes := []string{"n1", "n2", "n3"}
	for _, n := range nodes {
		c.AddNode(n, 1<<30)
	}
	c.StartController()
	for _, n := range nodes {
		c.Register(n)
	}
	three := v1.FlexInt(3)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
		Name:         "three",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &three},
	})
	return c, nodes
}

// maxCommandsPerNode returns the highest number of commands that any node runs during f.
func maxCommandsPerNode(c *cluster.Cluster, nodes []string, f func()) int {
	for _, n := range nodes {
		c.Node(n).Machine.ForgetCommands()
	}
	f()
	most := 0
	for _, n := range nodes {
		most = max(most, len(c.Node(n).Machine.Commands()))
	}
	return most
}

func spawnReplicated(c *cluster.Cluster, name string) {
	c.Must("POST", "/v1/resource-groups/three/spawn", v1.ResourceGroupSpawn{
		ResourceDefinitionName: name,
		VolumeSizes:            []int64{1 << 20},
	})
	awaitUpToDate(c, name)
}

// awaitUpToDate waits until all three replicas of a resource are UpToDate.
func awaitUpToDate(c *cluster.Cluster, name string) {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(2 * time.Millisecond) {
		upToDate := 0
		for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources="+name) {
			for _, v := range r.Volumes {
				if v.State != nil && v.State.DiskState == "UpToDate" {
					upToDate++
				}
			}
		}
		if upToDate == 3 {
			return
		}
		if time.Now().After(deadline) {
			exitOnFailure{}.Fatalf("%s does not become UpToDate", name)
		}
	}
}

// measureDRBDOperations counts the commands that each operation on a replicated volume needs, and measures how long 20
// concurrent spawns take to become UpToDate.
func (b *bench) measureDRBDOperations() {
	c, nodes := newDRBDCluster()
	defer c.Close()
	size := int64(2 << 20)
	for _, op := range []struct {
		what string
		run  func()
	}{
		{"three-replica DRBD spawn", func() { spawnReplicated(c, "data") }},
		{"  resize", func() {
			c.Must("PUT", "/v1/resource-definitions/data/volume-definitions/0",
				v1.VolumeDefinitionModify{SizeKiB: &size})
		}},
		{"  toggle to diskless", func() {
			c.Must("PUT", "/v1/resource-definitions/data/resources/n3/toggle-disk/diskless", nil)
		}},
		{"  delete", func() { c.Must("DELETE", "/v1/resource-definitions/data", nil) }},
	} {
		b.add(op.what+": commands of the busiest node", "-", fmt.Sprint(maxCommandsPerNode(c, nodes, op.run)), true)
	}
	var took []time.Duration
	most := 0
	for run := range b.runs {
		begin := time.Now()
		most = maxCommandsPerNode(c, nodes, func() {
			var wg sync.WaitGroup
			for i := range 20 {
				wg.Go(func() { spawnReplicated(c, fmt.Sprintf("p%d-%d", run, i)) })
			}
			wg.Wait()
		})
		took = append(took, time.Since(begin))
	}
	b.add("20 three-replica DRBD spawns at once, all UpToDate", "-", fmt.Sprintf("%s, %d commands per node",
		median(took).Round(time.Millisecond), most), true)
}
