package sim_test

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// pendingPurges lists the disks of the trash that their nodes have yet to destroy.
func pendingPurges(w *model.World) (out []string) {
	for e := range w.Trash.All {
		for _, k := range e.Purging {
			out = append(out, fmt.Sprintf("%s on %s is still being purged: %v", k.Definition, k.Node, k.Problems))
		}
	}
	return out
}

// checkTrash checks that a pool has everything that the trash offers to restore, and removes that from devices.
func (s *simulation) checkTrash(m *machine, p provider.Pool, devices map[string]provider.ObservedDevice) {
	for _, k := range s.c.World().TrashIn(model.Location{Node: m.Name, Pool: p.Name}) {
		for _, v := range k.Volumes {
			name := agent.StorageName(link.TrashName(k.UUID), "", v.Number)
			switch {
			case v.Pool != p.Name:
			case devices[name].UUID == v.UUID:
				s.counts.inc("volumes in the trash", 1)
				delete(devices, name)
			case k.Stored && !slices.Contains(k.Absent, v.Number):
				s.fail("volume %d of %s on %s is missing from the trash", v.Number, k.Definition, m.Name)
			}
		}
	}
}

// noteLostTrash records the volumes in the trash that were forgotten together with their pool or node.
func (w *watcher) noteLostTrash(old, now *model.World) {
	for e := range old.Trash.All {
		for k := range e.AllDisks {
			for _, v := range k.Volumes {
				before, existed := old.Pools.Get(k.Node, v.Pool)
				after, exists := now.Pools.Get(k.Node, v.Pool)
				if isRemoved := !exists || (existed && after.UUID != before.UUID); isRemoved {
					w.lost[v.UUID] = true
				}
			}
		}
	}
}
