package agent

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/reclaim"
)

// withRoom runs an idempotent operation for a resource. While that fails for lack of space, it purges the trash of the
// pool and repeats it. attempt must plan from the latest scan.
func (a *Agent) withRoom(ctx context.Context, resource string, attempt func() error) error {
	hadTrash := a.hasTrash()
	err := attempt()
	if !hadTrash && !a.hasTrash() {
		return err
	}
	for exhausted := map[*scanner]bool{}; ; {
		s, _ := a.shortageOf(err)
		if s == nil || exhausted[s] || !s.trash.allocating.take(ctx) {
			return err
		}
		err = a.retryWithRoom(ctx, s, a.groupOf(resource), attempt)
		s.trash.allocating.release()
		exhausted[s] = true
	}
}

func (a *Agent) retryWithRoom(ctx context.Context, s *scanner, group string, attempt func() error) error {
	for isLast := false; ; {
		// Other operations may have freed or taken space in the meantime.
		before := s.observe(ctx, s.invalidate()).obs
		err := attempt()
		at, shortage := a.shortageOf(err)
		if at != s || isLast {
			return err
		}
		hasGrown := false
		purged := a.purger.purge(ctx, s, func(t reclaim.Trash) []reclaim.Disk {
			gained := t.Observed.Pools[shortage.Pool].Space.FreeKiB - before.Pools[shortage.Pool].Space.FreeKiB
			hasGrown = shortage.MissingKiB > 0 && gained >= shortage.MissingKiB
			if hasGrown {
				return nil
			}
			return t.For(shortage, group)
		})
		isLast = !purged && !hasGrown
	}
}

// shortageOf returns the shortage that has caused an error and the scanner of its pool, which is nil if there is none.
func (a *Agent) shortageOf(err error) (*scanner, provider.ShortageError) {
	shortage, ok := errors.AsType[*provider.ShortageError](err)
	if !ok {
		return nil, provider.ShortageError{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.scannerByKind[a.pools[shortage.Pool].Kind], *shortage
}

// withShortage marks the error of a tool or a pool as a shortage in that pool, if it is one.
func withShortage(err error, pool string) error {
	f, ok := apierror.As(err)
	if !ok || pool == "" {
		return err
	}
	if f.Code != v1.FailNotEnoughFreeSpace && !strings.Contains(strings.ToLower(f.Cause), "no space left") {
		return err
	}
	marked := *f
	return marked.Wrap(errors.Join(f.Unwrap(), &provider.ShortageError{Pool: pool}))
}

func (a *Agent) hasTrash() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.pools {
		if len(p.Trash) > 0 {
			return true
		}
	}
	return false
}

func (a *Agent) groupOf(instruction string) string {
	resource, _ := link.ParseInstructionName(instruction)
	a.mu.Lock()
	defer a.mu.Unlock()
	if it, ok := a.items[resource]; ok {
		return it.spec.Group
	}
	return ""
}

// reconcileWithRoom is like reconcile, but never fails because of the trash.
func (a *Agent) reconcileWithRoom(
	ctx context.Context, it *workItem, spec link.Resource, generation uint64,
) (rep link.ResourceReport) {
	pass := func() error {
		it.shortage = nil
		rep = a.reconcile(ctx, it, spec, generation)
		return it.shortage
	}
	err := a.withRoom(ctx, spec.Name, pass)
	if !slices.ContainsFunc(spec.Volumes, func(v link.Volume) bool { return v.Trash }) {
		return rep
	}
	if err != nil {
		// There is no room even for a new name, and a deletion is how users make room.
		spec.Volumes = slices.Clone(spec.Volumes)
		for i := range spec.Volumes {
			spec.Volumes[i].Trash = false
		}
		return a.reconcile(ctx, it, spec, generation)
	}
	if rep.Progress != progressDeleted {
		return rep
	}
	// The report must not call data kept that a nearly full pool is about to purge.
	for _, s := range a.scanners {
		if t := s.trashOf(s.latest()); slices.ContainsFunc(t.Pools, t.IsShort) {
			a.purger.purgeDue(ctx, s, spec.Group)
		}
	}
	return a.reconcile(ctx, it, spec, generation)
}

// noteShortage remembers an error of the current pass if more space would resolve it.
func (it *workItem) noteShortage(err error) {
	if _, ok := errors.AsType[*provider.ShortageError](err); ok {
		it.shortage = err
	}
}

// makeRoomForSnapshots frees what ZFS may need to renew the reservations of thick volumes. ZFS itself reports that
// shortage only while I/O is suspended, when there is no time to purge.
func (a *Agent) makeRoomForSnapshots(ctx context.Context, resource string, spec link.Resource, v view) {
	needKiB := map[string]int64{}
	s := a.scannerByKind[v1.ProviderKindZfs]
	for _, snapshot := range spec.Snapshots {
		for _, d := range snapshot.Volumes {
			if v.pools[d.Pool].Kind == v1.ProviderKindZfs && a.hasTrash() {
				needKiB[d.Pool] += v.storage[s].obs.Devices[d.Pool][StorageName(resource, d.Suffix, d.Number)].SizeKiB
			}
		}
	}
	for _, pool := range slices.Sorted(maps.Keys(needKiB)) {
		a.purger.purge(ctx, s, func(t reclaim.Trash) []reclaim.Disk {
			missing := min(needKiB[pool]-t.Observed.Pools[pool].Space.FreeKiB, t.AsFree().Pools[pool].TrashKiB)
			if missing <= 0 {
				return nil
			}
			return t.For(provider.ShortageError{Pool: pool, MissingKiB: missing}, a.groupOf(resource))
		})
	}
}
