package adopt

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Additional flag bits in LINSTOR's tables.
const (
	resourceDRBDDiskless = 1 << 8
	layerDiskless        = 1 << 2
	layerInitialized     = 1 << 7
	layerClient          = 1 << 11
)

// The DRBD activity log geometry that LINSTOR uses for every resource.
const (
	alStripes    = 1
	alStripeSize = 32
)

func (e *exporter) exportDefinitions() {
	for d := range e.w.Definitions.All {
		object := describe("resource definition", d.Name)
		if d.Deleting != nil {
			e.addFinding(object, "it is being deleted; it is exported as a regular resource definition",
				"Delete it again in LINSTOR.")
		}
		r := row{
			"uuid":                   d.UUID,
			"resource_name":          key(d.Name),
			"snapshot_name":          "",
			"resource_dsp_name":      d.Name,
			"snapshot_dsp_name":      "",
			"resource_flags":         0,
			"layer_stack":            jsonText(d.Stack),
			"resource_group_name":    key(d.Group),
			"resource_external_name": nil,
		}
		if d.ExternalName != "" {
			r["resource_external_name"] = base64.StdEncoding.EncodeToString([]byte(d.ExternalName))
		}
		e.put("RESOURCE_DEFINITIONS", []string{"resource_name", "snapshot_name"}, r)
		e.setProps("/RSC_DFNS/"+key(d.Name), object, d.Props)
		e.aclPaths = append(e.aclPaths, "/resourcedefinitions/"+key(d.Name))
		for _, v := range d.Volumes {
			flags := 0
			for bit, set := range map[int]bool{
				volumeGross:       v.Gross,
				volumeEncrypted:   v.Encrypted,
				volumeInitialized: v.Initialized,
			} {
				if set {
					flags |= bit
				}
			}
			e.put("VOLUME_DEFINITIONS", []string{"resource_name", "snapshot_name", "vlm_nr"},
				row{
					"uuid":          v.UUID,
					"resource_name": key(d.Name),
					"snapshot_name": "",
					"vlm_nr":        v.Number,
					"vlm_size":      e.sizeKiB(d.Name, v.RequiredKiB()),
					"vlm_flags":     flags,
				})
			path := "/VLM_DFNS/" + key(d.Name) + "/" + decimal(v.Number)
			e.setProps(path, object, stripGILeadingZeros(v.Props))
			if model.HasLayer(d.Stack, v1.LayerTypeDrbd) && e.hasNewGeneration(path) {
				e.setProps("/RSC_DFNS/"+key(d.Name), object, map[string]string{keyForceInitialSync: "True"})
			}
			if sealed := e.encryptedPassphrase(d.Name, v.Number); v.Encrypted && sealed != "" {
				e.setRawProp(path, keyPassphrase, sealed)
			}
		}
		if d.DRBD.Secret != "" || d.DRBD.Port > 0 {
			e.exportDRBDDefinition(d, "", d.DRBD.Secret)
		}
	}
}

// keyForceInitialSync makes LINSTOR sync every new replica in full.
const keyForceInitialSync = "DrbdOptions/ForceInitialSyncPermanent"

// hasNewGeneration reports whether Holdfast has chosen the initial DRBD generation of the volume definition at path.
// LINSTOR takes that generation for an empty thin volume, and would mark a new, empty replica as up to date. But
// Holdfast also gives it to the data of a clone, a restore or a rollback.
func (e *exporter) hasNewGeneration(path string) bool {
	old := e.originalRow("PROPS_CONTAINERS", []string{"props_instance", "prop_key"},
		row{"props_instance": path, "prop_key": keyGeneration})
	previous, _ := old["prop_value"].(string)
	return !strings.EqualFold(strings.TrimLeft(previous, "0"), e.props[path][keyGeneration])
}

// sizeKiB returns the size with which a volume of a resource or of its snapshots is exported. Holdfast rounds the
// size of an image file up to 4 KiB, and LINSTOR truncates an image that is larger than its volume.
func (e *exporter) sizeKiB(definition string, kib int64) int64 {
	hasImage := false
	check := func(node, pool string) {
		if p, ok := e.w.Pools.Get(node, pool); ok && IsFilePool(p) {
			hasImage = true
		}
	}
	for r := range e.w.Resources.Under(definition) {
		for _, v := range r.Volumes {
			check(r.Node, v.Pool)
		}
	}
	for s := range e.w.UserSnapshots(definition) {
		for _, n := range s.Nodes {
			for _, d := range n.Devices {
				check(n.Node, d.Pool)
			}
		}
	}
	if hasImage {
		return ImageKiB(kib)
	}
	return kib
}

// ImageKiB rounds a size up to the granularity of image files.
func ImageKiB(kib int64) int64 { return (kib + 3) &^ 3 }

// IsFilePool reports whether a pool stores its volumes as image files.
func IsFilePool(p *model.Pool) bool {
	return p.Kind == v1.ProviderKindFile || p.Kind == v1.ProviderKindFileThin
}

// keyPassphrase is the property in which LINSTOR stores the encrypted passphrase of an encrypted volume
// definition, in addition to storing it with each volume. LINSTOR needs it to restore snapshots.
const keyPassphrase = "CryptPasswd"

// encryptedPassphrase returns the passphrase of a volume as stored with its replicas, encrypted with the master key.
func (e *exporter) encryptedPassphrase(definition string, number int) string {
	for r := range e.w.Resources.Under(definition) {
		for _, v := range r.Volumes {
			if v.Number == number && v.Key != "" {
				return v.Key
			}
		}
	}
	return ""
}

const keyGeneration = "DrbdCurrentGi"

// stripGILeadingZeros strips the leading zeros from the DRBD generation identifier in props, as LINSTOR does.
func stripGILeadingZeros(props map[string]string) map[string]string {
	if props[keyGeneration] == "" {
		return props
	}
	out := map[string]string{}
	maps.Copy(out, props)
	out[keyGeneration] = strings.TrimLeft(out[keyGeneration], "0")
	return out
}

// exportDRBDDefinition exports the DRBD settings of a resource definition or of one of its snapshots. A snapshot
// has no secret.
func (e *exporter) exportDRBDDefinition(d *model.Definition, snapshot, secret string) {
	slots, transport := d.DRBD.PeerSlots, d.DRBD.Transport
	if slots == 0 {
		slots = defaultPeerSlots
	}
	if transport == "" {
		transport = "IP"
	}
	r := row{
		"resource_name":        key(d.Name),
		"resource_name_suffix": "",
		"snapshot_name":        snapshot,
		"peer_slots":           slots,
		"al_stripes":           alStripes,
		"al_stripe_size":       alStripeSize,
		"tcp_port":             nil,
		"transport_type":       transport,
		"secret":               nullIfZero(secret),
	}
	if snapshot == "" {
		r["tcp_port"] = nullIfZero(d.DRBD.Port)
	}
	e.put("LAYER_DRBD_RESOURCE_DEFINITIONS", []string{"resource_name", "snapshot_name"}, r)
	for _, v := range d.Volumes {
		vr := row{
			"resource_name":        key(d.Name),
			"resource_name_suffix": "",
			"snapshot_name":        snapshot,
			"vlm_nr":               v.Number,
			"vlm_minor_nr":         nil,
		}
		if snapshot == "" && v.Minor >= 0 {
			vr["vlm_minor_nr"] = v.Minor
		}
		e.put("LAYER_DRBD_VOLUME_DEFINITIONS", []string{"resource_name", "snapshot_name", "vlm_nr"}, vr)
	}
}

func (e *exporter) exportReplicas() {
	for r := range e.w.Resources.All {
		object := describe("resource", r.Definition) + " on " + describe("node", r.Node)
		if r.Deleting != nil {
			e.addFinding(object, "it is being deleted; it is exported as a regular replica",
				"Delete it again in LINSTOR.")
		}
		flags := map[model.DisklessKind]int{
			model.DRBDDiskless:  resourceDiskless | resourceDRBDDiskless,
			model.Tiebreaker:    resourceDiskless | resourceDRBDDiskless | resourceTiebreaker,
			model.NVMeInitiator: resourceDiskless | resourceNVMeInitiator,
		}[r.Diskless]
		if r.Inactive {
			flags |= resourceInactive
		}
		loc := location{node: key(r.Node), resource: key(r.Definition)}
		e.putResourceRow(loc, r.UUID, flags, r.Created)
		e.setProps("/RSCS/"+loc.node+"/"+loc.resource, object, r.Props)
		e.aclPaths = append(e.aclPaths, "/resources/"+loc.node+"/"+loc.resource)
		for _, v := range r.Volumes {
			e.put("VOLUMES", []string{"node_name", "resource_name", "snapshot_name", "vlm_nr"},
				row{
					"uuid":          v.UUID,
					"node_name":     loc.node,
					"resource_name": loc.resource,
					"snapshot_name": "",
					"vlm_nr":        v.Number,
					"vlm_flags":     0,
				})
			e.setProps("/VLMS/"+loc.node+"/"+loc.resource+"/"+decimal(v.Number), object, v.Props)
		}
		e.exportLayers(loc, object, r.Stack, r.Diskless != model.Diskful, r.DRBD, r.Volumes)
	}
}

func (e *exporter) putResourceRow(loc location, uuid string, flags int, created *time.Time) {
	r := row{
		"uuid":           uuid,
		"node_name":      loc.node,
		"resource_name":  loc.resource,
		"snapshot_name":  loc.snapshot,
		"resource_flags": flags,
	}
	if created != nil {
		r["create_timestamp"] = created.UnixMilli()
	}
	e.put("RESOURCES", []string{"node_name", "resource_name", "snapshot_name"}, r)
}

// exportLayers exports the layers of a replica, or of a snapshot on one node, from top to bottom.
func (e *exporter) exportLayers(
	loc location, object string, stack []v1.LayerType, diskless bool, drbd *model.ReplicaDRBD, volumes []model.Volume,
) {
	parent := -1
	for _, kind := range stack {
		id := e.addLayer(loc, kind, parent, "")
		switch kind {
		case v1.LayerTypeDrbd:
			e.exportDRBDLayer(id, loc, diskless, drbd, volumes)
		case v1.LayerTypeWritecache, v1.LayerTypeCache, v1.LayerTypeBcache:
			e.exportCacheLayer(id, loc, object, kind, volumes)
		case v1.LayerTypeLuks:
			for _, v := range volumes {
				e.rows["LAYER_LUKS_VOLUMES"] = append(e.rows["LAYER_LUKS_VOLUMES"], row{
					"layer_resource_id":  id,
					"vlm_nr":             v.Number,
					"encrypted_password": v.Key,
				})
			}
		case v1.LayerTypeStorage:
			for _, v := range volumes {
				e.putStorageRow(id, loc, v.Number, v.Pool)
			}
		}
		parent = id
	}
}

func (e *exporter) addLayer(loc location, kind v1.LayerType, parent int, suffix string) int {
	e.lastLayerID++
	r := row{
		"layer_resource_id":        e.lastLayerID,
		"node_name":                loc.node,
		"resource_name":            loc.resource,
		"snapshot_name":            loc.snapshot,
		"layer_resource_kind":      string(kind),
		"layer_resource_suffix":    suffix,
		"layer_resource_suspended": false,
	}
	if parent >= 0 {
		r["layer_resource_parent_id"] = parent
	}
	e.rows["LAYER_RESOURCE_IDS"] = append(e.rows["LAYER_RESOURCE_IDS"], r)
	return e.lastLayerID
}

// exportDRBDLayer exports the DRBD layer and, for external metadata, the metadata devices.
func (e *exporter) exportDRBDLayer(
	id int, loc location, diskless bool, drbd *model.ReplicaDRBD, volumes []model.Volume,
) {
	flags := layerInitialized
	r := row{
		"layer_resource_id": id,
		"peer_slots":        defaultPeerSlots,
		"al_stripes":        alStripes,
		"al_stripe_size":    alStripeSize,
		"node_id":           0,
		"tcp_port_list":     "[]",
	}
	if diskless {
		flags |= layerDiskless
	}
	if drbd != nil && drbd.Client {
		flags |= layerClient
	}
	r["flags"] = flags
	if drbd != nil {
		r["node_id"], r["tcp_port_list"] = drbd.NodeID, jsonText(drbd.Ports)
		if drbd.PeerSlots > 0 {
			r["peer_slots"] = drbd.PeerSlots
		}
	}
	e.rows["LAYER_DRBD_RESOURCES"] = append(e.rows["LAYER_DRBD_RESOURCES"], r)
	metaLayerID := 0
	for _, v := range volumes {
		vr := row{"layer_resource_id": id, "vlm_nr": v.Number}
		if i := slices.IndexFunc(v.Parts, func(p model.VolumePart) bool { return p.Suffix == ".meta" }); i >= 0 {
			if metaLayerID == 0 {
				metaLayerID = e.addLayer(loc, v1.LayerTypeStorage, id, ".meta")
			}
			e.putStorageRow(metaLayerID, loc, v.Number, v.Parts[i].Pool)
			vr["node_name"], vr["pool_name"] = loc.node, key(v.Parts[i].Pool)
		}
		e.rows["LAYER_DRBD_VOLUMES"] = append(e.rows["LAYER_DRBD_VOLUMES"], vr)
	}
}

func (e *exporter) putStorageRow(id int, loc location, number int, pool string) {
	kind := v1.ProviderKindDiskless
	if pool == "" {
		pool = model.DefaultDisklessPool
	}
	if p, ok := e.w.Pools.Get(loc.node, pool); ok {
		kind = p.Kind
	}
	e.rows["LAYER_STORAGE_VOLUMES"] = append(e.rows["LAYER_STORAGE_VOLUMES"],
		row{
			"layer_resource_id": id,
			"vlm_nr":            number,
			"provider_kind":     string(kind),
			"node_name":         loc.node,
			"stor_pool_name":    key(pool),
		})
}
