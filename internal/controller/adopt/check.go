package adopt

import (
	"cmp"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// check refuses tables whose rows contradict each other: what is wrong there would become an order to
// the nodes.
func (t *tables) check() error {
	if err := t.checkFields(); err != nil {
		return err
	}
	nodes := map[string]bool{}
	for _, r := range t.Nodes {
		nodes[r.Key] = true
	}
	for _, r := range t.Resources {
		if !nodes[r.Node] {
			return contradiction("node", r.Node)
		}
	}
	for _, r := range t.VolumeDefinitions {
		if r.SizeKiB <= 0 {
			return refuse("volume %d of resource '%s' has a size of %d KiB", r.Number, r.Resource, r.SizeKiB)
		}
	}
	return cmp.Or(t.checkVolumes(), t.checkKeys(), t.checkMinors(), t.checkNodeIDs(), t.checkPorts())
}

func (t *tables) checkMinors() error {
	taken := map[int]string{}
	for _, r := range t.DRBDVolumeDefs {
		if r.Snapshot != "" || r.Minor == nil {
			continue
		}
		if other, has := taken[*r.Minor]; has {
			return refuse("the resources '%s' and '%s' both have DRBD's minor number %d", other, r.Resource, *r.Minor)
		}
		taken[*r.Minor] = r.Resource
	}
	return nil
}

func (t *tables) checkNodeIDs() error {
	of := t.layersByID()
	type id struct {
		resource string
		number   int
	}
	taken := map[id]string{}
	for _, r := range t.DRBDResources {
		at := of[r.ID]
		if at.Resource == "" || at.Snapshot != "" || at.Suffix != "" {
			continue
		}
		mine := id{at.Resource, r.NodeID}
		if other, has := taken[mine]; has {
			return refuse("resource '%s' has DRBD's node id %d on both '%s' and '%s'", at.Resource, r.NodeID, other, at.Node)
		}
		taken[mine] = at.Node
	}
	return nil
}

// checkFields holds what becomes a name of a device or a file to the rules of the API.
func (t *tables) checkFields() error {
	return cmp.Or(
		each("NODES", t.Nodes, func(r nodeRow) *apierror.Error { return name.CheckNode(r.Name) }),
		each("NODE_NET_INTERFACES", t.Interfaces, func(r interfaceRow) *apierror.Error { return name.CheckAddress(r.Address) }),
		each("STOR_POOL_DEFINITIONS", t.PoolDefinitions, func(r poolDefRow) *apierror.Error { return name.CheckStoragePool(r.Name) }),
		each("RESOURCE_GROUPS", t.Groups, func(r groupRow) *apierror.Error { return name.CheckResourceGroup(r.Name) }),
		each("FILES", t.Files, func(r externalFileRow) *apierror.Error { return name.CheckExternalFile(r.Path) }),
		each("LAYER_DRBD_RESOURCES", t.DRBDResources, func(r drbdRow) *apierror.Error { return name.CheckNodeID(r.NodeID) }),
		each("RESOURCE_DEFINITIONS", t.Definitions, func(r definitionRow) *apierror.Error {
			if r.Snapshot != "" {
				return name.CheckSnapshot(r.SnapshotName)
			}
			return name.CheckResource(r.Name)
		}))
}

func each[T any](table string, rows []T, check func(T) *apierror.Error) error {
	for i, r := range rows {
		if f := check(r); f != nil {
			return refuse("row %d of table %s: %s", i, table, strings.TrimSpace(f.Message+" "+f.Cause))
		}
	}
	return nil
}

// checkVolumes wants a replica and exactly one definition for each volume.
func (t *tables) checkVolumes() error {
	replicas, definitions := map[place]bool{}, map[volumeKey]int{}
	for _, r := range t.Resources {
		replicas[place{r.Node, r.Resource, r.Snapshot}] = true
	}
	for _, r := range t.VolumeDefinitions {
		definitions[volumeKey{r.Resource + "/" + r.Snapshot, r.Number}]++
	}
	for _, r := range t.Volumes {
		if !replicas[place{r.Node, r.Resource, r.Snapshot}] {
			return refuse("node '%s' has a volume of resource '%s', but not the resource", r.Node, r.Resource)
		}
		if n := definitions[volumeKey{r.Resource + "/" + r.Snapshot, r.Number}]; n != 1 {
			return refuse("volume %d of resource '%s' has %d definitions", r.Number, r.Resource, n)
		}
	}
	return nil
}

// checkKeys wants a key for each encrypted volume with a disk.
func (t *tables) checkKeys() error {
	needed, keys := map[place]int{}, map[int64]int{}
	for _, r := range t.Volumes {
		needed[place{r.Node, r.Resource, r.Snapshot}]++
	}
	for _, r := range t.Resources {
		if r.Flags&resourceDiskless != 0 {
			delete(needed, place{r.Node, r.Resource, r.Snapshot})
		}
	}
	for _, r := range t.LUKSVolumes {
		if r.Key != "" {
			keys[r.ID]++
		}
	}
	for _, r := range t.Layers {
		if r.Kind == string(v1.LayerTypeLuks) && r.Suffix == "" && keys[r.ID] < needed[place{r.Node, r.Resource, r.Snapshot}] {
			return refuse("resource '%s' on node '%s' is encrypted, and a key is missing", r.Resource, r.Node)
		}
	}
	return nil
}

func (t *tables) checkPorts() error {
	of, taken := t.layersByID(), map[volumeKey]string{}
	for _, r := range t.DRBDResources {
		at := of[r.ID]
		ports, err := list[[]int](r.Ports)
		if err != nil {
			return err
		}
		for _, port := range ports {
			if at.Snapshot != "" || port <= 0 {
				continue
			}
			if other, has := taken[volumeKey{at.Node, port}]; has && other != at.Resource {
				return refuse("the resources '%s' and '%s' both have port %d on node '%s'", other, at.Resource, port, at.Node)
			}
			taken[volumeKey{at.Node, port}] = at.Resource
		}
	}
	return nil
}

func (t *tables) layersByID() map[int64]layerRow {
	of := map[int64]layerRow{}
	for _, r := range t.Layers {
		of[r.ID] = r
	}
	return of
}
