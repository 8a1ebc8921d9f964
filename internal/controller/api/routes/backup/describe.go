package backup

import (
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/status/render"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Describe is the description of a backup whose data is at its remote.
func Describe(w *model.World, t *model.Transfer, rep link.ShipReport, now time.Time) (name string, m backupmanifest.Manifest) {
	s, _ := w.Snapshots.Get(t.Definition, t.Snapshot)
	if s == nil {
		s = &model.SnapshotDefinition{}
	}
	n, _ := s.On(t.Node)
	m = backupmanifest.Manifest{Resource: t.Definition, Node: t.Node, Started: t.Requested.UnixMilli(), Finished: now.UnixMilli(), Cluster: w.Props()["Cluster/LocalID"],
		SnapshotUUID: s.UUID, Volumes: map[string][]backupmanifest.Data{}, Holdfast: &backupmanifest.Extra{Schedule: t.Schedule, Sources: map[string]string{}, Parts: map[string][]backupmanifest.Part{}}}
	if t.Taken != nil {
		m.Holdfast.Taken = t.Taken.UnixMilli()
	}
	if t.BaseBackup != "" {
		m.BasedOn = t.BaseBackup + ".meta"
	}
	props := map[string]string{}
	if d, ok := w.Definitions.Get(t.Definition); ok {
		props = render.Props(d.Props)
	}
	m.Definition = backupmanifest.Definition{SnapshotProps: present(s.Props), Props: present(props), Volumes: map[string]backupmanifest.VolumeDefinition{}}
	m.Replica = backupmanifest.Replica{SnapshotProps: map[string]string{}, Props: map[string]string{}, Volumes: map[string]backupmanifest.ReplicaVolume{}}
	for _, v := range s.Volumes {
		vd := backupmanifest.VolumeDefinition{SnapshotProps: map[string]string{}, Props: present(v.Props), SizeKiB: v.SizeKiB}
		if v.Encrypted {
			vd.Flags |= backupmanifest.FlagEncrypted
		}
		if v.Gross {
			vd.Flags |= backupmanifest.FlagGross
		}
		m.Definition.Volumes[strconv.Itoa(v.Number)] = vd
		m.Replica.Volumes[strconv.Itoa(v.Number)] = backupmanifest.ReplicaVolume{SnapshotProps: map[string]string{}, Props: map[string]string{}}
	}
	backup, _ := backupmanifest.ParseManifestKey(t.Backup + ".meta")
	for _, v := range rep.Volumes {
		nr, key := strconv.Itoa(v.Number), backup.Volume(v.Suffix, v.Number)
		m.Volumes[nr] = append(m.Volumes[nr], backupmanifest.Data{Name: key, Finished: now.UnixMilli(), Node: t.Node})
		for _, p := range v.Parts {
			m.Holdfast.Parts[key] = append(m.Holdfast.Parts[key], backupmanifest.Part{Bytes: p.Bytes, Sum: p.Sum})
		}
	}
	for _, d := range n.Devices {
		m.Holdfast.Sources[strconv.Itoa(d.Number)] = d.Source
	}
	m.Layers = layers(w, n, rep)
	if r := masterKey(w); r != nil && model.HasLayer(n.Stack, v1.LayerTypeLuks) {
		m.LUKS = &backupmanifest.LUKS{Key: r.Key, Hash: r.Hash, Salt: r.Salt, Derivation: r.Derivation}
	}
	return backup.ManifestKey(), m
}

// present is a map that is there: LINSTOR's fields are never null.
func present(props map[string]string) map[string]string {
	if props == nil {
		return map[string]string{}
	}
	return props
}

// masterKey is the wrapped master key that goes with encrypted volumes; nil if there is none.
func masterKey(w *model.World) *masterkey.Record {
	if r, ok := w.CryptForLinstor(); ok && strings.EqualFold(w.Props()["BackupShipping/MasterKeyForLinstor"], "true") {
		return &r
	}
	return w.Crypt()
}

// layers describes the stack that the data was written with.
func layers(w *model.World, n model.SnapshotNode, rep link.ShipReport) backupmanifest.Layer {
	var below []backupmanifest.Layer
	for i := len(n.Stack) - 1; i >= 0; i-- {
		l := backupmanifest.Layer{Kind: strings.ToLower(string(n.Stack[i])), Children: below}
		if below == nil {
			l.Children = []backupmanifest.Layer{}
		}
		if n.Stack[i] == v1.LayerTypeDrbd {
			zero, one := 0, 1
			l.DRBD = &backupmanifest.DRBDDefinition{PeerSlots: n.PeerSlots, ALStripes: 1, ALStripeSize: 32, Transport: "IP"}
			l.NodeID, l.PortCount, l.PeerSlots, l.ALStripes, l.ALStripeSize, l.Flags = &zero, &one, n.PeerSlots, 1, 32, 128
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

func layerVolume(w *model.World, n model.SnapshotNode, d model.SnapshotDevice, kind string, rep link.ShipReport) backupmanifest.LayerVolume {
	v := backupmanifest.LayerVolume{Kind: kind, Number: d.Number}
	switch kind {
	case "drbd":
		v.DRBD = &backupmanifest.Minor{Number: d.Number}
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
				v.Usable, v.Allocated, v.SnapshotUsable, v.SnapshotAllocated = r.SizeKiB, r.SizeKiB, r.SizeKiB, r.AllocatedKiB
			}
		}
	}
	return v
}

// volumeKind is what LINSTOR calls a volume of a provider: LVM_THIN is lvmThin.
func volumeKind(k v1.ProviderKind) string {
	first, rest, _ := strings.Cut(strings.ToLower(string(k)), "_")
	if rest == "" {
		return first
	}
	return first + strings.ToUpper(rest[:1]) + rest[1:]
}
