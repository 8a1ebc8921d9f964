package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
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

// guardSuspension ensures that I/O resumes if the satellite is killed.
func (sn *snapshotter) guardSuspension(
	ctx context.Context, g *snapshotGroup, targets []suspendTarget, limit time.Duration,
) error {
	if err := sn.storeResumes(ctx, g, targets); err != nil {
		return err
	}
	// If the group has expired during a slow write, nothing would resume I/O.
	if sn.isExpired(g) {
		return errors.New("the snapshot timed out while the satellite wrote to its state directory")
	}
	if sn.agent.cfg.StartWatchdog == nil {
		return nil
	}
	stop, err := sn.agent.cfg.StartWatchdog(limit, g.resume)
	if err != nil {
		return fmt.Errorf("cannot start the watchdog that resumes I/O if the satellite dies: %w", err)
	}
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	g.stopWatchdog = sync.OnceFunc(stop)
	return nil
}
