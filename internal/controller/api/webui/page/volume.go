package page

import (
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/controller/status/explain"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/repair"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Volume is the page of one resource definition.
type Volume struct {
	Name, Group string
	Label       Label
	SizeKiB     int64
	Volumes     []model.VolumeDefinition
	Replicas    []Replica
	Syncs       []Sync
	// Reasons say why the volume is as it is: quorum, tiebreaker, balancing.
	Reasons   []v1.Explanation
	Snapshots []Snapshot
	Settings  []Setting
	Recent    []Change
	// Diagnosis is what the doctor says; nil where the nodes report that all is well.
	Diagnosis *v1.Diagnosis
	// Unheard are the nodes of a split volume without which its copies cannot be compared.
	Unheard []string
	// Ails tells that the doctor has to be asked.
	Ails     bool
	Drawing  *Drawing
	Deleting bool
	// Replicable reports that a new disk would be a replica, or the first disk.
	Replicable bool
	// Astray says which copies the group would place elsewhere.
	Astray []string
	// Links are the connections in DRBD's own words.
	Links []DRBDLink
}

// Replica is a volume on one node.
type Replica struct {
	Node, Pool, Device string
	Label              Label
	InUse, HasDisk     bool
	// Stays tells that it is not being removed.
	Stays bool
	// AllocatedKiB counts where the node has Measured it.
	Measured     bool
	AllocatedKiB int64
	// Missing is what is not as it shall be, Why and Correction come with it.
	Missing, Why, Correction string
}

// Snapshot is a snapshot with the nodes that hold it.
type Snapshot struct {
	Name  string
	Nodes []string
	Made  time.Time
}

// Setting is a property with the object that it is set on.
type Setting struct {
	Key, Value, From string
	// Fixed settings are given by the cluster itself.
	Fixed bool
}

func setting(class prop.Class, key, value, from string) Setting {
	p, known := prop.Find(class, key)
	return Setting{Key: key, Value: value, From: from, Fixed: known && p.ReadOnly != ""}
}

// ShowVolume makes the page of a volume; false where there is none of that name.
func ShowVolume(f Facts, name string, journal []v1.JournalEntry) (Volume, bool) {
	w := f.World
	d, ok := w.Definitions.Get(name)
	if !ok {
		return Volume{}, false
	}
	h := alerts.HealthOf(w, d)
	out := Volume{Name: d.Name, Group: d.Group, Label: volumeLabel(d, h), SizeKiB: sizeOf(d), Volumes: d.Volumes, Deleting: d.Deleting != nil,
		Settings: settings(w, d), Drawing: draw(w, d, h), Astray: astrayByGroup(w)(d), Links: drbdLinks(w, d.Name)}
	for r := range w.Resources.Under(d.Name) {
		out.Replicas = append(out.Replicas, replicaOf(w, d, r, h))
	}
	out.Replicable = len(out.Replicas) == 0 || replica.CanReplicate(w, d)
	if h.StandAlone {
		out.Unheard = replica.OfflineDiskfulNodes(w, d.Name)
	}
	if g, ok := w.Groups.Get(d.Group); ok {
		out.Reasons = append(out.Reasons, v1.Explanation{Object: "Place", Observed: policy(g), Reason: "Group '" + g.Name + "' asks for it."})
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
	for s := range w.Snapshots.Under(d.Name) {
		out.Snapshots = append(out.Snapshots, snapshotOf(s))
	}
	out.Recent = recent(w, about(journal, model.Key(d.Name)), overviewRecent)
	out.Ails = d.Deleting == nil && replica.IsReplicated(d) && !repair.LooksHealthy(w, d.Name)
	return out, true
}

func replicaOf(w *model.World, d *model.Definition, r *model.Resource, h alerts.Health) Replica {
	out, e := replicaState(w, r, h), explain.Replica(w, d, r)
	out.Stays, out.Missing, out.Why, out.Correction = r.Deleting == nil && d.Deleting == nil, e.Missing, e.Reason, e.Correction
	return out
}

// replicaState is a replica without its explanation, which takes too long for a list.
func replicaState(w *model.World, r *model.Resource, h alerts.Health) Replica {
	out := Replica{Node: r.Node, InUse: replica.IsInUse(w, r)}
	if c, ok := h.Replicas[r.Node]; ok {
		out.Label, out.HasDisk = copyLabel(c), true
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
	out := Snapshot{Name: s.Name}
	for _, n := range s.Nodes {
		out.Nodes = append(out.Nodes, n.Node)
		if n.Created != nil && out.Made.IsZero() {
			out.Made = *n.Created
		}
	}
	return out
}

// settings lists the properties that count for a volume, the closest first; keys that
// Holdfast keeps for itself are left out, and so are secrets.
func settings(w *model.World, d *model.Definition) []Setting {
	var out []Setting
	have := map[string]bool{}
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
			if !have[k] && !strings.HasPrefix(k, "Internal/") && !prop.IsSecret(k) {
				have[k] = true
				out = append(out, setting(prop.ResourceDefinition, k, l.props[k], l.from))
			}
		}
	}
	return out
}

// about narrows the journal to the entries that name an object; key is that of the
// object, as the journal has it.
func about(journal []v1.JournalEntry, key string) []v1.JournalEntry {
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
