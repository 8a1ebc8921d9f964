package adopt

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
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

// Bits of RESOURCES.resource_flags. Those with other bits in them contain the more general ones.
const (
	resourceDelete        = 1 << 1
	resourceDiskless      = 1 << 2
	resourceToggling      = 1<<3 | 1<<4 | 1<<5 | 1<<6
	resourceTiebreaker    = 1 << 7
	resourceNVMeInitiator = 1 << 9
	resourceInactive      = 1 << 10
)

// defaultPeerSlots is how many peers LINSTOR has room for unless told otherwise.
const defaultPeerSlots = 7

func decimal(n int) string { return strconv.Itoa(n) }

// volumeKey names a volume of a definition, or of what has a number of its own.
type volumeKey struct {
	of     string
	number int
}

func (c *conversion) definitions() error {
	volumes, err := c.volumeDefinitions()
	if err != nil {
		return err
	}
	shared := map[string]drbdDefRow{}
	for _, r := range c.DRBDDefinitions {
		if r.Snapshot == "" && r.Suffix == "" {
			shared[r.Resource] = r
		}
	}
	for _, r := range c.Definitions {
		if r.Snapshot != "" {
			continue
		}
		group, ok := c.names.groups[r.Group]
		if !ok {
			return contradiction("resource group", r.Group)
		}
		stack, err := list[[]v1.LayerType](r.Layers)
		if err != nil {
			return err
		}
		object := quoted("resource definition", r.Name)
		d := &model.Definition{Name: r.Name, ExternalName: string(r.ExternalName), UUID: r.UUID, Group: group, Stack: stack, Volumes: volumes[r.Key],
			Props: c.accepted(prop.ResourceDefinition, object, c.props["/RSC_DFNS/"+r.Key])}
		if s, has := shared[r.Key]; has {
			d.DRBD = model.DRBDDefinition{Port: s.Port, Secret: s.Secret}
			if s.PeerSlots != defaultPeerSlots {
				d.DRBD.PeerSlots = s.PeerSlots
			}
			if s.Transport != "IP" {
				d.DRBD.Transport = s.Transport
			}
		}
		if r.Flags != 0 {
			c.find(object, "LINSTOR was deleting, restoring or cloning it; here it is what its replicas are", "Look at it with 'resource list -r "+r.Name+"', and delete it if it is not needed.")
		}
		c.tx.PutDefinition(d)
	}
	return nil
}

func (c *conversion) volumeDefinitions() (map[string][]model.VolumeDefinition, error) {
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
			return nil, contradiction("resource definition", r.Resource)
		}
		if r.Snapshot != "" {
			continue
		}
		object := "volume " + decimal(r.Number) + " of " + quoted("resource definition", name)
		minor, has := minors[volumeKey{r.Resource, r.Number}]
		if !has {
			minor = -1
		}
		if r.Flags&(volumeDelete|volumeResize) != 0 {
			c.find(object, "LINSTOR was deleting it or changing its size", "Let LINSTOR finish, and export the database again.")
		}
		out[r.Resource] = append(out[r.Resource], model.VolumeDefinition{Number: r.Number, UUID: r.UUID, SizeKiB: r.SizeKiB, Minor: minor,
			Gross: r.Flags&volumeGross != 0, Encrypted: r.Flags&volumeEncrypted != 0, Initialized: has && r.Flags&volumeInitialized != 0,
			Props: c.accepted(prop.VolumeDefinition, object, volumeProps(c.props["/VLM_DFNS/"+r.Resource+"/"+decimal(r.Number)]))})
	}
	for _, v := range out {
		slices.SortFunc(v, func(a, b model.VolumeDefinition) int { return a.Number - b.Number })
	}
	return out, nil
}

// volumeProps are a volume definition's properties as they are kept here.
func volumeProps(props map[string]string) map[string]string {
	const generation, digits = "DrbdCurrentGi", 16
	out := maps.Clone(props)
	// Older versions kept the passphrase there; the volumes have it too.
	delete(out, keyPassphrase)
	if gi := out[generation]; gi != "" && len(gi) < digits {
		// LINSTOR leaves out zeros in front.
		out[generation] = strings.Repeat("0", digits-len(gi)) + gi
	}
	return out
}

// layers is what the layers of a replica have.
type layers struct {
	stack   []v1.LayerType
	drbd    *drbdRow
	volumes map[int]*model.Volume
}

// place is where a replica is, or with snapshot the part of a snapshot.
type place struct{ node, resource, snapshot string }

// layersOf collects them by place.
func (c *conversion) layersOf() (map[place]*layers, error) {
	out, by := map[place]*layers{}, map[int64]layerRow{}
	for _, r := range c.Layers {
		by[r.ID] = r
		at := place{r.Node, r.Resource, r.Snapshot}
		if out[at] == nil {
			out[at] = &layers{volumes: map[int]*model.Volume{}}
		}
		if kind := v1.LayerType(r.Kind); r.Suffix == "" && !slices.Contains(out[at].stack, kind) {
			out[at].stack = append(out[at].stack, kind)
		}
	}
	of := func(id int64) (*layers, layerRow) {
		r := by[id]
		return out[place{r.Node, r.Resource, r.Snapshot}], r
	}
	for _, r := range c.DRBDResources {
		if l, row := of(r.ID); l != nil && row.Suffix == "" {
			l.drbd = &r
		}
	}
	for _, r := range c.StorageVolumes {
		l, row := of(r.ID)
		if l == nil {
			return nil, contradiction("layer", decimal(int(r.ID)))
		}
		pool, ok := c.names.pools[r.Pool]
		if !ok {
			return nil, contradiction("storage pool definition", r.Pool)
		}
		v := l.volume(r.Number)
		if row.Suffix == "" {
			v.Pool = pool
		} else {
			v.Parts = append(v.Parts, model.VolumePart{Suffix: row.Suffix, Pool: pool})
		}
	}
	for _, r := range c.LUKSVolumes {
		if l, row := of(r.ID); l != nil && row.Suffix == "" {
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

func (c *conversion) resources() error {
	under, err := c.layersOf()
	if err != nil {
		return err
	}
	volumes := map[place][]volumeRow{}
	for _, r := range c.Volumes {
		at := place{r.Node, r.Resource, r.Snapshot}
		volumes[at] = append(volumes[at], r)
	}
	parts := map[[2]string][]model.SnapshotNode{}
	for _, r := range c.Resources {
		if c.names.nodes[r.Node] == "" {
			continue
		}
		if c.names.definitions[r.Resource] == "" {
			return contradiction("resource definition", r.Resource)
		}
		at := place{r.Node, r.Resource, r.Snapshot}
		l := under[at]
		if l == nil {
			return refuse("resource '%s' on node '%s' has no layers", r.Resource, r.Node)
		}
		if r.Snapshot == "" {
			err = c.resource(r, l, volumes[at])
		} else {
			of := [2]string{r.Resource, r.Snapshot}
			parts[of], err = append(parts[of], c.snapshotNode(r, l, volumes[at], volumes[place{node: r.Node, resource: r.Resource}])), nil
		}
		if err != nil {
			return err
		}
	}
	c.snapshots(parts)
	return nil
}

func (c *conversion) resource(r resourceRow, l *layers, volumes []volumeRow) error {
	name, node := c.names.definitions[r.Resource], c.names.nodes[r.Node]
	object := quoted("resource", name) + " on " + quoted("node", node)
	created := time.UnixMilli(r.Created).UTC()
	res := &model.Resource{Definition: name, Node: node, UUID: r.UUID, Stack: l.stack, Diskless: disklessness(r.Flags),
		Inactive: r.Flags&resourceInactive != 0, Created: &created,
		Props: c.accepted(prop.Resource, object, c.props["/RSCS/"+r.Node+"/"+r.Resource])}
	if l.drbd != nil {
		ports, err := list[[]int](l.drbd.Ports)
		if err != nil {
			return err
		}
		res.DRBD = &model.ReplicaDRBD{NodeID: l.drbd.NodeID, Ports: ports, PeerSlots: l.drbd.PeerSlots}
	}
	for _, row := range volumes {
		v, ok := l.volumes[row.Number]
		if !ok {
			return refuse("volume %d of resource '%s' on node '%s' has no storage", row.Number, r.Resource, r.Node)
		}
		v.UUID, v.Created, v.TakeOver = row.UUID, true, res.Diskless == model.Diskful
		v.Props = c.accepted(prop.Volume, "volume "+decimal(row.Number)+" of "+object, c.props["/VLMS/"+r.Node+"/"+r.Resource+"/"+decimal(row.Number)])
		res.Volumes = append(res.Volumes, *v)
	}
	slices.SortFunc(res.Volumes, func(a, b model.Volume) int { return a.Number - b.Number })
	c.findings = append(c.findings, layerFindings(object, l.stack)...)
	c.unfinished(r, object, name, node)
	c.findings = append(c.findings, storageFindings(c.tx.World, object, res)...)
	c.tx.PutResource(res)
	return nil
}

// unfinished tells of what LINSTOR was about to do with a replica. It is not gone on with: what
// it would destroy may be there still.
func (c *conversion) unfinished(r resourceRow, object, name, node string) {
	switch {
	case r.Flags&resourceDelete != 0:
		c.find(object, "LINSTOR was deleting it; here it is an ordinary replica again", "Delete it again with 'resource delete "+node+" "+name+"'.")
	case r.Flags&resourceToggling != 0:
		c.find(object, "LINSTOR was adding or removing its disk", "Let LINSTOR finish, and export the database again.")
	}
}

func disklessness(flags int64) model.DisklessKind {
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
