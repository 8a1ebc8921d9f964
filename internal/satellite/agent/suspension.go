package agent

import (
	"cmp"
	"slices"
	"time"
)

// explainSuspension marks a suspension that a snapshot has caused. The controller cannot tell, because the report may
// still be the newest when the snapshot has ended.
func (sn *snapshotter) explainSuspension(it *workItem, p *resourcePlan) {
	if p.drbd == nil || !slices.Contains(p.drbd.Suspended, "user") {
		return
	}
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	if remaining := time.Until(it.resumeBy); remaining > 0 {
		p.drbd.SuspendedForSnapshot = true
		p.rescanAfter = min(cmp.Or(p.rescanAfter, remaining), remaining)
	}
}
