package agent

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/reclaim"
)

// purger deletes the disks in the trash when they expire or their pool needs the space.
type purger struct {
	agent *Agent
}

const (
	purgeRetryDelay = time.Minute
	// freeingDelay is the time that a file system gets to free the blocks of a removed file.
	freeingDelay = 300 * time.Millisecond
)

// turn is a lock whose waiters can be canceled.
type turn chan struct{}

func (t turn) take(ctx context.Context) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (t turn) release() { <-t }

// superviseTrash purges the trash of a provider whenever a scan calls for it, and polls the thin pools that hold
// trash. It needs no controller, and also runs on the saved set after a restart.
func (pg *purger) superviseTrash(ctx context.Context, s *scanner, renamer provider.Renamer) {
	var t reclaim.Trash
	var usage string
	for {
		var poll <-chan time.Time
		pools := t.AtRisk()
		if len(pools) > 0 {
			poll = time.After(t.PollInterval(rescanInterval))
		}
		select {
		case <-ctx.Done():
			return
		case <-poll:
			// If the poll fails, the scan shows why.
			if now, err := renamer.PollUsage(ctx, pg.agent.cfg.Host, pools); err != nil || now != usage {
				usage = now
				s.observe(ctx, s.invalidate())
			}
		case <-s.trash.scanned:
			sc := s.observe(ctx, 0)
			if sc.err != nil {
				continue // the pools are still at risk
			}
			before := t.Observed
			t = s.trashOf(sc)
			if len(t.Due("")) > 0 {
				pg.purgeDue(ctx, s, pg.fastestGrowingGroup(before, t.Observed))
			}
		}
	}
}

// fastestGrowingGroup returns the resource group of the volume that has allocated most between two scans, or "".
func (pg *purger) fastestGrowingGroup(before, now provider.Observation) (group string) {
	pg.agent.mu.Lock()
	defer pg.agent.mu.Unlock()
	var most int64
	for _, name := range slices.Sorted(maps.Keys(pg.agent.items)) {
		spec := &pg.agent.items[name].spec
		for _, v := range spec.Volumes {
			device := StorageName(name, "", v.Number)
			kib := now.Devices[v.Pool][device].AllocatedKiB - before.Devices[v.Pool][device].AllocatedKiB
			if kib > most {
				most, group = kib, spec.Group
			}
		}
	}
	return group
}

// purgeDue purges until the thin pools are safe and the controller's requests are done.
func (pg *purger) purgeDue(ctx context.Context, s *scanner, writer string) {
	for again := true; again; {
		again = pg.purge(ctx, s, func(t reclaim.Trash) []reclaim.Disk { return t.Due(writer) })
	}
}

// purge destroys the disks that choose selects from a new scan, and reports whether it selected any. A disk that
// remains is not offered again for a while, so repeated calls come to an end.
func (pg *purger) purge(ctx context.Context, s *scanner, choose func(reclaim.Trash) []reclaim.Disk) bool {
	if !s.trash.purging.take(ctx) {
		return false
	}
	defer s.trash.purging.release()
	t := s.trashOf(s.observe(ctx, s.invalidate()))
	disks := choose(t)
	if len(disks) == 0 {
		return false
	}
	failures := map[trashKey]error{}
	for _, d := range disks {
		s.trash.update(d, func(n *trashNote) { n.reclaimed = n.reclaimed || !d.Purge })
		failures[trashKey{d.Pool.Name, d.Entry}] = pg.destroyTrash(ctx, s.provider, d)
	}
	if !disks[0].Purge || t.IsShort(disks[0].Pool) {
		pg.awaitFreed(ctx, s, t, disks)
	}
	for _, d := range s.trashOf(s.observe(ctx, s.invalidate())).Disks {
		if err, wasChosen := failures[trashKey{d.Pool.Name, d.Entry}]; wasChosen && len(d.Found) > 0 {
			err = cmp.Or(err, errTrashRemains)
			pg.agent.cfg.Log.Warn("cannot purge a disk from the trash; will retry", "entry", d.Entry, "err", err)
			s.trash.update(d, func(n *trashNote) {
				n.failure, n.retryAt = err.Error(), time.Now().Add(purgeRetryDelay)
			})
			s.invalidate() // the next report has the failure
		}
	}
	s.refresh()
	return ctx.Err() == nil
}

var errTrashRemains = errors.New("its storage still exists")

func (pg *purger) destroyTrash(ctx context.Context, prov provider.Provider, d reclaim.Disk) error {
	pg.agent.cfg.Log.Info("purging a disk from the trash", "entry", d.Entry, "pool", d.Pool.Name, "requested", d.Purge)
	for _, have := range d.Found {
		steps, err := prov.PlanDelete(d.Pool, provider.Volume{UUID: have.UUID, Name: have.Name}, &have)
		if err != nil {
			return err
		}
		for _, st := range steps {
			if !pg.mayPurge(d) {
				return errOutdated
			}
			if err := pg.agent.sweepOne(ctx, []provider.Step{st}); err != nil {
				return err
			}
		}
	}
	return nil
}

// mayPurge reports whether the grant for a disk still holds. A restore ends it.
func (pg *purger) mayPurge(d reclaim.Disk) bool {
	pg.agent.mu.Lock()
	defer pg.agent.mu.Unlock()
	isListed := slices.ContainsFunc(pg.agent.pools[d.Pool.Name].Trash,
		func(o link.TrashDisk) bool { return o.Entry == d.Entry })
	return isListed && !pg.agent.hasReplica(func(r *link.Resource) bool { return r.UUID == d.Replica && !r.Delete })
}

// awaitFreed waits while the space of purged disks is still being freed. More disks would otherwise be purged for the
// same shortage.
func (pg *purger) awaitFreed(ctx context.Context, s *scanner, before reclaim.Trash, disks []reclaim.Disk) {
	pool := disks[0].Pool
	if lazy, ok := s.provider.(provider.LazyFreer); ok {
		if err := provider.Execute(ctx, pg.agent.cfg.Host, lazy.PlanAwaitFree(pool)); err != nil {
			pg.agent.cfg.Log.Warn("cannot wait for the space of purged disks", "pool", pool.Name, "err", err)
		}
	}
	exclusive := slices.DeleteFunc(slices.Clone(disks), func(d reclaim.Disk) bool { return d.SharesBlocks })
	expected := before.Observed.Pools[pool.Name].Space.FreeKiB + reclaim.TotalKiB(exclusive)*9/10
	for last := int64(-1); len(exclusive) > 0; {
		free := s.observe(ctx, s.invalidate()).obs.Pools[pool.Name].Space.FreeKiB
		if free >= expected || free <= last {
			return
		}
		last = free
		select {
		case <-ctx.Done():
			return
		case <-time.After(freeingDelay):
		}
	}
}
