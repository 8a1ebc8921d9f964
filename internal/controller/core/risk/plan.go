package risk

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// FatalZone describes a required zone whose failure would stop a resource with disks on the given nodes, even if all
// of them are in sync and the best node breaks a tie. It returns "" if there is none.
func FatalZone(w *model.World, d *model.Definition, disks []string) string {
	keys := zone.RequiredKeys(w, d)
	fatalWith := func(witness ...string) string {
		for _, key := range keys {
			if t := ofZones(w, idealLayout(disks, witness), key); t.Limit != "" {
				return t.Limit
			}
		}
		return ""
	}
	fatal := fatalWith()
	if fatal == "" || len(disks)%2 != 0 {
		return fatal
	}
	for n := range w.Nodes.All {
		isCandidate := !slices.Contains(disks, n.Name) && !replica.IsNodeVacating(w, n.Name)
		if isCandidate && fatalWith(n.Name) == "" {
			return ""
		}
	}
	return fatal
}

// NewFatalZone returns the FatalZone after a change of disks, unless there has been one before.
func NewFatalZone(w *model.World, d *model.Definition, before, after []string) string {
	if fatal := FatalZone(w, d, after); fatal != "" && FatalZone(w, d, before) == "" {
		return fatal
	}
	return ""
}

// idealLayout returns a layout in which all nodes are connected, and all disks are up to date.
func idealLayout(disks, witnesses []string) Layout {
	l := Layout{isReplicated: true, quorum: drbd.QuorumMajority}
	for i, node := range slices.Concat(disks, witnesses) {
		l.members = append(l.members, member{node: node, links: ^set(0)})
		l.running.add(i)
		l.disks.addIf(i < len(disks), i)
	}
	l.attached, l.upToDate, l.diskVotes = l.disks, l.disks, l.disks
	l.quorate, l.disklessVotes = l.running, l.running&^l.disks
	return l
}
