package risk

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Tolerance is the largest failure that a resource is certain to survive.
type Tolerance struct {
	Level v1.Tolerance
	// Limit is a failure of the next level that it does not survive, such as "node 'n1'", and Impact is its impact.
	// Limit is empty if there is no next level.
	Limit  string
	Impact Impact
	// IsStopped is set if the resource is not known to be usable even without another failure.
	IsStopped bool
	// MaySplit is set if both sides of a network partition could be written.
	MaySplit bool
}

// Assessor determines the tolerance of the resources of one World.
type Assessor struct {
	w *model.World
	// defaultKeys define the zones for the groups that require none.
	defaultKeys []string
	keysByGroup map[string][]string
}

// NewAssessor returns an Assessor, which is not safe for concurrent use.
func NewAssessor(w *model.World) *Assessor {
	return &Assessor{w: w, defaultKeys: zone.DefaultKeys(w), keysByGroup: map[string][]string{}}
}

// RequiresZones reports whether the group of a resource spreads its disks across zones.
func (a *Assessor) RequiresZones(d *model.Definition) bool { return len(a.requiredKeys(d)) > 0 }

func (a *Assessor) requiredKeys(d *model.Definition) []string {
	keys, isKnown := a.keysByGroup[d.Group]
	if !isKnown {
		keys = zone.RequiredKeys(a.w, d)
		a.keysByGroup[d.Group] = keys
	}
	return keys
}

// Of returns the tolerance of a resource. ok is false if it has no active disk, unless an eviction is the reason, or
// its data is a snapshot on one node.
func (a *Assessor) Of(d *model.Definition) (_ Tolerance, ok bool) {
	if s, node := soleSnapshot(a.w, d); s != nil {
		return ofSoleSnapshot(s, node), true
	}
	l := Of(a.w, d)
	if l.disks == 0 && replica.EvictedLastDisk(a.w, d.Name) != nil {
		return Tolerance{Level: v1.ToleratesNothing, IsStopped: true}, true
	}
	t := a.ofLayout(d, l)
	needsMajority := 2*drbd.RequiredVotes(l.quorum, l.disks.len()) > l.disks.len()
	t.MaySplit = l.isReplicated && l.disks.len() > 1 && (!needsMajority || len(replica.NodesMissingQuorum(a.w, d)) > 0)
	return t, l.disks != 0
}

func (a *Assessor) ofLayout(d *model.Definition, l Layout) Tolerance {
	for i, m := range l.members {
		if impact := l.without(1 << i); impact.Stops() {
			return Tolerance{Level: v1.ToleratesNothing, Limit: describe.NodeName(m.node), Impact: impact,
				IsStopped: l.without(0).Stops()}
		}
	}
	keys := a.requiredKeys(d)
	if len(keys) == 0 {
		keys = a.defaultKeys
	}
	if len(keys) == 0 {
		return Tolerance{Level: v1.ToleratesNode}
	}
	for _, key := range keys {
		if t := ofZones(a.w, l, key); t.Level != v1.ToleratesZone {
			return t
		}
	}
	return Tolerance{Level: v1.ToleratesZone}
}

// ofZones fails each zone that has a replica, together with the nodes whose zone is unknown.
func ofZones(w *model.World, l Layout, key string) Tolerance {
	var buf [8]string
	zones := buf[:0]
	for _, m := range l.members {
		zones = append(zones, zone.Of(w, m.node, key))
	}
	for _, name := range zones {
		var failed set
		for i, other := range zones {
			failed.addIf(other == name || other == "", i)
		}
		if impact := l.without(failed); impact.Stops() {
			return Tolerance{Level: v1.ToleratesNode, Limit: zone.Describe(key, name), Impact: impact}
		}
	}
	return Tolerance{Level: v1.ToleratesZone}
}
