package backupmanifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Catalogue is all that is in a bucket.
type Catalogue struct {
	// Backups are ordered by the time of their data, the newest last.
	Backups []Backup
	// Others are the names of objects that belong to no backup.
	Others []string
	// Progress is how far transfers are that have begun, by their id.
	Progress map[string]v1.BackupProgress
	// Listed is when the listing of the bucket began: later backups may be missing.
	Listed time.Time
}

// Backup is one backup with what there is of it.
type Backup struct {
	Name
	Meta Meta
	// Bytes has the sizes of its objects; those that are missing are not in it.
	Bytes map[string]int64
}

// New makes a catalogue of the sizes of all objects by name, and the descriptions that could
// be read, by the name of their object.
func New(objects map[string]int64, metas map[string]Meta) Catalogue {
	var out Catalogue
	used := map[string]bool{}
	for key, m := range metas {
		n, ok := ParseMeta(key)
		if !ok {
			continue
		}
		b := Backup{Name: n, Meta: m, Bytes: map[string]int64{}}
		used[key] = true
		for _, o := range b.Objects() {
			if size, there := objects[o]; there {
				b.Bytes[o], used[o] = size, true
			}
		}
		out.Backups = append(out.Backups, b)
	}
	slices.SortFunc(out.Backups, func(a, b Backup) int {
		return cmp.Or(cmp.Compare(a.Meta.DataTime(), b.Meta.DataTime()), cmp.Compare(a.Meta.Begun, b.Meta.Begun),
			cmp.Compare(a.ID(), b.ID()))
	})
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		if !used[key] {
			out.Others = append(out.Others, key)
		}
	}
	return out
}

// Objects are the names of the objects with data, in the order of volumes.
func (b *Backup) Objects() []string {
	var out []string
	for _, nr := range b.Numbers() {
		for _, d := range b.Meta.Volumes[strconv.Itoa(nr)] {
			out = append(out, d.Name)
		}
	}
	return out
}

// Numbers are those of the volumes, in order.
func (b *Backup) Numbers() []int {
	var out []int
	for nr := range b.Meta.Definition.Volumes {
		if n, err := strconv.Atoi(nr); err == nil {
			out = append(out, n)
		}
	}
	slices.Sort(out)
	return out
}

// OwnObjects are those of Objects that bear the backup's name. A description may name any
// object, also the data of a different backup.
func (b *Backup) OwnObjects() []string {
	return slices.DeleteFunc(b.Objects(), func(key string) bool {
		rest, ours := strings.CutPrefix(strings.ToLower(key), strings.ToLower(b.Resource))
		return !ours || !volumeInfix.MatchString(strings.TrimSuffix(rest, strings.ToLower(b.tail())))
	})
}

// Data is the object with the content of a volume, without the metadata of its layers.
func (b *Backup) Data(number int) (key string, ok bool) {
	for _, d := range b.Meta.Volumes[strconv.Itoa(number)] {
		if _, layer, _, ok := ParseVolume(d.Name); ok && layer == "" {
			return d.Name, true
		}
	}
	return "", false
}

// Parts are the pieces that an object was written in; none are known of LINSTOR's backups.
func (b *Backup) Parts(key string) []Part {
	if b.Meta.Holdfast == nil {
		return nil
	}
	return b.Meta.Holdfast.Parts[key]
}

// incomplete says what a backup lacks of its own data; empty for nothing.
func (b *Backup) incomplete() string {
	for _, nr := range b.Numbers() {
		if _, ok := b.Data(nr); !ok {
			return fmt.Sprintf("the description of backup '%s' names no object for volume %d", b.ID(), nr)
		}
	}
	for _, key := range b.Objects() {
		size, there := b.Bytes[key]
		if !there {
			return "object '" + key + "' is not there"
		}
		written := int64(0)
		for _, p := range b.Parts(key) {
			written += p.Bytes
		}
		if len(b.Parts(key)) > 0 && written != size {
			return fmt.Sprintf("object '%s' has %d bytes, and %d were written", key, size, written)
		}
	}
	return ""
}

// Find finds a backup by its id, with or without the suffix of its description.
func (c *Catalogue) Find(id string) (*Backup, bool) {
	id = IDOf(id)
	i := slices.IndexFunc(c.Backups, func(b Backup) bool { return b.ID() == id })
	if i < 0 {
		return nil, false
	}
	return &c.Backups[i], true
}

// Of are the backups of a resource, the newest last; with a snapshot's name only that.
func (c *Catalogue) Of(resource, snapshot string) []*Backup {
	var out []*Backup
	for i := range c.Backups {
		b := &c.Backups[i]
		if strings.EqualFold(b.Resource, resource) && (snapshot == "" || strings.EqualFold(b.SnapshotName(), snapshot)) {
			out = append(out, b)
		}
	}
	return out
}

// Chain are the backups that are needed to restore one, the full one first. missing is the id
// of one that is not there; empty where all are.
func (c *Catalogue) Chain(b *Backup) (chain []*Backup, missing string) {
	for {
		if slices.Contains(chain, b) {
			return nil, b.ID() // it would go round for ever
		}
		chain = append(chain, b)
		if b.Meta.BasedOn == "" {
			slices.Reverse(chain)
			return chain, ""
		}
		next, ok := c.Find(b.Meta.BasedOn)
		if !ok {
			return nil, IDOf(b.Meta.BasedOn)
		}
		b = next
	}
}

// Restorable says why a backup cannot be restored; empty where it can.
func (c *Catalogue) Restorable(b *Backup) string {
	chain, missing := c.Chain(b)
	if missing != "" {
		return "backup '" + missing + "', on which it rests, is not there"
	}
	for _, one := range chain {
		if why := one.incomplete(); why != "" {
			return why
		}
	}
	return ""
}

// Defect says what a backup itself lacks, its direct base included; empty for nothing.
func (c *Catalogue) Defect(b *Backup) string {
	if _, ok := c.Find(b.Meta.BasedOn); b.Meta.BasedOn != "" && !ok {
		return c.Restorable(b)
	}
	return b.incomplete()
}

// Resting are the backups that rest on one directly.
func (c *Catalogue) Resting(b *Backup) []*Backup {
	var out []*Backup
	for i := range c.Backups {
		if o := &c.Backups[i]; o.Meta.BasedOn != "" && IDOf(o.Meta.BasedOn) == b.ID() {
			out = append(out, o)
		}
	}
	return out
}

// Needing is a backup that rests on b, directly or not, and is not among those that go; nil for
// none. The order of time says nothing of that: clocks are set back.
func (c *Catalogue) Needing(b *Backup, going []*Backup) *Backup {
	for above := c.Resting(b); len(above) > 0; above = above[1:] {
		switch o := above[0]; {
		case o == b: // the chain goes round
		case !slices.Contains(going, o):
			return o
		default:
			above = append(above, c.Resting(o)...)
		}
	}
	return nil
}
