package sim_test

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkUniqueNumbers checks that DRBD minor numbers, node IDs and ports are unique.
func (s *simulation) checkUniqueNumbers(w *model.World) {
	minors, ports := map[int]string{}, map[string]string{}
	for d := range w.Definitions.All {
		for _, vd := range d.Volumes {
			volume := fmt.Sprintf("volume %d of %s", vd.Number, d.Name)
			if other, taken := minors[vd.Minor]; taken && vd.Minor >= 0 {
				s.fail("revision %d: %s and %s share the minor number %d", w.Rev, other, volume, vd.Minor)
			}
			minors[vd.Minor] = volume
		}
		ids := map[int]string{}
		for r := range w.Resources.Under(d.Name) {
			if r.DRBD == nil {
				continue
			}
			if other, taken := ids[r.DRBD.NodeID]; taken {
				s.fail("revision %d: the replicas of %s on %s and %s share the node ID %d",
					w.Rev, d.Name, other, r.Node, r.DRBD.NodeID)
			}
			ids[r.DRBD.NodeID] = r.Node
			for _, p := range r.DRBD.Ports {
				addr := fmt.Sprintf("%s:%d", r.Node, p)
				if other, taken := ports[addr]; taken {
					s.fail("revision %d: %s and %s share the port %s", w.Rev, other, d.Name, addr)
				}
				ports[addr] = d.Name
			}
		}
	}
}

// checkReplicaCount checks that background workers never create more diskful replicas than desired.
func (s *simulation) checkReplicaCount(old, now *model.World) {
	for d := range now.Definitions.All {
		prev, ok := old.Definitions.Get(d.Name)
		if !ok || prev.UUID != d.UUID || !replica.IsReplicated(d) {
			continue
		}
		if prev.Rollback != nil || (prev.Clone != nil && prev.Clone.Snapshot != "") {
			continue // an operation creates the replicas that its request asked for
		}
		before, after := replica.EventualDiskfulCount(old, d.Name), replica.EventualDiskfulCount(now, d.Name)
		before += recoveredDisks(old, now, d.Name)
		if after > before && after > replica.DesiredCount(now, d) {
			s.fail("revision %d: %s has %d diskful replicas, up from %d, "+
				"although %d are desired and no request asked for more",
				now.Rev, d.Name, after, before, replica.DesiredCount(now, d))
		}
	}
}

// recoveredDisks returns the number of existing disks that count again because their failure has ended.
func recoveredDisks(old, now *model.World, definition string) (n int) {
	for r := range now.Resources.Under(definition) {
		prev, ok := old.Resources.Get(definition, r.Node)
		existed := ok && prev.UUID == r.UUID && replica.WillBeDiskful(old, prev)
		if existed && replica.HasFailedDisk(old, prev) && !replica.HasFailedDisk(now, r) {
			n++
		}
	}
	return n
}
