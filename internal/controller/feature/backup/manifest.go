package backup

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// BuildManifest returns the object key and the manifest of a backup whose data has been uploaded.
func BuildManifest(
	w *model.World, t *model.Transfer, rep link.ShipReport, now time.Time,
) (name string, m backupmanifest.Manifest) {
	s, _ := w.Snapshots.Get(t.Definition, t.Snapshot)
	if s == nil {
		s = &model.SnapshotDefinition{}
	}
	n, _ := s.OnNode(t.Node)
	m = backupmanifest.Manifest{
		Resource:     t.Definition,
		Node:         t.Node,
		Started:      t.Requested.UnixMilli(),
		Finished:     now.UnixMilli(),
		Cluster:      w.Props()["Cluster/LocalID"],
		SnapshotUUID: s.UUID,
		Volumes:      map[string][]backupmanifest.DataObject{},
		Holdfast: &backupmanifest.Extensions{
			Schedule:    t.Schedule,
			DataKeys:    map[string]string{},
			Digests:     map[string]string{},
			Sums:        map[string]string{},
			Used:        map[string][]byte{},
			Consistency: s.Consistency,
			Suspect:     n.Suspicion != "",
			Placement:   placementOf(w, t),
			Sources:     map[string]string{},
			Parts:       map[string][]backupmanifest.Part{},
			Layouts:     map[string]backupmanifest.Layout{},
		},
	}
	if t.Taken != nil {
		m.Holdfast.TakenAt = t.Taken.UnixMilli()
	}
	if t.To != nil {
		m.Holdfast.ContentID = n.ContentID()
	}
	if t.BaseBackup != "" {
		m.BasedOn = t.BaseBackup + ".meta"
	}
	addDefinitions(&m, w, t.Definition, s)
	backup, _ := backupmanifest.ParseManifestKey(t.Backup + ".meta")
	for _, v := range rep.Volumes {
		nr, key := strconv.Itoa(v.Number), backup.VolumeKey(v.Suffix, v.Number)
		m.Volumes[nr] = append(m.Volumes[nr], backupmanifest.DataObject{
			Name:     key,
			Finished: now.UnixMilli(),
			Node:     t.Node,
		})
		addChecksums(m.Holdfast, key, v)
	}
	for _, d := range n.Devices {
		m.Holdfast.Sources[strconv.Itoa(d.Number)] = d.Source
		m.Holdfast.Layouts[strconv.Itoa(d.Number)] = backupmanifest.Layout{
			UsableKiB: d.UsableKiB, HeaderKiB: d.HeaderKiB, ExternalMetadata: drbdalloc.HadExternalMetadata(d)}
	}
	m.Layers = describeLayers(w, n, rep)
	if r := wrappedMasterKey(w); r != nil && model.HasLayer(n.Stack, v1.LayerTypeLuks) {
		m.LUKS = &backupmanifest.LUKS{Key: r.Key, Hash: r.Hash, Salt: r.Salt, Derivation: r.Derivation}
	}
	return backup.ManifestKey(), m
}

// addChecksums records what is needed to decrypt and check the object with the given key.
func addChecksums(e *backupmanifest.Extensions, key string, v link.ShipVolumeReport) {
	for _, p := range v.Parts {
		e.Parts[key] = append(e.Parts[key], backupmanifest.Part(p))
	}
	if v.DataKey != "" {
		e.DataKeys[key] = v.DataKey
	}
	if v.Digest != "" {
		e.Digests[volumeKey(v.Number)] = v.Digest
	}
	if v.Sum != "" {
		e.Sums[volumeKey(v.Number)] = v.Sum
	}
	if v.Used != nil {
		e.Used[volumeKey(v.Number)] = v.Used
	}
}

// nonNil returns an empty map in place of nil, because LINSTOR's fields are never null.
func nonNil(props map[string]string) map[string]string {
	if props == nil {
		return map[string]string{}
	}
	return props
}

// wrappedMasterKey returns the encrypted master key that is stored with encrypted volumes, or nil if there is
// none.
func wrappedMasterKey(w *model.World) *masterkey.Record {
	if r, ok := w.WrappedKeyForLinstor(); ok &&
		strings.EqualFold(w.Props()["BackupShipping/MasterKeyForLinstor"], "true") {
		return &r
	}
	return w.WrappedKey()
}

// describeLayers describes the layer stack that the data was written with.
func describeLayers(w *model.World, n model.SnapshotNode, rep link.ShipReport) backupmanifest.Layer {
	var below []backupmanifest.Layer
	for _, v := range slices.Backward(n.Stack) {
		l := backupmanifest.Layer{Kind: strings.ToLower(string(v)), Children: below}
		if below == nil {
			l.Children = []backupmanifest.Layer{}
		}
		if v == v1.LayerTypeDrbd {

			l.DRBD = &backupmanifest.DRBDDefinition{
				PeerSlots:    n.PeerSlots,
				ALStripes:    1,
				ALStripeSize: 32,
				Transport:    "IP",
			}
			// Only the peer slots are recorded with a snapshot; the other fields have fixed values.
			l.NodeID, l.PortCount = new(0), new(1)
			l.PeerSlots = n.PeerSlots
			l.ALStripes, l.ALStripeSize = 1, 32
			l.Flags = 128
		}
		for _, d := range n.Devices {
			l.Volumes = append(l.Volumes, layerVolume(w, n, d, l.Kind, rep))
		}
		below = []backupmanifest.Layer{l}
	}
	if len(below) == 0 {
		return backupmanifest.Layer{Kind: "storage", Children: []backupmanifest.Layer{}}
	}
	return below[0]
}

func layerVolume(
	w *model.World, n model.SnapshotNode, d model.SnapshotDevice, kind string, rep link.ShipReport,
) backupmanifest.LayerVolume {
	v := backupmanifest.LayerVolume{Kind: kind, Number: d.Number}
	switch kind {
	case "drbd":
		v.DRBD = &backupmanifest.DRBDVolumeDefinition{Number: d.Number}
	case "luks":
		v.Password = d.Key
	case "storage":
		p, ok := w.Pools.Get(n.Node, d.Pool)
		if !ok {
			break
		}
		v.Kind = volumeKind(p.Kind)
		v.Pool = &backupmanifest.Pool{Kind: "storPool", Name: p.Name, Provider: p.Kind}
		for _, r := range rep.Volumes {
			if r.Number == d.Number && r.Suffix == "" {
				v.Usable, v.Allocated = r.SizeKiB, r.SizeKiB
				v.SnapshotUsable, v.SnapshotAllocated = r.SizeKiB, r.AllocatedKiB
			}
		}
	}
	return v
}

// volumeKind returns LINSTOR's name for a volume of a provider. For example, LVM_THIN becomes lvmThin.
func volumeKind(k v1.ProviderKind) string {
	first, rest, _ := strings.Cut(strings.ToLower(string(k)), "_")
	if rest == "" {
		return first
	}
	return first + strings.ToUpper(rest[:1]) + rest[1:]
}

// addDefinitions adds the identity and properties of the definition and the snapshot's volumes to a manifest.
func addDefinitions(m *backupmanifest.Manifest, w *model.World, definition string, s *model.SnapshotDefinition) {
	props := map[string]string{}
	if d, ok := w.Definitions.Get(definition); ok {
		props = render.Props(d.Props)
		m.Holdfast.ResourceUUID, m.Holdfast.RestoredFrom = d.UUID, d.RestoredFrom
	}
	m.Definition = backupmanifest.Definition{
		SnapshotProps: nonNil(s.Props),
		Props:         nonNil(props),
		Volumes:       map[string]backupmanifest.VolumeDefinition{},
	}
	m.Replica = backupmanifest.Replica{
		SnapshotProps: map[string]string{},
		Props:         map[string]string{},
		Volumes:       map[string]backupmanifest.ReplicaVolume{},
	}
	for _, v := range s.Volumes {
		vd := backupmanifest.VolumeDefinition{
			SnapshotProps: map[string]string{},
			Props:         nonNil(v.Props),
			SizeKiB:       max(v.SizeKiB, v.MinSizeKiB),
		}
		if v.Encrypted {
			vd.Flags |= backupmanifest.FlagEncrypted
		}
		if v.Gross {
			vd.Flags |= backupmanifest.FlagGross
		}
		m.Definition.Volumes[strconv.Itoa(v.Number)] = vd
		m.Replica.Volumes[strconv.Itoa(v.Number)] = backupmanifest.ReplicaVolume{
			SnapshotProps: map[string]string{},
			Props:         map[string]string{},
		}
		if v.BitmapBlockKiB != 0 {
			m.Replica.Volumes[strconv.Itoa(v.Number)].Props[drbdalloc.KeyBitmapBlock] = strconv.Itoa(v.BitmapBlockKiB)
		}
	}
}
