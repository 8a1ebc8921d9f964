package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// trashRecord is a node's record of an entry of the trash. A node vouches only for its own disk.
type trashRecord struct {
	// Entry has no disks.
	Entry model.TrashEntry
	Disk  model.TrashDisk
	// MasterKey is set only if the record has secrets.
	MasterKey *masterkey.Record `json:",omitempty"`
}

func storedDisk(e *model.TrashEntry, node string) int {
	return slices.IndexFunc(e.Disks,
		func(k model.TrashDisk) bool { return k.Stored && strings.EqualFold(k.Node, node) })
}

func trashRecordKeys(w *model.World, node string) (out []string) {
	for e := range w.Trash.All {
		if storedDisk(e, node) >= 0 {
			out = append(out, link.TrashRecordPrefix+e.ID)
		}
	}
	return out
}

func recordOfTrash(w *model.World, node, id string) []byte {
	e, ok := w.Trash.Get(id)
	if !ok || storedDisk(e, node) < 0 {
		return nil
	}
	out := trashRecord{Entry: *e, Disk: e.Disks[storedDisk(e, node)]}
	out.Entry.Disks, out.Entry.Purging = nil, nil
	if isEncrypted(e) {
		out.MasterKey = w.WrappedKey()
	}
	return encode(out)
}

// isEncrypted reports whether an entry has secrets that are encrypted with the master key.
func isEncrypted(e *model.TrashEntry) bool {
	hasPassword := e.Target != nil && e.Target.EncryptedPassword != ""
	return hasPassword || slices.ContainsFunc(e.Disks, func(k model.TrashDisk) bool {
		return model.HasLayer(k.Stack, v1.LayerTypeLuks)
	})
}

func decodeTrash(node, key string, data []byte) (*trashRecord, error) {
	const maxIDBytes = 64
	r := new(trashRecord)
	c := checker{model.Decode(data, r)}
	e, k := &r.Entry, &r.Disk
	c.require(key == link.TrashRecordPrefix+e.ID && e.ID != "" && len(e.ID) <= maxIDBytes, "its ID is invalid")
	c.require(k.Node == node && len(e.Disks)+len(e.Purging) == 0, "it describes the disk of another node")
	c.require(k.Stored && len(k.UsedKiB) > 0, "it describes no storage")
	c.resource(r.asResource(), &model.Group{Name: e.Definition.Group})
	return r, c.err
}

func (r *trashRecord) asResource() *resource {
	return &resource{Definition: r.Entry.Definition, Replicas: []model.Resource{r.Disk.Resource},
		Connections: r.Entry.Connections, Target: r.Entry.Target}
}

// commonPart returns what all records of an entry agree on.
func commonPart(e model.TrashEntry) string {
	e.Disks, e.Purging, e.Definition.Scrubs = nil, nil, nil
	return string(encode(e))
}

// restoreTrash adds the disks that the nodes have in their trash. A bad record causes only a warning, because the
// trash must not prevent the recovery of live data.
func (m *merge) restoreTrash() {
	versions, keys := map[string][]*trashRecord{}, ballots[masterkey.Record]{}
	for _, w := range m.witnesses {
		for _, key := range slices.Sorted(maps.Keys(w.trash)) {
			r, err := decodeTrash(w.name, key, w.trash[key])
			if err != nil {
				m.warn(fmt.Sprintf("An entry of the trash on node '%s' is not recovered.", w.name), err.Error(),
					"'orphan list' shows its volumes.")
				continue
			}
			isMissing := m.claimTrashDisk(r)
			if isMissing {
				version := commonPart(r.Entry)
				versions[version] = append(versions[version], r)
			}
			if r.MasterKey != nil && (isMissing || m.isStale()) {
				keys.add("", vote[masterkey.Record]{w.name, w.revisions[key], *r.MasterKey})
			}
		}
	}
	// The key of recovered live volumes, or a key that is in use, takes precedence.
	mayBeNewer := m.isStale() && !m.hasLiveKeys
	isReplaceable := m.tx.WrappedKey() == nil || !hasSecrets(m.tx.World) || mayBeNewer
	if isReplaceable && len(keys) > 0 {
		m.restoreMasterKey(keys[""])
	}
	for _, version := range slices.Sorted(maps.Keys(versions)) {
		m.restoreEntry(versions[version])
	}
}

// claimTrashDisk reports whether a recorded disk is missing from the database. It takes the disk out of an older entry,
// whose expiry would destroy the data of the later deletion.
func (m *merge) claimTrashDisk(r *trashRecord) bool {
	for live := range m.tx.ResourcesOn(r.Disk.Node) {
		if live.UUID == r.Disk.UUID {
			return false
		}
	}
	isSame := func(k model.TrashDisk) bool { return k.Node == r.Disk.Node && k.UUID == r.Disk.UUID }
	for _, e := range values(m.tx.Trash.All) {
		if !slices.ContainsFunc(e.Disks, isSame) && !slices.ContainsFunc(e.Purging, isSame) {
			continue
		}
		if !e.Deleted.Before(r.Entry.Deleted) {
			return false
		}
		e.Disks = slices.DeleteFunc(slices.Clone(e.Disks), isSame)
		e.Purging = slices.DeleteFunc(slices.Clone(e.Purging), isSame)
		m.tx.PutTrash(&e)
		if len(e.Disks)+len(e.Purging) == 0 {
			m.tx.DeleteTrash(e.ID)
		}
	}
	return true
}

// restoreEntry stores the disks of records that agree. They never join an entry that they describe differently.
func (m *merge) restoreEntry(records []*trashRecord) {
	e := records[0].Entry
	if old, exists := m.tx.Trash.Get(e.ID); exists && commonPart(*old) == commonPart(e) {
		e = *old
	} else if exists {
		e.ID = m.tx.NewUUID()
	}
	e.Disks = slices.Clone(e.Disks)
	for _, r := range records {
		if storedDisk(&e, r.Disk.Node) < 0 {
			e.Disks = append(e.Disks, r.Disk)
		}
	}
	isUnconfirmed := len(e.Disks) == 1 && m.tx.Nodes.Len() > 1 && !contains(m.req.Trust, e.Disks[0].Node)
	if settings := privilegedSettings(records[0].asResource()); isUnconfirmed && len(settings) > 0 {
		m.warn(fmt.Sprintf("Resource '%s' in the trash is recovered without some settings.", e.Definition.Name),
			fmt.Sprintf("only one node has a record of %.2000s", strings.Join(settings, ", ")),
			"If they are correct, add '--trust "+e.Disks[0].Node+"'.")
		e = withoutPrivileges(e)
	}
	m.tx.PutTrash(&e)
	m.findings = append(m.findings, v1.ApiCallRc{RetCode: v1.Created,
		Message: fmt.Sprintf("Found resource '%s' of resource group '%s' in the trash.",
			e.Definition.Name, e.Definition.Group)})
}

func withoutPrivileges(e model.TrashEntry) model.TrashEntry {
	strip := func(props map[string]string) map[string]string {
		out := maps.Clone(props)
		maps.DeleteFunc(out, func(key, _ string) bool { return isPrivileged(key) })
		return out
	}
	d := &e.Definition
	e.Target, d.Props, d.Volumes = nil, strip(d.Props), slices.Clone(d.Volumes)
	for i := range d.Volumes {
		d.Volumes[i].Props = strip(d.Volumes[i].Props)
	}
	return e
}
