package adopt

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Bits of VOLUME_DEFINITIONS.vlm_flags.
const (
	volumeDelete      = 1 << 0
	volumeEncrypted   = 1 << 1
	volumeResize      = 1 << 2
	volumeGross       = 1 << 3
	volumeInitialized = 1 << 5
)

// Bits of RESOURCES.resource_flags. LINSTOR sets a specific flag together with the more general flags that it
// implies.
const (
	resourceDelete        = 1 << 1
	resourceDiskless      = 1 << 2
	resourceToggling      = 1<<3 | 1<<4 | 1<<5 | 1<<6
	resourceTiebreaker    = 1 << 7
	resourceNVMeInitiator = 1 << 9
	resourceInactive      = 1 << 10
)

// defaultPeerSlots is the number of DRBD peer slots that LINSTOR allocates by default.
const defaultPeerSlots = 7

func decimal(n int) string { return strconv.Itoa(n) }

// volumeKey identifies a numbered item, usually a volume, within its owner.
type volumeKey struct {
	owner  string
	number int
}

func (c *conversion) convertDefinitions() error {
	volumes, err := c.convertVolumeDefinitions()
	if err != nil {
		return err
	}
	drbdDefs := map[string]drbdDefRow{}
	for _, r := range c.DRBDDefinitions {
		if r.Snapshot == "" && r.Suffix == "" {
			drbdDefs[r.Resource] = r
		}
	}
	for _, r := range c.Definitions {
		if r.Snapshot != "" {
			continue
		}
		group, ok := c.names.groups[r.Group]
		if !ok {
			return danglingReferenceError("resource group", r.Group)
		}
		stack, err := parseList[[]v1.LayerType](r.Layers)
		if err != nil {
			return err
		}
		object := describe("resource definition", r.Name)
		d := &model.Definition{
			Name:         r.Name,
			ExternalName: string(r.ExternalName),
			UUID:         r.UUID,
			Group:        group,
			Stack:        stack,
			Volumes:      volumes[r.Key],
			Props:        c.validProps(prop.ResourceDefinition, object, c.props["/RSC_DFNS/"+r.Key]),
		}
		if s, ok := drbdDefs[r.Key]; ok {
			d.DRBD = model.DRBDDefinition{Port: s.Port, Secret: s.Secret}
			if s.PeerSlots != defaultPeerSlots {
				d.DRBD.PeerSlots = s.PeerSlots
			}
			if s.Transport != "IP" {
				d.DRBD.Transport = s.Transport
			}
		}
		if r.Flags != 0 {
			c.addFinding(object,
				"LINSTOR was deleting, restoring or cloning it; it is imported with its current replicas",
				"Check it with 'resource list -r "+r.Name+"', and delete it if it is not needed.")
		}
		c.tx.PutDefinition(d)
	}
	return nil
}

func (c *conversion) convertVolumeDefinitions() (map[string][]model.VolumeDefinition, error) {
	minors := map[volumeKey]int{}
	for _, r := range c.DRBDVolumeDefs {
		if r.Snapshot == "" && r.Minor != nil {
			minors[volumeKey{r.Resource, r.Number}] = *r.Minor
		}
	}
	out := map[string][]model.VolumeDefinition{}
	for _, r := range c.VolumeDefinitions {
		name, ok := c.names.definitions[r.Resource]
		if !ok {
			return nil, danglingReferenceError("resource definition", r.Resource)
		}
		if r.Snapshot != "" {
			continue
		}
		object := "volume " + decimal(r.Number) + " of " + describe("resource definition", name)
		minor, hasMinor := minors[volumeKey{r.Resource, r.Number}]
		if !hasMinor {
			minor = -1
		}
		if r.Flags&(volumeDelete|volumeResize) != 0 {
			c.addFinding(object, "LINSTOR was deleting or resizing it",
				"Wait for LINSTOR to finish, then export the database again.")
		}
		out[r.Resource] = append(out[r.Resource], model.VolumeDefinition{
			Number:      r.Number,
			UUID:        r.UUID,
			SizeKiB:     r.SizeKiB,
			Minor:       minor,
			Gross:       r.Flags&volumeGross != 0,
			Encrypted:   r.Flags&volumeEncrypted != 0,
			Initialized: hasMinor && r.Flags&volumeInitialized != 0,
			Props: c.validProps(prop.VolumeDefinition, object,
				volumeProps(c.props["/VLM_DFNS/"+r.Resource+"/"+decimal(r.Number)])),
		})
	}
	for _, v := range out {
		slices.SortFunc(v, func(a, b model.VolumeDefinition) int { return a.Number - b.Number })
	}
	return out, nil
}

// volumeProps converts the properties of a volume definition to Holdfast's format.
func volumeProps(props map[string]string) map[string]string {
	const generation, digits = "DrbdCurrentGi", 16
	out := maps.Clone(props)
	// Older LINSTOR versions stored the passphrase in this property. The volumes have it too.
	delete(out, keyPassphrase)
	if gi := out[generation]; gi != "" && len(gi) < digits {
		// LINSTOR omits leading zeros.
		out[generation] = strings.Repeat("0", digits-len(gi)) + gi
	}
	return out
}

// layers holds the layer data of a replica.
type layers struct {
	stack   []v1.LayerType
	drbd    *drbdRow
	volumes map[int]*model.Volume
}

// location identifies a replica or, if snapshot is set, a snapshot on one node.
type location struct{ node, resource, snapshot string }

// layersByLocation groups the rows of the layer tables by location.
func (c *conversion) layersByLocation() (map[location]*layers, error) {
	out, byID := map[location]*layers{}, map[int64]layerRow{}
	for _, r := range c.layersTopDown() {
		byID[r.ID] = r
		loc := location{r.Node, r.Resource, r.Snapshot}
		if out[loc] == nil {
			out[loc] = &layers{volumes: map[int]*model.Volume{}}
		}
		if kind := v1.LayerType(r.Kind); r.Suffix == "" && !slices.Contains(out[loc].stack, kind) {
			out[loc].stack = append(out[loc].stack, kind)
		}
	}
	lookup := func(id int64) (*layers, layerRow) {
		r := byID[id]
		return out[location{r.Node, r.Resource, r.Snapshot}], r
	}
	for _, r := range c.DRBDResources {
		if l, row := lookup(r.ID); l != nil && row.Suffix == "" {
			l.drbd = &r
		}
	}
	for _, r := range c.StorageVolumes {
		l, row := lookup(r.ID)
		if l == nil {
			return nil, danglingReferenceError("layer", decimal(int(r.ID)))
		}
		pool, ok := c.names.pools[r.Pool]
		if !ok {
			return nil, danglingReferenceError("storage pool definition", r.Pool)
		}
		v := l.volume(r.Number)
		if row.Suffix == "" {
			v.Pool = pool
		} else {
			v.Parts = append(v.Parts, model.VolumePart{Suffix: row.Suffix, Pool: pool})
		}
	}
	for _, r := range c.LUKSVolumes {
		if l, row := lookup(r.ID); l != nil && row.Suffix == "" {
			l.volume(r.Number).Key = r.Key
		}
	}
	return out, nil
}

func (l *layers) volume(number int) *model.Volume {
	if l.volumes[number] == nil {
		l.volumes[number] = &model.Volume{Number: number}
	}
	return l.volumes[number]
}

func (c *conversion) convertResources() error {
	layersAt, err := c.layersByLocation()
	if err != nil {
		return err
	}
	volumes := map[location][]volumeRow{}
	for _, r := range c.Volumes {
		loc := location{r.Node, r.Resource, r.Snapshot}
		volumes[loc] = append(volumes[loc], r)
	}
	parts := map[[2]string][]model.SnapshotNode{}
	for _, r := range c.Resources {
		if c.names.nodes[r.Node] == "" {
			continue
		}
		if c.names.definitions[r.Resource] == "" {
			return danglingReferenceError("resource definition", r.Resource)
		}
		loc := location{r.Node, r.Resource, r.Snapshot}
		l := layersAt[loc]
		if l == nil {
			return invalidDumpError("resource '%s' on node '%s' has no layers", r.Resource, r.Node)
		}
		if r.Snapshot == "" {
			err = c.convertReplica(r, l, volumes[loc])
		} else {
			snapshotKey := [2]string{r.Resource, r.Snapshot}
			sources := volumes[location{node: r.Node, resource: r.Resource}]
			parts[snapshotKey] = append(parts[snapshotKey], c.convertSnapshotNode(r, l, volumes[loc], sources))
		}
		if err != nil {
			return err
		}
	}
	c.convertSnapshots(parts)
	return nil
}

func (c *conversion) convertReplica(r resourceRow, l *layers, volumes []volumeRow) error {
	name, node := c.names.definitions[r.Resource], c.names.nodes[r.Node]
	object := describe("resource", name) + " on " + describe("node", node)
	created := time.UnixMilli(r.Created).UTC()
	res := &model.Resource{Definition: name, Node: node, UUID: r.UUID, Stack: l.stack, Diskless: disklessKind(r.Flags),
		Inactive: r.Flags&resourceInactive != 0, Created: &created,
		Props: c.validProps(prop.Resource, object, c.props["/RSCS/"+r.Node+"/"+r.Resource])}
	if l.drbd != nil {
		ports, err := parseList[[]int](l.drbd.Ports)
		if err != nil {
			return err
		}
		res.DRBD = &model.ReplicaDRBD{NodeID: l.drbd.NodeID, Ports: ports, PeerSlots: l.drbd.PeerSlots}
		res.DRBD.Client = l.drbd.Flags&layerClient != 0 && res.Diskless != model.Diskful
	}
	for _, row := range volumes {
		v, ok := l.volumes[row.Number]
		if !ok {
			return invalidDumpError("volume %d of resource '%s' on node '%s' has no storage",
				row.Number, r.Resource, r.Node)
		}
		v.UUID, v.Created, v.TakeOver = row.UUID, true, res.Diskless == model.Diskful
		v.Props = c.validProps(prop.Volume, "volume "+decimal(row.Number)+" of "+object,
			c.props["/VLMS/"+r.Node+"/"+r.Resource+"/"+decimal(row.Number)])
		res.Volumes = append(res.Volumes, *v)
	}
	slices.SortFunc(res.Volumes, func(a, b model.Volume) int { return a.Number - b.Number })
	c.reportUnfinished(r, object, name, node)
	c.findings = append(c.findings, storageFindings(c.tx.World, object, res)...)
	c.tx.PutResource(res)
	return nil
}

// reportUnfinished adds a finding for an operation that LINSTOR had started on a replica. The operation is
// not resumed, because the data that it would destroy may still exist.
func (c *conversion) reportUnfinished(r resourceRow, object, name, node string) {
	switch {
	case r.Flags&resourceDelete != 0:
		c.addFinding(object, "LINSTOR was deleting it; it is imported as a regular replica",
			"Delete it again with 'resource delete "+node+" "+name+"'.")
	case r.Flags&resourceToggling != 0:
		c.addFinding(object, "LINSTOR was adding or removing its disk",
			"Wait for LINSTOR to finish, then export the database again.")
	}
}

func disklessKind(flags int64) model.DisklessKind {
	switch {
	case flags&resourceDiskless == 0:
		return model.Diskful
	case flags&resourceTiebreaker != 0:
		return model.Tiebreaker
	case flags&resourceNVMeInitiator != 0:
		return model.NVMeInitiator
	}
	return model.DRBDDiskless
}
