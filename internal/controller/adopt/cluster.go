package adopt

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Bits of NODES.node_flags.
const (
	nodeDelete   = 1 << 0
	nodeEvicted  = 1 << 1
	nodeEvacuate = 1 << 2
)

// groupGross is the bit in VOLUME_GROUPS.flags that marks sizes as gross sizes.
const groupGross = 1 << 0

// The controller properties in which LINSTOR stores its master key.
const (
	cryptPrefix = "encrypted/"
	cryptHash   = cryptPrefix + "masterhash"
	cryptKey    = cryptPrefix + "masterkey"
	cryptSalt   = cryptPrefix + "passphrasesalt"
)

// convertController converts the cluster-wide properties. LINSTOR stores them in two containers: /STLT for
// properties that are sent to satellites, and /CTRL for the rest.
func (c *conversion) convertController() error {
	all := maps.Clone(c.props["/CTRL"])
	if all == nil {
		all = map[string]string{}
	}
	maps.Copy(all, c.props["/STLT"])
	next := &model.Controller{}
	if all[cryptKey] != "" {
		next.WrappedKey = &masterkey.Record{Hash: all[cryptHash], Key: all[cryptKey], Salt: all[cryptSalt]}
	}
	maps.DeleteFunc(all, func(key, _ string) bool {
		// The settings for connections between LINSTOR's daemons have no meaning in Holdfast.
		return hasAnyPrefix(key, cryptPrefix, "NetCom/", "defaultDebugSsl", "defaultSslCon", "defaultPlainCon")
	})
	next.Props = c.validProps(prop.Controller, "the controller", all)
	c.tx.SetController(next)
	return nil
}

// validProps returns the properties of an object that are also valid in Holdfast. It adds a finding for each
// of the others.
func (c *conversion) validProps(class prop.Class, object string, props map[string]string) map[string]string {
	var out map[string]string
	for _, raw := range sortedKeys(props) {
		key, f := prop.NormalizeKey(raw)
		value := props[raw]
		if f == nil {
			if p, known := prop.Find(class, key); !known || p.ReadOnlyReason == "" {
				value, f = prop.Check(class, key, value)
			}
		}
		if f != nil {
			c.findings = append(c.findings, Finding{Object: object, Topic: "property " + raw + "=" + props[raw],
				Reason: "property '" + raw + "' is skipped: " + f.Message + " " + f.Cause,
				Remedy: "Check that no data depends on it."})
			continue
		}
		if out == nil {
			out = map[string]string{}
		}
		out[key] = value
	}
	return out
}

func (c *conversion) convertNodes() error {
	types := map[int]model.NodeType{
		1: model.NodeController,
		2: model.NodeSatellite,
		3: model.NodeCombined,
		4: model.NodeAuxiliary,
	}
	interfaces := map[string][]model.NetInterface{}
	for _, r := range c.Interfaces {
		interfaces[r.Node] = append(interfaces[r.Node], model.NetInterface{
			UUID:       r.UUID,
			Name:       r.Name,
			Address:    r.Address,
			Port:       r.Port,
			Encryption: r.Encryption,
		})
	}
	for _, r := range c.Nodes {
		object, kind := describe("node", r.Name), types[r.Type]
		if kind == "" {
			c.addFinding(object, "Holdfast does not support its node type", "Its volumes remain with LINSTOR.")
			delete(c.names.nodes, r.Key)
			continue
		}
		props := maps.Clone(c.props["/NODES/"+r.Key])
		n := &model.Node{
			Name:            r.Name,
			UUID:            r.UUID,
			Type:            kind,
			Interfaces:      interfaces[r.Key],
			ActiveInterface: props["CurStltConnName"],
			Evacuating:      r.Flags&nodeEvacuate != 0,
			Evicted:         r.Flags&nodeEvicted != 0,
		}
		delete(props, "CurStltConnName")
		if _, ok := n.Interface(n.ActiveInterface); !ok {
			n.ActiveInterface = ""
		}
		n.Props = c.validProps(prop.Node, object, props)
		if r.Flags&nodeDelete != 0 && !n.Evicted {
			c.addFinding(object, "LINSTOR was deleting it; it is imported as a regular node",
				"Delete it again with 'node delete "+r.Name+"'.")
		}
		c.tx.PutNode(n)
	}
	return nil
}

func (c *conversion) convertPools() error {
	for _, r := range c.PoolDefinitions {
		c.tx.PutPoolDefinition(&model.PoolDefinition{
			Name: r.Name,
			UUID: r.UUID,
			Props: c.validProps(prop.StoragePoolDefinition, describe("storage pool definition", r.Name),
				c.props["/STOR_POOL_DFNS/"+r.Key]),
		})
	}
	for _, r := range c.Pools {
		node, ok := c.names.nodes[r.Node]
		if !ok {
			continue // its node was skipped
		}
		name, ok := c.names.pools[r.Pool]
		if !ok {
			return danglingReferenceError("storage pool definition", r.Pool)
		}
		object := describe("storage pool", name) + " on " + describe("node", node)
		props := maps.Clone(c.props["/STOR_POOLS/"+r.Node+"/"+r.Pool])
		// Drop the values that LINSTOR measured; Holdfast measures them again.
		maps.DeleteFunc(props, func(key, _ string) bool { return strings.HasPrefix(key, "StorDriver/internal/") })
		p := &model.Pool{
			Node:            node,
			Name:            name,
			UUID:            r.UUID,
			Kind:            v1.ProviderKind(r.Driver),
			ExternalLocking: r.ExternalLocking,
			Props:           c.validProps(prop.StoragePool, object, props),
		}
		if r.SpaceKey != r.Node+";"+r.Pool {
			p.SharedSpace = r.Space
		}
		if row := capability.Of(p.Kind); !row.Has(capability.Implemented) || row.Stack != nil {
			c.addFinding(object, "Holdfast cannot adopt storage of kind "+r.Driver,
				"Move its volumes to another pool before you migrate the nodes.")
		}
		c.tx.PutPool(p)
	}
	return nil
}

func (c *conversion) convertGroups() error {
	volumes := map[string][]model.VolumeGroup{}
	for _, r := range c.VolumeGroups {
		object := describe("resource group", c.names.groups[r.Group])
		volumes[r.Group] = append(volumes[r.Group], model.VolumeGroup{
			Number: r.Number,
			UUID:   r.UUID,
			Gross:  r.Flags&groupGross != 0,
			Props:  c.validProps(prop.VolumeGroup, object, c.props["/VLM_GRPS/"+r.Group+"/"+decimal(r.Number)]),
		})
	}
	for _, r := range c.Groups {
		filter, err := filterOf(r)
		if err != nil {
			return err
		}
		c.tx.PutGroup(&model.Group{
			Name:        r.Name,
			UUID:        r.UUID,
			Description: r.Description,
			Filter:      filter,
			PeerSlots:   r.PeerSlots,
			Volumes:     volumes[r.Key],
			Props: c.validProps(prop.ResourceGroup, describe("resource group", r.Name),
				c.props["/RSC_GRPS/"+r.Key]),
		})
	}
	return nil
}

// filterOf returns the placement policy of a resource group.
func filterOf(r groupRow) (v1.AutoSelectFilter, error) {
	f := v1.AutoSelectFilter{DisklessOnRemaining: r.DisklessOnRemaining}
	if r.PlaceCount != nil {
		n := v1.FlexInt(*r.PlaceCount)
		f.PlaceCount = &n
	}
	if r.NotWithRegex != "" {
		f.NotPlaceWithRscRegex = &r.NotWithRegex
	}
	for _, l := range []struct {
		text string
		to   *[]string
	}{
		{r.Nodes, &f.NodeNameList}, {r.Pools, &f.StoragePoolList}, {r.DisklessPools, &f.StoragePoolDisklessList},
		{r.NotWith, &f.NotPlaceWithRsc},
		{r.OnSame, &f.ReplicasOnSame}, {r.OnDifferent, &f.ReplicasOnDifferent}, {r.Layers, &f.LayerStack},
		{r.Providers, &f.ProviderList},
	} {
		names, err := parseList[[]string](l.text)
		if err != nil {
			return f, err
		}
		if len(names) > 0 {
			*l.to = names
		}
	}
	counts, err := parseList[map[string]v1.FlexInt](r.XOnDifferent)
	if len(counts) > 0 {
		f.XReplicasOnDifferentMap = counts
	}
	return f, err
}

func hasAnyPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}
