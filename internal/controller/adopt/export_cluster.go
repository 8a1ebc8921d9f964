package adopt

import (
	"maps"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// exportController exports the cluster-wide properties. LINSTOR stores the properties that it sends to satellites
// in a separate container.
func (e *exporter) exportController() {
	containerOf := map[string]string{}
	for _, t := range e.original.tables {
		if t.Name != "PROPS_CONTAINERS" {
			continue
		}
		for _, r := range t.Data {
			container, name := r["props_instance"].(string), r["prop_key"].(string)
			if container != "/CTRL" && container != "/STLT" {
				continue
			}
			containerOf[name] = container
			if strings.HasPrefix(name, "NetCom/") || strings.HasPrefix(name, "default") {
				e.setProps(container, "", map[string]string{name: r["prop_value"].(string)})
			}
		}
	}
	for name, value := range e.w.Props() {
		container := containerOf[name]
		if container == "" {
			container = "/CTRL"
			for _, satellitePrefix := range []string{"Aux/", "DrbdOptions/Net/", "DrbdOptions/PeerDevice/",
				"DrbdOptions/Disk/", "DrbdOptions/Resource/", "DrbdOptions/Handlers/",
				"Cache/", "BCache/", "Writecache/", "NVMe/"} {
				if strings.HasPrefix(name, satellitePrefix) {
					container = "/STLT"
				}
			}
		}
		e.setProps(container, "the controller", map[string]string{name: value})
		if name == "Cluster/LocalID" {
			e.setProps("/CTRL", "", map[string]string{name: value})
			e.setProps("/STLT", "", map[string]string{name: value})
		}
	}
	if c := e.env.Crypt; c != nil {
		e.setProps("/CTRL", "", map[string]string{cryptHash: c.Hash, cryptKey: c.Key, cryptSalt: c.Salt})
	} else if e.w.WrappedKey() != nil {
		e.findings = append(e.findings, Finding{
			Object:   "the controller",
			Blocking: true,
			Reason: "LINSTOR can use encrypted volumes and remotes only if the master key is re-encrypted " +
				"in its format",
			Remedy: "Run the command again with the master passphrase in the environment variable MASTER_PASSPHRASE.",
		})
	}
}

func (e *exporter) exportNodes() {
	types := map[model.NodeType]int{
		model.NodeController: 1,
		model.NodeSatellite:  2,
		model.NodeCombined:   3,
		model.NodeAuxiliary:  4,
		model.NodeRemoteSPDK: 4,
		model.NodeEBSTarget:  4,
	}
	for n := range e.w.Nodes.All {
		if n.Type.IsSpecial() {
			e.addFinding(describe("node", n.Name),
				"LINSTOR cannot use the volumes that Holdfast created on this storage service",
				"Copy their data elsewhere and delete the node first.")
		}
		flags := 0
		if n.Evicted {
			flags |= nodeEvicted | nodeDelete
		}
		if n.Evacuating {
			flags |= nodeEvacuate
		}
		e.put("NODES", []string{"node_name"}, row{
			"uuid":          n.UUID,
			"node_name":     key(n.Name),
			"node_dsp_name": n.Name,
			"node_flags":    flags,
			"node_type":     types[n.Type],
		})
		for _, i := range n.Interfaces {
			e.put("NODE_NET_INTERFACES", []string{"node_name", "node_net_name"}, row{
				"uuid":                i.UUID,
				"node_name":           key(n.Name),
				"node_net_name":       key(i.Name),
				"node_net_dsp_name":   i.Name,
				"inet_address":        i.Address,
				"stlt_conn_port":      nullIfZero(i.Port),
				"stlt_conn_encr_type": nullIfZero(i.Encryption),
			})
		}
		e.setProps("/NODES/"+key(n.Name), describe("node", n.Name), n.Props)
		if n.ActiveInterface != "" {
			e.setProps("/NODES/"+key(n.Name), "", map[string]string{"CurStltConnName": n.ActiveInterface})
		}
		e.aclPaths = append(e.aclPaths, "/nodes/"+key(n.Name))
	}
}

func (e *exporter) exportPools() {
	defined := map[string]bool{}
	putDefinition := func(name, uuid string) {
		r := row{"pool_name": key(name), "pool_dsp_name": name}
		r["uuid"] = uuid
		if uuid == "" {
			r["uuid"] = e.uuidFor("STOR_POOL_DEFINITIONS", []string{"pool_name"}, r)
		}
		e.put("STOR_POOL_DEFINITIONS", []string{"pool_name"}, r)
		e.aclPaths = append(e.aclPaths, "/storpooldefinitions/"+key(name))
		defined[key(name)] = true
	}
	for d := range e.w.PoolDefinitions.All {
		putDefinition(d.Name, d.UUID)
		e.setProps("/STOR_POOL_DFNS/"+key(d.Name), describe("storage pool definition", d.Name), d.Props)
	}
	exported := map[string]bool{}
	for p := range e.w.Pools.All {
		e.exportPool(p)
		exported[key(p.Node)+";"+key(p.Name)] = true
		if !defined[key(p.Name)] {
			putDefinition(p.Name, "")
		}
	}
	if !defined[key(model.DefaultDisklessPool)] {
		putDefinition(model.DefaultDisklessPool, "")
	}
	for n := range e.w.Nodes.All {
		// LINSTOR requires the default diskless pool on every node that can host replicas.
		if !exported[key(n.Name)+";"+key(model.DefaultDisklessPool)] &&
			(n.Type == model.NodeSatellite || n.Type == model.NodeCombined) {
			e.exportPool(&model.Pool{
				Node: n.Name,
				Name: model.DefaultDisklessPool,
				UUID: e.env.NewUUID(),
				Kind: v1.ProviderKindDiskless,
			})
		}
	}
}

func (e *exporter) exportPool(p *model.Pool) {
	space := p.SharedSpace
	if space == "" {
		space = p.Node + ";" + p.Name
	}
	e.put("NODE_STOR_POOL", []string{"node_name", "pool_name"}, row{
		"uuid":                    p.UUID,
		"node_name":               key(p.Node),
		"pool_name":               key(p.Name),
		"driver_name":             string(p.Kind),
		"free_space_mgr_name":     key(space),
		"free_space_mgr_dsp_name": space,
		"external_locking":        p.ExternalLocking,
	})
	e.setProps("/STOR_POOLS/"+key(p.Node)+"/"+key(p.Name),
		describe("storage pool", p.Name)+" on "+describe("node", p.Node), p.Props)
}

func (e *exporter) exportGroups() {
	for gr := range e.w.Groups.All {
		f := gr.Filter
		r := row{
			"uuid":                       gr.UUID,
			"resource_group_name":        key(gr.Name),
			"resource_group_dsp_name":    gr.Name,
			"description":                gr.Description,
			"peer_slots":                 nullIfZero(gr.PeerSlots),
			"node_name_list":             jsonText(f.NodeNameList),
			"pool_name":                  jsonText(f.StoragePoolList),
			"pool_name_diskless":         jsonText(f.StoragePoolDisklessList),
			"do_not_place_with_rsc_list": jsonText(f.NotPlaceWithRsc),
			"replicas_on_same":           jsonText(f.ReplicasOnSame),
			"replicas_on_different":      jsonText(f.ReplicasOnDifferent),
			"layer_stack":                jsonText(f.LayerStack),
			"allowed_provider_list":      jsonText(f.ProviderList),
			"x_replicas_on_different":    "{}",
		}
		if f.PlaceCount != nil {
			r["replica_count"] = int(*f.PlaceCount)
		} else {
			r["replica_count"] = defaultPlaceCount
		}
		if f.NotPlaceWithRscRegex != nil {
			r["do_not_place_with_rsc_regex"] = *f.NotPlaceWithRscRegex
		}
		if f.DisklessOnRemaining != nil {
			r["diskless_on_remaining"] = *f.DisklessOnRemaining
		}
		if len(f.XReplicasOnDifferentMap) > 0 {
			r["x_replicas_on_different"] = jsonText(f.XReplicasOnDifferentMap)
		}
		if old := e.originalRow("RESOURCE_GROUPS", []string{"resource_group_name"}, r); old != nil {
			// LINSTOR distinguishes a list that was never set from an empty list.
			maps.DeleteFunc(r, func(column string, v any) bool {
				empty := v == "[]" || v == "{}" || v == ""
				return old[column] == nil && empty
			})
		}
		e.put("RESOURCE_GROUPS", []string{"resource_group_name"}, r)
		e.setProps("/RSC_GRPS/"+key(gr.Name), describe("resource group", gr.Name), gr.Props)
		e.aclPaths = append(e.aclPaths, "/resourcegroups/"+key(gr.Name))
		for _, v := range gr.Volumes {
			flags := 0
			if v.Gross {
				flags = groupGross
			}
			e.put("VOLUME_GROUPS", []string{"resource_group_name", "vlm_nr"}, row{
				"uuid":                v.UUID,
				"resource_group_name": key(gr.Name),
				"vlm_nr":              v.Number,
				"flags":               flags,
			})
			e.setProps("/VLM_GRPS/"+key(gr.Name)+"/"+decimal(v.Number), describe("resource group", gr.Name), v.Props)
		}
	}
}

// defaultPlaceCount is the replica count of a resource group that does not specify one.
const defaultPlaceCount = 2
