package backupmanifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
)

// maxLineage bounds the identities that a resource inherits from a manifest.
const maxLineage = 16

// Identity distinguishes the resources that have had the same name. It is the resource's UUID. Backups of LINSTOR and
// of older versions have only their cluster instead, which is no reason to delete anything.
func (m *Manifest) Identity() string {
	return cmp.Or(m.Extended().ResourceUUID, "cluster "+m.Cluster)
}

// Lineage returns the Identity, followed by those of the resources from which the resource was restored.
func (m *Manifest) Lineage() (out []string) {
	all := append([]string{m.Identity()}, m.Extended().RestoredFrom...)
	for _, id := range all[:min(len(all), maxLineage)] {
		out = append(out, fmt.Sprintf("%.64s", id))
	}
	return out
}

// Unrelated returns the newest backup of each of the different resources among backups, which are sorted oldest
// first. A resource is omitted if another resource has continued it since its last backup.
func Unrelated(backups []*Backup) (out []*Backup) {
	first, last := map[string]int{}, map[string]int{}
	for i, b := range backups {
		id := b.Manifest.Identity()
		if _, seen := first[id]; !seen {
			first[id] = i
		}
		last[id] = i
	}
	for _, i := range slices.Sorted(maps.Values(last)) {
		isContinued := slices.ContainsFunc(backups[i+1:], func(o *Backup) bool {
			return first[o.Manifest.Identity()] > i && o.Manifest.continues(&backups[i].Manifest)
		})
		if !isContinued {
			out = append(out, backups[i])
		}
	}
	return out
}

// continues reports whether the resource was restored from that of old by the same owner, or is the same resource
// after an upgrade or an adoption.
func (m *Manifest) continues(old *Manifest) bool {
	own, other := m.Extended(), old.Extended()
	if slices.Contains(own.RestoredFrom, old.Identity()) {
		return other.Placement.Group == "" || strings.EqualFold(own.Placement.Group, other.Placement.Group)
	}
	if other.ResourceUUID != "" {
		return false
	}
	for number, v := range old.Definition.Volumes {
		source, generation := other.Sources[number], v.Props[definition.KeyCurrentGI]
		isSameDisk := source != "" && source == own.Sources[number]
		isSameData := generation != "" && generation == m.Definition.Volumes[number].Props[definition.KeyCurrentGI]
		if isSameDisk || isSameData {
			return true
		}
	}
	return false
}

// UnreadableDependent returns the ID of an unreadable backup that may be an incremental of b, or "". That is the
// case if no readable backup of b's resource lies between them.
func (c *Catalog) UnreadableDependent(b *Backup) string {
	return c.possibleDependent(b, slices.Sorted(maps.Keys(c.Unreadable)))
}

// maxUploadTime is the age at which a claim is taken for the remains of a lost cluster.
const maxUploadTime = 7 * 24 * time.Hour

// UploadingDependent returns the ID of a backup that any cluster is uploading, and that may be an incremental of b,
// or "".
func (c *Catalog) UploadingDependent(b *Backup) string {
	var ids []string
	for _, key := range c.OtherKeys {
		id, _, isClaim := strings.Cut(key, ClaimInfix)
		if !isClaim || id == b.ID() {
			continue
		}
		if n, _ := ParseManifestKey(id + manifestSuffix); n.Time > SnapshotName(c.ListedAt.Add(-maxUploadTime)) {
			ids = append(ids, id)
		}
	}
	return c.possibleDependent(b, ids)
}

func (c *Catalog) possibleDependent(b *Backup, ids []string) string {
	for _, id := range ids {
		n, _ := ParseManifestKey(id + manifestSuffix)
		if !strings.EqualFold(n.Resource, b.Resource) || n.Time < b.Time {
			continue
		}
		isBetween := func(o *Backup) bool {
			isNewer := o.Manifest.DataTime() > b.Manifest.DataTime()
			return o.Manifest.Identity() == b.Manifest.Identity() && isNewer && o.Time < n.Time
		}
		if !slices.ContainsFunc(c.ForResource(b.Resource, ""), isBetween) {
			return id
		}
	}
	return ""
}
