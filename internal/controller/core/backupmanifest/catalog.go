package backupmanifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Catalog is the content of a bucket.
type Catalog struct {
	// Backups is sorted by the time of the data, oldest first.
	Backups []Backup
	// OtherKeys lists the keys of the objects that belong to no backup.
	OtherKeys []string
	// Unreadable holds, by backup ID, why a manifest cannot be read, decrypted or trusted.
	Unreadable map[string]string
	// Encrypted lists the Unreadable backups whose key is missing, and Unfetched those whose manifest the bucket did
	// not return. Both are sorted.
	Encrypted, Unfetched []string
	// Progress holds the progress of running transfers by backup ID.
	Progress map[string]v1.BackupProgress
	// ListedAt is when the listing of the bucket started, in the controller's time zone. Later backups may be
	// missing.
	ListedAt time.Time
}

// Backup is a backup and the objects that exist for it.
type Backup struct {
	Name
	Manifest Manifest
	// ObjectBytes holds the sizes of the backup's objects by key, summed over their segments. Objects with a
	// missing segment have no entry.
	ObjectBytes map[string]int64
	// Released is set if the bucket has the object ReleaseKey.
	Released bool
}

// New builds a catalog from the sizes of all objects and the manifests that could be read, both indexed by
// object key.
func New(objects map[string]int64, manifests map[string]Manifest) Catalog {
	var out Catalog
	used := map[string]bool{}
	for key, m := range manifests {
		n, ok := ParseManifestKey(key)
		if !ok {
			continue
		}
		b := Backup{Name: n, Manifest: m, ObjectBytes: map[string]int64{}}
		_, b.Released = objects[n.ReleaseKey()]
		used[key], used[n.ReleaseKey()] = true, true
		for _, o := range b.Objects() {
			total, isComplete := int64(0), true
			for _, segment := range b.segments(o) {
				size, exists := objects[segment]
				total, isComplete, used[segment] = total+size, isComplete && exists, true
			}
			if isComplete {
				b.ObjectBytes[o] = total
			}
		}
		out.Backups = append(out.Backups, b)
	}
	slices.SortFunc(out.Backups, func(a, b Backup) int {
		return cmp.Or(cmp.Compare(a.Manifest.DataTime(), b.Manifest.DataTime()),
			cmp.Compare(a.Manifest.Started, b.Manifest.Started),
			cmp.Compare(a.ID(), b.ID()))
	})
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		if !used[key] {
			out.OtherKeys = append(out.OtherKeys, key)
		}
	}
	return out
}

// Objects returns the keys of the data objects, sorted by volume.
func (b *Backup) Objects() []string {
	var out []string
	for _, nr := range b.VolumeNumbers() {
		for _, d := range b.Manifest.Volumes[strconv.Itoa(nr)] {
			out = append(out, d.Name)
		}
	}
	return out
}

// VolumeNumbers returns the volume numbers in ascending order.
func (b *Backup) VolumeNumbers() []int {
	var out []int
	for nr := range b.Manifest.Definition.Volumes {
		if n, err := strconv.Atoi(nr); err == nil {
			out = append(out, n)
		}
	}
	slices.Sort(out)
	return out
}

// OwnObjects returns the segments of the Objects whose keys contain the backup's name. A manifest can refer to any
// object, including the data of a different backup.
func (b *Backup) OwnObjects() (keys []string) {
	for _, key := range b.Objects() {
		rest, matches := strings.CutPrefix(strings.ToLower(key), strings.ToLower(b.Resource))
		if matches && volumeInfix.MatchString(strings.TrimSuffix(rest, strings.ToLower(b.tail()))) {
			keys = append(keys, b.segments(key)...)
		}
	}
	return keys
}

func (b *Backup) segments(key string) []string {
	keys, last := []string{key}, 0
	for _, p := range b.Parts(key) {
		if p.Segment > last {
			keys, last = append(keys, link.SegmentKey(key, p.Segment)), p.Segment
		}
	}
	return keys
}

// DataKey returns the key of the object that holds the content of a volume, as opposed to the metadata of its
// layers.
func (b *Backup) DataKey(number int) (key string, ok bool) {
	for _, d := range b.Manifest.Volumes[strconv.Itoa(number)] {
		if _, layer, _, ok := ParseVolumeKey(d.Name); ok && layer == "" {
			return d.Name, true
		}
	}
	return "", false
}

// Parts returns the parts in which an object was uploaded. They are unknown for backups created by LINSTOR.
func (b *Backup) Parts(key string) []Part {
	if b.Manifest.Holdfast == nil {
		return nil
	}
	return b.Manifest.Holdfast.Parts[key]
}

// missingData describes what is missing from the backup's own data. It returns "" if the data is complete.
func (b *Backup) missingData() string {
	for _, nr := range b.VolumeNumbers() {
		if _, ok := b.DataKey(nr); !ok {
			return fmt.Sprintf("the manifest of backup '%s' lists no object for volume %d", b.ID(), nr)
		}
	}
	for _, key := range b.Objects() {
		size, exists := b.ObjectBytes[key]
		if !exists {
			return "object '" + key + "' is missing"
		}
		written := int64(0)
		for _, p := range b.Parts(key) {
			written += p.Bytes
		}
		if len(b.Parts(key)) > 0 && written != size {
			return fmt.Sprintf("object '%s' has %d bytes, but %d were written", key, size, written)
		}
	}
	return ""
}

// Find returns the backup with the given ID, which may include the manifest suffix.
func (c *Catalog) Find(id string) (*Backup, bool) {
	id = IDOf(id)
	i := slices.IndexFunc(c.Backups, func(b Backup) bool { return b.ID() == id })
	if i < 0 {
		return nil, false
	}
	return &c.Backups[i], true
}

// ForResource returns the backups of a resource, oldest first. If snapshot is not empty, it returns only the
// backups of that snapshot.
func (c *Catalog) ForResource(resource, snapshot string) []*Backup {
	var out []*Backup
	for i := range c.Backups {
		b := &c.Backups[i]
		if strings.EqualFold(b.Resource, resource) &&
			(snapshot == "" || strings.EqualFold(b.SnapshotName(), snapshot)) {
			out = append(out, b)
		}
	}
	return out
}

// Chain returns the backups that are needed to restore b, starting with the full backup. If one of them does
// not exist, missing is its ID.
func (c *Catalog) Chain(b *Backup) (chain []*Backup, missing string) {
	for {
		if slices.Contains(chain, b) {
			return nil, b.ID() // the chain is a cycle
		}
		chain = append(chain, b)
		if b.Manifest.BasedOn == "" {
			slices.Reverse(chain)
			return chain, ""
		}
		next, ok := c.Find(b.Manifest.BasedOn)
		if !ok {
			return nil, IDOf(b.Manifest.BasedOn)
		}
		b = next
	}
}

// RestoreProblem returns the reason why a backup cannot be restored, or "" if it can.
func (c *Catalog) RestoreProblem(b *Backup) string {
	chain, missing := c.Chain(b)
	if missing != "" {
		return "its base backup '" + missing + "' is missing"
	}
	for _, member := range chain {
		if problem := member.missingData(); problem != "" {
			return problem
		}
	}
	return ""
}

// Defect describes what is missing from the backup itself, including its direct base. It returns "" if
// nothing is missing.
func (c *Catalog) Defect(b *Backup) string {
	if _, ok := c.Find(b.Manifest.BasedOn); b.Manifest.BasedOn != "" && !ok {
		return c.RestoreProblem(b)
	}
	return b.missingData()
}

// Incrementals returns the backups whose direct base is b.
func (c *Catalog) Incrementals(b *Backup) []*Backup {
	var out []*Backup
	for i := range c.Backups {
		if o := &c.Backups[i]; o.Manifest.BasedOn != "" && IDOf(o.Manifest.BasedOn) == b.ID() {
			out = append(out, o)
		}
	}
	return out
}

// SurvivingDependent returns a backup that depends on b, directly or indirectly, and is not among the backups
// being deleted. It returns nil if there is none. It follows the base references rather than the timestamps,
// because clocks can be set back.
func (c *Catalog) SurvivingDependent(b *Backup, deleting []*Backup) *Backup {
	for queue := c.Incrementals(b); len(queue) > 0; queue = queue[1:] {
		switch o := queue[0]; {
		case o == b: // the chain is a cycle
		case !slices.Contains(deleting, o):
			return o
		default:
			queue = append(queue, c.Incrementals(o)...)
		}
	}
	return nil
}
