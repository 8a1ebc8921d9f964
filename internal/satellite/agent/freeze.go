package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// Freezer freezes the file systems on block devices; see oshost.Freezer.
type Freezer interface {
	// Freeze freezes a file system for at most limit. It returns a nil thaw if there is nothing to freeze.
	// The thaw function may be called more than once.
	Freeze(ctx context.Context, device string, limit time.Duration) (thaw func(context.Context) error, err error)
	// Sync writes the cached data of the file system on a device, if one is mounted, without blocking its writers.
	Sync(ctx context.Context, device string) error
	// Inspect reports whether a device has a mounted file system that can be frozen, and whether a snapshot of the
	// device freezes it anyway.
	Inspect(device string) (isMounted, freezesItself bool)
	// ThawAbandoned thaws the file systems that an earlier satellite left frozen.
	ThawAbandoned() error
}

// thawTimeout limits the wait for a thaw, which requires the device to accept writes.
const thawTimeout = 20 * time.Second

// freezeGroup freezes the mounted file systems of the resources. Freezing may take up to half of the
// request's limit on blocked writes. After an error, the file systems that were frozen stay frozen until the
// resume phase.
func (sn *snapshotter) freezeGroup(
	ctx context.Context, c link.SnapshotRequest,
) (out link.SnapshotResponse, errs error) {
	sn.agent.mu.Lock()
	g, ok := sn.groups[c.Group]
	sn.agent.mu.Unlock()
	if !ok {
		return out, unknownGroupError()
	}
	if sn.isExpired(g) {
		return out, groupExpiredError()
	}
	// A freeze writes to the device, which would invalidate the full copies that the prepare phase has
	// already made. That phase has synced the file systems instead.
	if sn.agent.cfg.Freezer == nil || len(g.copySources) > 0 {
		return out, nil
	}
	limit, start := time.Duration(c.LimitMS)*time.Millisecond, time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit/2)
	defer cancel()
	var wg sync.WaitGroup
	frozen := map[string]bool{}
	for _, resource := range c.Resources {
		if sn.freezesOnSuspend(ctx, resource) {
			continue
		}
		for _, device := range g.openDevices[resource] {
			wg.Go(func() {
				// The group's timer ends the freeze. The limit that is passed to the Freezer's helper process
				// is only a fallback.
				thaw, err := sn.agent.cfg.Freezer.Freeze(ctx, device, limit+time.Second)
				sn.agent.mu.Lock()
				defer sn.agent.mu.Unlock()
				errs = errors.Join(errs, err)
				if thaw != nil {
					g.thaws, frozen[device] = append(g.thaws, thaw), true
				}
			})
		}
	}
	wg.Wait()
	if len(frozen) > 0 {
		sn.startTimers(g, c, start)
	}
	for _, resource := range c.Resources {
		byLayer := sn.freezesOnSuspend(ctx, resource)
		staysLive := func(device string) bool {
			isMounted, freezesItself := sn.agent.cfg.Freezer.Inspect(device)
			isFrozenLater := isMounted && (byLayer || freezesItself)
			return !frozen[device] && !isFrozenLater
		}
		if devices := g.openDevices[resource]; len(devices) > 0 && !slices.ContainsFunc(devices, staysLive) {
			out.Quiesced = append(out.Quiesced, resource)
		}
	}
	return out, errs
}

// freezesOnSuspend reports whether a layer of the resource freezes the file system in the suspend phase.
func (sn *snapshotter) freezesOnSuspend(ctx context.Context, resource string) bool {
	var targets []suspendTarget
	sn.agent.mu.Lock()
	if it, ok := sn.agent.items[resource]; ok {
		targets = sn.suspendTargets(it.spec)
	}
	sn.agent.mu.Unlock()
	return slices.ContainsFunc(targets, func(h suspendTarget) bool {
		return h.layer.FreezesOnSuspend(ctx, sn.agent.cfg.Host)
	})
}

// thaw thaws the file systems of a group. Their devices must have been resumed.
func (sn *snapshotter) thaw(ctx context.Context, g *snapshotGroup) error {
	ctx, cancel := context.WithTimeout(ctx, thawTimeout)
	defer cancel()
	sn.agent.mu.Lock()
	thaws := g.thaws
	sn.agent.mu.Unlock()
	errs := make([]error, len(thaws))
	var wg sync.WaitGroup
	for i, thaw := range thaws {
		wg.Go(func() { errs[i] = thaw(ctx) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		// If a freeze helper process was killed, its file system is still frozen.
		go sn.thawAbandoned()
		return err
	}
	return nil
}

// thawAbandoned thaws file systems whose helper was killed. It runs outside the agent's lifecycle, because it
// blocks for as long as a device is suspended.
func (sn *snapshotter) thawAbandoned() {
	if sn.agent.cfg.Freezer == nil {
		return
	}
	if err := sn.agent.cfg.Freezer.ThawAbandoned(); err != nil {
		sn.reportFailedRelease(fmt.Errorf("a file system may still be frozen: %w", err))
	}
}
