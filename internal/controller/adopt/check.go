package adopt

import (
	"cmp"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// check rejects inconsistent tables, whose errors would otherwise end up in instructions to the nodes.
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
			return danglingReferenceError("node", r.Node)
		}
	}
	for _, r := range t.VolumeDefinitions {
		if r.SizeKiB <= 0 {
			return invalidDumpError("volume %d of resource '%s' has a size of %d KiB", r.Number, r.Resource, r.SizeKiB)
		}
	}
	return cmp.Or(t.checkVolumes(), t.checkLUKSKeys(), t.checkMinors(), t.checkNodeIDs(), t.checkPorts())
}

func (t *tables) checkMinors() error {
	taken := map[int]string{}
	for _, r := range t.DRBDVolumeDefs {
		if r.Snapshot != "" || r.Minor == nil {
			continue
		}
		if other, ok := taken[*r.Minor]; ok {
			return invalidDumpError("resources '%s' and '%s' both have DRBD minor number %d",
				other, r.Resource, *r.Minor)
		}
		taken[*r.Minor] = r.Resource
	}
	return nil
}

func (t *tables) checkNodeIDs() error {
	layersByID := t.layersByID()
	type id struct {
		resource string
		number   int
	}
	taken := map[id]string{}
	for _, r := range t.DRBDResources {
		layer := layersByID[r.ID]
		if layer.Resource == "" || layer.Snapshot != "" || layer.Suffix != "" {
			continue
		}
		nodeID := id{layer.Resource, r.NodeID}
		if other, ok := taken[nodeID]; ok {
			return invalidDumpError("resource '%s' has DRBD node ID %d on both '%s' and '%s'",
				layer.Resource, r.NodeID, other, layer.Node)
		}
		taken[nodeID] = layer.Node
	}
	return nil
}

// checkFields applies the API's validation rules to the fields that become part of device or file names.
func (t *tables) checkFields() error {
	return cmp.Or(
		checkRows("NODES", t.Nodes, func(r nodeRow) *apierror.Error { return name.CheckNode(r.Name) }),
		checkRows("NODE_NET_INTERFACES", t.Interfaces, func(r interfaceRow) *apierror.Error {
			return name.CheckAddress(r.Address)
		}),
		checkRows("STOR_POOL_DEFINITIONS", t.PoolDefinitions, func(r poolDefRow) *apierror.Error {
			return name.CheckStoragePool(r.Name)
		}),
		checkRows("RESOURCE_GROUPS", t.Groups, func(r groupRow) *apierror.Error {
			return name.CheckResourceGroup(r.Name)
		}),
		checkRows("FILES", t.Files, func(r externalFileRow) *apierror.Error { return name.CheckExternalFile(r.Path) }),
		checkRows("LAYER_DRBD_RESOURCES", t.DRBDResources, func(r drbdRow) *apierror.Error {
			return name.CheckNodeID(r.NodeID)
		}),
		checkRows("RESOURCE_DEFINITIONS", t.Definitions, func(r definitionRow) *apierror.Error {
			if r.Snapshot != "" {
				return name.CheckSnapshot(r.SnapshotName)
			}
			return name.CheckResource(r.Name)
		}))
}

func checkRows[T any](table string, rows []T, check func(T) *apierror.Error) error {
	for i, r := range rows {
		if f := check(r); f != nil {
			return invalidDumpError("row %d of table %s: %s", i, table, strings.TrimSpace(f.Message+" "+f.Cause))
		}
	}
	return nil
}

// checkVolumes verifies that each volume has a replica and exactly one volume definition.
func (t *tables) checkVolumes() error {
	replicas, definitions := map[location]bool{}, map[volumeKey]int{}
	for _, r := range t.Resources {
		replicas[location{r.Node, r.Resource, r.Snapshot}] = true
	}
	for _, r := range t.VolumeDefinitions {
		definitions[volumeKey{r.Resource + "/" + r.Snapshot, r.Number}]++
	}
	for _, r := range t.Volumes {
		if !replicas[location{r.Node, r.Resource, r.Snapshot}] {
			return invalidDumpError("node '%s' has a volume of resource '%s', but not the resource", r.Node, r.Resource)
		}
		if n := definitions[volumeKey{r.Resource + "/" + r.Snapshot, r.Number}]; n != 1 {
			return invalidDumpError("volume %d of resource '%s' has %d definitions", r.Number, r.Resource, n)
		}
	}
	return nil
}

// checkLUKSKeys verifies that each encrypted diskful volume has a key.
func (t *tables) checkLUKSKeys() error {
	needed, keys := map[location]int{}, map[int64]int{}
	for _, r := range t.Volumes {
		needed[location{r.Node, r.Resource, r.Snapshot}]++
	}
	for _, r := range t.Resources {
		if r.Flags&resourceDiskless != 0 {
			delete(needed, location{r.Node, r.Resource, r.Snapshot})
		}
	}
	for _, r := range t.LUKSVolumes {
		if r.Key != "" {
			keys[r.ID]++
		}
	}
	for _, r := range t.Layers {
		if r.Kind == string(v1.LayerTypeLuks) && r.Suffix == "" &&
			keys[r.ID] < needed[location{r.Node, r.Resource, r.Snapshot}] {
			return invalidDumpError("resource '%s' on node '%s' is encrypted, but a key is missing", r.Resource, r.Node)
		}
	}
	return nil
}

func (t *tables) checkPorts() error {
	layersByID, taken := t.layersByID(), map[volumeKey]string{}
	for _, r := range t.DRBDResources {
		layer := layersByID[r.ID]
		ports, err := parseList[[]int](r.Ports)
		if err != nil {
			return err
		}
		for _, port := range ports {
			if layer.Snapshot != "" || port <= 0 {
				continue
			}
			if other, ok := taken[volumeKey{layer.Node, port}]; ok && other != layer.Resource {
				return invalidDumpError("resources '%s' and '%s' both have port %d on node '%s'",
					other, layer.Resource, port, layer.Node)
			}
			taken[volumeKey{layer.Node, port}] = layer.Resource
		}
	}
	return nil
}

func (t *tables) layersByID() map[int64]layerRow {
	layersByID := map[int64]layerRow{}
	for _, r := range t.Layers {
		layersByID[r.ID] = r
	}
	return layersByID
}
