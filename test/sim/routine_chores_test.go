//go:build !wasm

package sim_test

import (
	"fmt"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

func definitionPath(name string) string { return "/v1/resource-definitions/" + name }

func (c *routine) createOrDelete() {
	if len(c.volumes) < 6 {
		c.create()
	}
	for len(c.volumes) > 5 {
		name := c.volume()
		for _, s := range cluster.Get[[]v1.Snapshot](c, definitionPath(name)+"/snapshots") {
			c.request("DELETE", definitionPath(name)+"/snapshots/"+s.Name, nil)
		}
		if !c.request("DELETE", definitionPath(name), nil) {
			return
		}
		delete(c.volumes, name)
	}
}

func (c *routine) clone() {
	c.serial++
	source, name := c.volume(), fmt.Sprint("vm", c.serial)
	if c.request("POST", definitionPath(source)+"/clone", v1.ResourceDefinitionCloneRequest{Name: name}) {
		c.volumes[name] = new(*c.volumes[source])
	}
}

// migrateGuest attaches a volume on a random node, and detaches it on another.
func (c *routine) migrateGuest() {
	replicas := definitionPath(c.volume()) + "/resources/"
	c.request("POST", replicas+c.node()+"/make-available", nil)
	c.request("POST", replicas+c.node()+"/unmake-available", nil)
}

func (c *routine) changeCount() {
	name, count := c.volume(), 2+c.rnd.IntN(2)
	if c.request("PUT", definitionPath(name), v1.ResourceDefinitionModify{ReplicaCount: new(int32(count))}) {
		c.volumes[name].replicas = count
	}
}

func (c *routine) maintain() {
	node := c.node()
	if c.request("POST", "/v1/nodes/"+node+"/maintenance/enter", nil) {
		c.Reboot(node)
		c.request("POST", "/v1/nodes/"+node+"/maintenance/exit", nil)
	}
}

func (c *routine) drain() {
	node := c.node()
	if c.request("POST", "/v1/nodes/"+node+"/storage-pools/pool/drain", nil) {
		c.watch(15 * time.Minute)
	}
}

func (c *routine) evacuate() {
	node := c.node()
	if c.request("PUT", "/v1/nodes/"+node+"/evacuate", nil) {
		c.watch(15 * time.Minute)
		c.request("PUT", "/v1/nodes/"+node+"/restore", nil)
	}
}

// replaceDisk fails the disks of a node, and replaces them after the automatic rebuild.
func (c *routine) replaceDisk() {
	node := c.node()
	for _, name := range sortedKeys(c.volumes) {
		c.Node(node).DRBD.FailDisk(name, 0)
	}
	c.watchDegraded(45 * time.Minute)
	c.request("POST", "/v1/nodes/"+node+"/storage-pools/pool/rebuild", nil)
}

// loseNode keeps a node off until it has been evicted.
func (c *routine) loseNode() {
	node := c.node()
	c.PowerOff(node)
	c.watchDegraded(75 * time.Minute)
	c.writeAll()
	c.PowerOn(node)
	c.request("PUT", "/v1/nodes/"+node+"/restore", nil)
}

func (c *routine) rebalance() { c.request("POST", "/v1/actions/rebalance", nil) }

func (c *routine) scrub() { c.request("POST", definitionPath(c.volume())+"/scrub", v1.ScrubRequest{}) }

func (c *routine) watchDegraded(period time.Duration) {
	c.isDegraded = true
	c.watch(period)
	c.isDegraded = false
}
