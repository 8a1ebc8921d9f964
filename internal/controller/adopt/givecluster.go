package adopt

import (
	"maps"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// controller gives back the cluster's own properties. LINSTOR tells satellites of some of them, and
// keeps these apart.
func (g *giving) controller() {
	was := map[string]string{}
	for _, t := range g.was.tables {
		if t.Name != "PROPS_CONTAINERS" {
			continue
		}
		for _, r := range t.Data {
			at, name := r["props_instance"].(string), r["prop_key"].(string)
			if at != "/CTRL" && at != "/STLT" {
				continue
			}
			was[name] = at
			if strings.HasPrefix(name, "NetCom/") || strings.HasPrefix(name, "default") {
				g.set(at, "", map[string]string{name: r["prop_value"].(string)})
			}
		}
	}
	for name, value := range g.w.Props() {
		at := was[name]
		if at == "" {
			at = "/CTRL"
			for _, told := range []string{"Aux/", "DrbdOptions/Net/", "DrbdOptions/PeerDevice/", "DrbdOptions/Disk/", "DrbdOptions/Resource/", "DrbdOptions/Handlers/"} {
				if strings.HasPrefix(name, told) {
					at = "/STLT"
				}
			}
		}
		g.set(at, "the controller", map[string]string{name: value})
		if name == "Cluster/LocalID" {
			g.set("/CTRL", "", map[string]string{name: value})
			g.set("/STLT", "", map[string]string{name: value})
		}
	}
	if c := g.env.Crypt; c != nil {
		g.set("/CTRL", "", map[string]string{cryptHash: c.Hash, cryptKey: c.Key, cryptSalt: c.Salt})
	} else if g.w.Crypt() != nil {
		g.findings = append(g.findings, Finding{Object: "the controller", Blocks: true,
			Why: "the master key has to be wrapped anew for LINSTOR, or encrypted volumes and remotes could not be used there",
			Do:  "Repeat this with the master passphrase in the environment variable MASTER_PASSPHRASE."})
	}
}

func (g *giving) nodes() {
	types := map[model.NodeType]int{model.NodeController: 1, model.NodeSatellite: 2, model.NodeCombined: 3, model.NodeAuxiliary: 4,
		model.NodeRemoteSPDK: 4, model.NodeEBSTarget: 4}
	for n := range g.w.Nodes.All {
		if n.Type.Special() {
			g.find(quoted("node", n.Name), "LINSTOR cannot use the volumes that Holdfast has made at this service", "Copy their data elsewhere and delete the node first.")
		}
		flags := 0
		if n.Evicted {
			flags |= nodeEvicted
		}
		if n.Evacuating {
			flags |= nodeEvacuate
		}
		g.put("NODES", []string{"node_name"}, row{"uuid": n.UUID, "node_name": key(n.Name), "node_dsp_name": n.Name, "node_flags": flags, "node_type": types[n.Type]})
		for _, i := range n.Interfaces {
			g.put("NODE_NET_INTERFACES", []string{"node_name", "node_net_name"}, row{"uuid": i.UUID, "node_name": key(n.Name), "node_net_name": key(i.Name),
				"node_net_dsp_name": i.Name, "inet_address": i.Address, "stlt_conn_port": some(i.Port), "stlt_conn_encr_type": some(i.Encryption)})
		}
		g.set("/NODES/"+key(n.Name), quoted("node", n.Name), n.Props)
		if n.Active != "" {
			g.set("/NODES/"+key(n.Name), "", map[string]string{"CurStltConnName": n.Active})
		}
		g.paths = append(g.paths, "/nodes/"+key(n.Name))
	}
}

func (g *giving) pools() {
	known := map[string]bool{}
	definition := func(name, uuid string) {
		r := row{"pool_name": key(name), "pool_dsp_name": name}
		if r["uuid"] = uuid; uuid == "" {
			r["uuid"] = g.uuid("STOR_POOL_DEFINITIONS", []string{"pool_name"}, r)
		}
		g.put("STOR_POOL_DEFINITIONS", []string{"pool_name"}, r)
		g.paths = append(g.paths, "/storpooldefinitions/"+key(name))
		known[key(name)] = true
	}
	for d := range g.w.PoolDefinitions.All {
		definition(d.Name, d.UUID)
		g.set("/STOR_POOL_DFNS/"+key(d.Name), quoted("storage pool definition", d.Name), d.Props)
	}
	has := map[string]bool{}
	for p := range g.w.Pools.All {
		g.pool(p)
		has[key(p.Node)+";"+key(p.Name)] = true
		if !known[key(p.Name)] {
			definition(p.Name, "")
		}
	}
	if !known[key(model.DefaultDisklessPool)] {
		definition(model.DefaultDisklessPool, "")
	}
	for n := range g.w.Nodes.All {
		// LINSTOR wants it on every node that can have replicas.
		if !has[key(n.Name)+";"+key(model.DefaultDisklessPool)] && (n.Type == model.NodeSatellite || n.Type == model.NodeCombined) {
			g.pool(&model.Pool{Node: n.Name, Name: model.DefaultDisklessPool, UUID: g.env.NewUUID(), Kind: v1.ProviderKindDiskless})
		}
	}
}

func (g *giving) pool(p *model.Pool) {
	space := p.SharedSpace
	if space == "" {
		space = p.Node + ";" + p.Name
	}
	g.put("NODE_STOR_POOL", []string{"node_name", "pool_name"}, row{"uuid": p.UUID, "node_name": key(p.Node), "pool_name": key(p.Name), "driver_name": string(p.Kind),
		"free_space_mgr_name": key(space), "free_space_mgr_dsp_name": space, "external_locking": p.ExternalLocking})
	g.set("/STOR_POOLS/"+key(p.Node)+"/"+key(p.Name), quoted("storage pool", p.Name)+" on "+quoted("node", p.Node), p.Props)
}

func (g *giving) groups() {
	for gr := range g.w.Groups.All {
		f := gr.Filter
		r := row{"uuid": gr.UUID, "resource_group_name": key(gr.Name), "resource_group_dsp_name": gr.Name, "description": gr.Description, "peer_slots": some(gr.PeerSlots),
			"node_name_list": text(f.NodeNameList), "pool_name": text(f.StoragePoolList), "pool_name_diskless": text(f.StoragePoolDisklessList),
			"do_not_place_with_rsc_list": text(f.NotPlaceWithRsc), "replicas_on_same": text(f.ReplicasOnSame), "replicas_on_different": text(f.ReplicasOnDifferent),
			"layer_stack": text(f.LayerStack), "allowed_provider_list": text(f.ProviderList), "x_replicas_on_different": "{}"}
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
			r["x_replicas_on_different"] = text(f.XReplicasOnDifferentMap)
		}
		if old := g.old("RESOURCE_GROUPS", []string{"resource_group_name"}, r); old != nil {
			// LINSTOR tells a list that was never set from an empty one.
			maps.DeleteFunc(r, func(column string, v any) bool { return old[column] == nil && (v == "[]" || v == "{}" || v == "") })
		}
		g.put("RESOURCE_GROUPS", []string{"resource_group_name"}, r)
		g.set("/RSC_GRPS/"+key(gr.Name), quoted("resource group", gr.Name), gr.Props)
		g.paths = append(g.paths, "/resourcegroups/"+key(gr.Name))
		for _, v := range gr.Volumes {
			flags := 0
			if v.Gross {
				flags = groupGross
			}
			g.put("VOLUME_GROUPS", []string{"resource_group_name", "vlm_nr"}, row{"uuid": v.UUID, "resource_group_name": key(gr.Name), "vlm_nr": v.Number, "flags": flags})
			g.set("/VLM_GRPS/"+key(gr.Name)+"/"+decimal(v.Number), quoted("resource group", gr.Name), v.Props)
		}
	}
}

// defaultPlaceCount is how many replicas a group has that says nothing about it.
const defaultPlaceCount = 2
