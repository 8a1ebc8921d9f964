package page

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/controller/status/explain"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Volume is the page of one resource definition.
type Volume struct {
	Name, Group, Claim string
	Label              Label
	SizeKiB            int64
	Volumes            []model.VolumeDefinition
	Replicas           []Replica
	Syncs              []Sync
	// Reasons explain the configuration of the volume: quorum, tiebreaker and balancing.
	Reasons   []v1.Explanation
	Snapshots []Snapshot
	Settings  []Setting
	Recent    []Change
	// Diagnosis is the doctor's diagnosis. It is nil if the nodes report no problem.
	Diagnosis *Diagnosis
	// OfflineNodes are the offline nodes of a disconnected volume. Its replicas cannot be compared without
	// them.
	OfflineNodes []string
	// NeedsDiagnosis means that the caller should request a diagnosis from the doctor.
	NeedsDiagnosis bool
	Drawing        *Drawing
	Deleting       bool
	// Replicable means that a disk can be added: it would either replicate the existing data or be the first
	// disk.
	Replicable bool
	// Misplaced describes the replicas that violate the policy of the group.
	Misplaced []string
	// Links are the connections with DRBD's own state names.
	Links      []DRBDLink
	Scrub      *Scrub
	Backups    []BackupRow
	HasRemotes bool
}

// Replica is a volume on one node.
type Replica struct {
	Node, Pool, Device string
	Label              Label
	InUse, HasDisk     bool
	// TLS says how many connections are encrypted. It is empty if none is.
	TLS string
	// Modifiable means that the replica is not being deleted.
	Modifiable bool
	// AllocatedKiB is valid only if Measured is set.
	Measured     bool
	AllocatedKiB int64
	// Missing describes how the replica differs from its desired state. Reason and Correction explain that.
	Missing, Reason, Correction string
}

// Snapshot is a snapshot and the nodes that have it.
type Snapshot struct {
	Name        string
	Nodes       []string
	Created     time.Time
	Consistency v1.Consistency
}

// Setting is a property and the object on which it is set.
type Setting struct {
	Key, Value, From string
	// ReadOnlyReason settings are managed by the cluster.
	ReadOnly bool
}

func newSetting(class prop.Class, key, value, from string) Setting {
	p, known := prop.Find(class, key)
	const year2000MS = 946_684_800_000
	if ms, _ := strconv.ParseInt(value, 10, 64); ms >= year2000MS && strings.HasPrefix(key, "Schedule/") {
		value = time.UnixMilli(ms).UTC().Format(time.DateTime + " UTC")
	}
	return Setting{Key: key, Value: value, From: from, ReadOnly: known && p.ReadOnlyReason != ""}
}

// BuildVolume builds the page of a volume. It returns false if the volume does not exist.
func BuildVolume(f Facts, name string, journal []v1.JournalEntry) (Volume, bool) {
	w := f.World
	d, ok := w.Definitions.Get(name)
	if !ok {
		return Volume{}, false
	}
	h := health.Of(w, d)
	out := Volume{
		Name:       d.Name,
		Group:      d.Group,
		Claim:      iostats.Claim(d),
		Label:      volumeLabel(d, h),
		SizeKiB:    sizeOf(d),
		Volumes:    d.Volumes,
		Deleting:   d.Deleting != nil,
		Settings:   volumeSettings(w, d),
		Drawing:    draw(w, d, h),
		Misplaced:  policyViolations(f)(d),
		Links:      drbdLinks(w, d.Name),
		Scrub:      scrubOf(w, d),
		Backups:    latestBackups(w, d.Name),
		HasRemotes: w.Remotes.Len() > 0,
	}
	for r := range w.Resources.Under(d.Name) {
		out.Replicas = append(out.Replicas, replicaOf(w, d, r, h))
	}
	out.Replicable = len(out.Replicas) == 0 || replica.CanReplicate(w, d)
	if h.MayBeSplit {
		out.OfflineNodes = replica.OfflineDiskfulNodes(w, d.Name)
	}
	if g, ok := w.Groups.Get(d.Group); ok {
		out.Reasons = append(out.Reasons, v1.Explanation{
			Object:   "Placement",
			Observed: describePolicy(g),
			Reason:   "This is the policy of group '" + g.Name + "'.",
		})
	}
	for _, e := range explain.Resource(w, d) {
		if !strings.HasPrefix(e.Object, "resource '") {
			e.Object, _, _ = strings.Cut(e.Object, " of resource")
			e.Object = describe.Capitalize(e.Object)
			out.Reasons = append(out.Reasons, e)
		}
	}
	for _, s := range f.Syncs {
		if model.Key(s.Resource) == model.Key(d.Name) {
			out.Syncs = append(out.Syncs, s)
		}
	}
	for s := range w.UserSnapshots(d.Name) {
		out.Snapshots = append(out.Snapshots, snapshotOf(s))
	}
	out.Recent = recentChanges(w, entriesFor(journal, model.Key(d.Name)), maxRecentChanges)
	out.NeedsDiagnosis = d.Deleting == nil && replica.IsReplicated(d) && !doctor.LooksHealthy(w, d.Name)
	return out, true
}

func replicaOf(w *model.World, d *model.Definition, r *model.Resource, h health.Health) Replica {
	out, e := replicaState(w, r, h), explain.Replica(w, d, r)
	out.TLS = describeTLS(w, r)
	out.Modifiable = r.Deleting == nil && d.Deleting == nil
	out.Missing, out.Reason, out.Correction = e.Missing,
		e.Reason, e.Correction
	if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok && st.MountProblem != "" {
		out.Missing = strings.TrimSpace(out.Missing + " The mount needs attention: " + st.MountProblem)
		out.Correction = cmp.Or(out.Correction, health.MountCorrection(d.Name))
	}
	return out
}

// replicaState returns a replica without its explanation, which is too expensive to compute for a list.
func replicaState(w *model.World, r *model.Resource, h health.Health) Replica {
	out := Replica{Node: r.Node, InUse: replica.IsInUse(w, r)}
	if c, ok := h.Replicas.Lookup(r.Node); ok {
		out.Label, out.HasDisk = replicaLabel(w, r.Definition, h, c), true
	} else {
		out.Label = disklessLabel(r)
	}
	if len(r.Volumes) > 0 && out.HasDisk {
		out.Pool = r.Volumes[0].Pool
		if p, ok := w.Pools.Get(r.Node, out.Pool); ok {
			out.Pool = p.Name
		}
	}
	if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok && len(st.Volumes) > 0 && w.Online(r.Node) {
		out.Measured, out.Device = out.HasDisk, st.Volumes[0].DevicePath
		for _, v := range st.Volumes {
			out.AllocatedKiB += v.AllocatedKiB
		}
	}
	return out
}

func snapshotOf(s *model.SnapshotDefinition) Snapshot {
	out := Snapshot{Name: s.Name, Consistency: s.Consistency}
	for _, n := range s.Nodes {
		label := n.Node
		if n.Suspicion != "" {
			label += " (suspect)"
		}
		out.Nodes = append(out.Nodes, label)
		if n.Created != nil && out.Created.IsZero() {
			out.Created = *n.Created
		}
	}
	return out
}

// volumeSettings returns the properties that apply to a volume, most specific first. Internal properties and
// secrets are omitted.
func volumeSettings(w *model.World, d *model.Definition) []Setting {
	var out []Setting
	seen := map[string]bool{}
	levels := []struct {
		from  string
		props map[string]string
	}{{"this volume", d.Props}}
	if g, ok := w.Groups.Get(d.Group); ok {
		levels = append(levels, struct {
			from  string
			props map[string]string
		}{"group " + g.Name, g.Props})
	}
	for _, l := range levels {
		for _, k := range slices.Sorted(maps.Keys(l.props)) {
			if !seen[k] && !strings.HasPrefix(k, "Internal/") && !prop.IsSecret(k) {
				seen[k] = true
				out = append(out, newSetting(prop.ResourceDefinition, k, l.props[k], l.from))
			}
		}
	}
	return out
}

// entriesFor returns the journal entries that refer to the object with the given journal key.
func entriesFor(journal []v1.JournalEntry, key string) []v1.JournalEntry {
	var out []v1.JournalEntry
	for _, e := range journal {
		if slices.ContainsFunc(e.Changes, func(c string) bool {
			_, rest, _ := strings.Cut(c, " ")
			_, name, _ := strings.Cut(rest, " ")
			return name == key || strings.HasPrefix(name, key+"/") || strings.HasSuffix(name, "/"+key)
		}) {
			out = append(out, e)
		}
	}
	return out
}
