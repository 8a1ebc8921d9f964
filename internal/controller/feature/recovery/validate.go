package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// checker keeps the first of a series of failed checks.
type checker struct{ err error }

func (c *checker) valid(results ...*apierror.Error) {
	if f := cmp.Or(results...); f != nil && c.err == nil {
		c.err = f
	}
}

func (c *checker) require(ok bool, problem string) {
	if !ok && c.err == nil {
		c.err = errors.New(problem)
	}
}

func (c *checker) stack(stack []v1.LayerType) {
	checked, _, f := name.CheckStack(stack)
	c.valid(f)
	c.require(len(stack) > 0 && slices.Equal(checked, stack), "a layer list is incomplete")
}

// decode reads a node's records. It ensures that they name no objects other than their own, and have the structure
// on which the rules rely.
func (w *witness) decode(records link.Records) error {
	w.trash = map[string][]byte{}
	for key, r := range records.Items {
		w.revisions[key] = r.Revision
		if strings.HasPrefix(key, link.TrashRecordPrefix) {
			w.trash[key] = r.Data
			continue
		}
		var c checker
		if key == link.NodeRecord {
			c.err = model.Decode(r.Data, &w.node)
			c.node(&w.node)
		} else {
			record := new(resourceRecord)
			c.err = model.Decode(r.Data, record)
			c.require(model.Key(record.Resource.Definition.Name) == key, "it describes another resource")
			c.require(contains(record.Resource.members(), w.name), "it does not mention the node")
			c.resource(&record.Resource, &record.Group)
			w.resources[key] = record
		}
		if c.err != nil {
			return fmt.Errorf("record %.64q: %w", key, c.err)
		}
	}
	return nil
}

func (c *checker) node(n *nodeRecord) {
	c.valid(name.CheckNode(n.Name))
	for _, i := range n.Interfaces {
		c.valid(name.CheckNetInterface(i.Name), name.CheckAddress(i.Address))
	}
	var pools []string
	for _, p := range n.Pools {
		pools = append(pools, p.Name)
		c.valid(name.CheckStoragePool(p.Name))
		if p.SharedSpace != "" {
			c.valid(name.CheckSharedSpace(p.SharedSpace))
		}
		c.require(p.Node == n.Name && capability.Of(p.Kind).Has(capability.Implemented), "a storage pool is invalid")
	}
	for _, d := range n.PoolDefinitions {
		c.require(contains(pools, d.Name), "a storage pool definition is unused")
	}
	for _, conn := range n.Connections {
		c.require(contains([]string{conn.A, conn.B}, n.Name) && model.Key(conn.A) < model.Key(conn.B),
			"a connection belongs to other nodes")
	}
}

func (c *checker) resource(r *resource, g *model.Group) {
	d, members := &r.Definition, r.members()
	c.valid(name.CheckResource(d.Name), name.CheckResourceGroup(d.Group))
	c.require(model.Key(g.Name) == model.Key(d.Group), "it contains another resource group")
	for _, node := range members {
		c.valid(name.CheckNode(node))
	}
	for i, vd := range d.Volumes {
		c.valid(name.CheckVolumeNumber(vd.Number), name.CheckMinor(max(vd.Minor, 0)))
		c.require(definition.CheckSize(vd.SizeKiB) == nil, "a size is invalid")
		c.require(i == 0 || d.Volumes[i-1].Number < vd.Number, "the volumes are not in order")
	}
	nodeIDs := map[int]bool{}
	for _, replica := range r.Replicas {
		c.replica(d, &replica)
		if replica.DRBD != nil {
			c.require(!nodeIDs[replica.DRBD.NodeID], "two replicas have the same DRBD node ID")
			nodeIDs[replica.DRBD.NodeID] = true
		}
	}
	for _, conn := range r.Connections {
		c.require(conn.Definition == d.Name, "a connection belongs to another resource")
	}
	for _, s := range r.Snapshots {
		c.valid(name.CheckSnapshot(s.Name))
		c.require(s.Definition == d.Name, "a snapshot belongs to another resource")
	}
	for _, f := range r.Files {
		c.valid(name.CheckExternalFile(f.Path))
	}
	if t := r.Target; t != nil {
		known := slices.Contains([]model.TargetKind{model.TargetISCSI, model.TargetNFS, model.TargetNVMe}, t.Kind)
		c.require(known && t.Definition == d.Name && len(t.Addresses) > 0, "the gateway target is invalid")
	}
}

func (c *checker) replica(d *model.Definition, r *model.Resource) {
	c.require(r.Definition == d.Name, "a replica belongs to another resource")
	c.stack(r.Stack)
	c.require((r.DRBD != nil) == model.HasLayer(r.Stack, v1.LayerTypeDrbd) || isRolledBack(r),
		"the DRBD settings do not match the layers")
	if r.DRBD != nil {
		c.valid(name.CheckNodeID(r.DRBD.NodeID))
		for _, port := range r.DRBD.Ports {
			c.valid(name.CheckPort(port))
		}
	}
	for _, v := range r.Volumes {
		_, defined := d.Volume(v.Number)
		c.require(defined, "a volume has no definition")
		c.valid(name.CheckStoragePool(v.Pool))
	}
}
