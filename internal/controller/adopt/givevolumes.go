package adopt

import (
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// More bits of LINSTOR's tables.
const (
	resourceDRBDDiskless = 1 << 8
	layerDiskless        = 1 << 2
	layerInitialized     = 1 << 7
)

// Sizes of DRBD's activity log that LINSTOR gives every resource.
const (
	logStripes    = 1
	logStripeSize = 32
)

func (g *giving) definitions() {
	for d := range g.w.Definitions.All {
		object := quoted("resource definition", d.Name)
		if d.Deleting != nil {
			g.find(object, "it is being deleted; LINSTOR gets it as an ordinary one", "Delete it again there.")
		}
		r := row{"uuid": d.UUID, "resource_name": key(d.Name), "snapshot_name": "", "resource_dsp_name": d.Name, "snapshot_dsp_name": "", "resource_flags": 0,
			"layer_stack": text(d.Stack), "resource_group_name": key(d.Group), "resource_external_name": nil}
		if d.ExternalName != "" {
			r["resource_external_name"] = base64.StdEncoding.EncodeToString([]byte(d.ExternalName))
		}
		g.put("RESOURCE_DEFINITIONS", []string{"resource_name", "snapshot_name"}, r)
		g.set("/RSC_DFNS/"+key(d.Name), object, d.Props)
		g.paths = append(g.paths, "/resourcedefinitions/"+key(d.Name))
		for _, v := range d.Volumes {
			flags := 0
			for bit, set := range map[int]bool{volumeGross: v.Gross, volumeEncrypted: v.Encrypted, volumeInitialized: v.Initialized} {
				if set {
					flags |= bit
				}
			}
			g.put("VOLUME_DEFINITIONS", []string{"resource_name", "snapshot_name", "vlm_nr"},
				row{"uuid": v.UUID, "resource_name": key(d.Name), "snapshot_name": "", "vlm_nr": v.Number, "vlm_size": v.SizeKiB, "vlm_flags": flags})
			at := "/VLM_DFNS/" + key(d.Name) + "/" + decimal(v.Number)
			g.set(at, object, withoutZeros(v.Props))
			if sealed := g.passphrase(d.Name, v.Number); v.Encrypted && sealed != "" {
				g.property(at, keyPassphrase, sealed)
			}
		}
		if d.DRBD.Secret != "" || d.DRBD.Port > 0 {
			g.drbdDefinition(d, "", d.DRBD.Secret)
		}
	}
}

// keyPassphrase is where LINSTOR keeps the encrypted passphrase of an encrypted volume definition,
// besides the volumes; restoring snapshots needs it.
const keyPassphrase = "CryptPasswd"

// passphrase is that of a volume, encrypted by the master key, as its replicas have it.
func (g *giving) passphrase(definition string, number int) string {
	for r := range g.w.Resources.Under(definition) {
		for _, v := range r.Volumes {
			if v.Number == number && v.Key != "" {
				return v.Key
			}
		}
	}
	return ""
}

// withoutZeros writes generations as LINSTOR does.
func withoutZeros(props map[string]string) map[string]string {
	const generation = "DrbdCurrentGi"
	if props[generation] == "" {
		return props
	}
	out := map[string]string{}
	for k, v := range props {
		out[k] = v
	}
	out[generation] = strings.TrimLeft(out[generation], "0")
	return out
}

// drbdDefinition is what DRBD needs of a definition, or of a snapshot of it, which has no secret.
func (g *giving) drbdDefinition(d *model.Definition, snapshot, secret string) {
	slots, transport := d.DRBD.PeerSlots, d.DRBD.Transport
	if slots == 0 {
		slots = defaultPeerSlots
	}
	if transport == "" {
		transport = "IP"
	}
	r := row{"resource_name": key(d.Name), "resource_name_suffix": "", "snapshot_name": snapshot, "peer_slots": slots, "al_stripes": logStripes, "al_stripe_size": logStripeSize,
		"tcp_port": nil, "transport_type": transport, "secret": some(secret)}
	if snapshot == "" {
		r["tcp_port"] = some(d.DRBD.Port)
	}
	g.put("LAYER_DRBD_RESOURCE_DEFINITIONS", []string{"resource_name", "snapshot_name"}, r)
	for _, v := range d.Volumes {
		vr := row{"resource_name": key(d.Name), "resource_name_suffix": "", "snapshot_name": snapshot, "vlm_nr": v.Number, "vlm_minor_nr": nil}
		if snapshot == "" && v.Minor >= 0 {
			vr["vlm_minor_nr"] = v.Minor
		}
		g.put("LAYER_DRBD_VOLUME_DEFINITIONS", []string{"resource_name", "snapshot_name", "vlm_nr"}, vr)
	}
}

func (g *giving) replicas() {
	for r := range g.w.Resources.All {
		object := quoted("resource", r.Definition) + " on " + quoted("node", r.Node)
		if r.Deleting != nil {
			g.find(object, "it is being deleted; LINSTOR gets it as an ordinary one", "Delete it again there.")
		}
		flags := map[model.DisklessKind]int{model.DRBDDiskless: resourceDiskless | resourceDRBDDiskless, model.Tiebreaker: resourceDiskless | resourceDRBDDiskless | resourceTiebreaker,
			model.NVMeInitiator: resourceDiskless | resourceNVMeInitiator}[r.Diskless]
		if r.Inactive {
			flags |= resourceInactive
		}
		at := place{node: key(r.Node), resource: key(r.Definition)}
		g.resource(at, r.UUID, flags, r.Created)
		g.set("/RSCS/"+at.node+"/"+at.resource, object, r.Props)
		g.paths = append(g.paths, "/resources/"+at.node+"/"+at.resource)
		for _, v := range r.Volumes {
			g.put("VOLUMES", []string{"node_name", "resource_name", "snapshot_name", "vlm_nr"},
				row{"uuid": v.UUID, "node_name": at.node, "resource_name": at.resource, "snapshot_name": "", "vlm_nr": v.Number, "vlm_flags": 0})
			g.set("/VLMS/"+at.node+"/"+at.resource+"/"+decimal(v.Number), object, v.Props)
		}
		g.layers(at, object, r.Stack, r.Diskless != model.Diskful, r.DRBD, r.Volumes)
	}
}

func (g *giving) resource(at place, uuid string, flags int, created *time.Time) {
	r := row{"uuid": uuid, "node_name": at.node, "resource_name": at.resource, "snapshot_name": at.snapshot, "resource_flags": flags}
	if created != nil {
		r["create_timestamp"] = created.UnixMilli()
	}
	g.put("RESOURCES", []string{"node_name", "resource_name", "snapshot_name"}, r)
}

// layers writes the layers of a replica, or of a part of a snapshot, from top to bottom.
func (g *giving) layers(at place, object string, stack []v1.LayerType, diskless bool, drbd *model.ReplicaDRBD, volumes []model.Volume) {
	g.findings = append(g.findings, layerFindings(object, stack)...)
	parent := -1
	for _, kind := range stack {
		id := g.addLayer(at, kind, parent, "")
		switch kind {
		case v1.LayerTypeDrbd:
			g.drbdLayer(id, at, diskless, drbd, volumes)
		case v1.LayerTypeLuks:
			for _, v := range volumes {
				g.rows["LAYER_LUKS_VOLUMES"] = append(g.rows["LAYER_LUKS_VOLUMES"], row{"layer_resource_id": id, "vlm_nr": v.Number, "encrypted_password": v.Key})
			}
		case v1.LayerTypeStorage:
			for _, v := range volumes {
				g.storage(id, at, v.Number, v.Pool)
			}
		}
		parent = id
	}
}

func (g *giving) addLayer(at place, kind v1.LayerType, parent int, suffix string) int {
	g.layer++
	r := row{"layer_resource_id": g.layer, "node_name": at.node, "resource_name": at.resource, "snapshot_name": at.snapshot,
		"layer_resource_kind": string(kind), "layer_resource_suffix": suffix, "layer_resource_suspended": false}
	if parent >= 0 {
		r["layer_resource_parent_id"] = parent
	}
	g.rows["LAYER_RESOURCE_IDS"] = append(g.rows["LAYER_RESOURCE_IDS"], r)
	return g.layer
}

// drbdLayer writes DRBD's layer, and the devices of its metadata where these are apart.
func (g *giving) drbdLayer(id int, at place, diskless bool, drbd *model.ReplicaDRBD, volumes []model.Volume) {
	flags, r := layerInitialized, row{"layer_resource_id": id, "peer_slots": defaultPeerSlots, "al_stripes": logStripes, "al_stripe_size": logStripeSize, "node_id": 0, "tcp_port_list": "[]"}
	if diskless {
		flags |= layerDiskless
	}
	if r["flags"] = flags; drbd != nil {
		r["node_id"], r["tcp_port_list"] = drbd.NodeID, text(drbd.Ports)
		if drbd.PeerSlots > 0 {
			r["peer_slots"] = drbd.PeerSlots
		}
	}
	g.rows["LAYER_DRBD_RESOURCES"] = append(g.rows["LAYER_DRBD_RESOURCES"], r)
	apart := 0
	for _, v := range volumes {
		vr := row{"layer_resource_id": id, "vlm_nr": v.Number}
		if i := slices.IndexFunc(v.Parts, func(p model.VolumePart) bool { return p.Suffix == ".meta" }); i >= 0 {
			if apart == 0 {
				apart = g.addLayer(at, v1.LayerTypeStorage, id, ".meta")
			}
			g.storage(apart, at, v.Number, v.Parts[i].Pool)
			vr["node_name"], vr["pool_name"] = at.node, key(v.Parts[i].Pool)
		}
		g.rows["LAYER_DRBD_VOLUMES"] = append(g.rows["LAYER_DRBD_VOLUMES"], vr)
	}
}

func (g *giving) storage(id int, at place, number int, pool string) {
	kind := v1.ProviderKindDiskless
	if pool == "" {
		pool = model.DefaultDisklessPool
	}
	if p, ok := g.w.Pools.Get(at.node, pool); ok {
		kind = p.Kind
	}
	g.rows["LAYER_STORAGE_VOLUMES"] = append(g.rows["LAYER_STORAGE_VOLUMES"],
		row{"layer_resource_id": id, "vlm_nr": number, "provider_kind": string(kind), "node_name": at.node, "stor_pool_name": key(pool)})
}
