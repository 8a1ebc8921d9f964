package agent

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/reclaim"
)

// trashState is what a provider's scanner knows about the trash beyond its last scan. Losing it is harmless.
type trashState struct {
	// scanned is signaled after each scan.
	scanned chan struct{}
	// purging is held from the choice of disks until a scan shows the effect of their destruction. allocating is held
	// while an operation that lacked space is repeated, so that such operations do not take each other's space.
	purging, allocating turn

	mu    sync.Mutex
	notes map[trashKey]trashNote
}

type trashKey struct{ pool, entry string }

type trashNote struct {
	// usedKiB is the allocation while the devices were last active.
	usedKiB   int64
	reclaimed bool
	// failure is the error of the last purge, which is not repeated before retryAt.
	failure string
	retryAt time.Time
}

func newTrashState() *trashState {
	return &trashState{scanned: make(chan struct{}, 1), purging: make(turn, 1), allocating: make(turn, 1),
		notes: map[trashKey]trashNote{}}
}

func (t *trashState) note(d reclaim.Disk) trashNote {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.notes[trashKey{d.Pool.Name, d.Entry}]
}

func (t *trashState) update(d reclaim.Disk, change func(*trashNote)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := trashKey{d.Pool.Name, d.Entry}
	n := t.notes[key]
	change(&n)
	t.notes[key] = n
}

// measure records the allocation of the disks under any name, and drops the notes of disks that have left the trash.
func (t *trashState) measure(sc *scan) {
	t.mu.Lock()
	defer t.mu.Unlock()
	notes := map[trashKey]trashNote{}
	for _, p := range sc.pools {
		if len(p.Trash) == 0 {
			continue
		}
		allocated := allocationByUUID(sc.obs.Devices[p.Name])
		for _, d := range p.Trash {
			key := trashKey{p.Name, d.Entry}
			n := t.notes[key]
			var kib int64
			for _, device := range d.Devices {
				kib += allocated[device.UUID]
			}
			if p.Kind == v1.ProviderKindLvmThin { // an inactive volume appears empty
				kib = max(kib, n.usedKiB, d.UsedKiB)
			}
			n.usedKiB = kib
			notes[key] = n
		}
	}
	t.notes = notes
}

func allocationByUUID(devices map[string]provider.ObservedDevice) map[string]int64 {
	out := make(map[string]int64, len(devices))
	for _, d := range devices {
		if !d.Pinned {
			out[d.UUID] += d.AllocatedKiB
		}
	}
	return out
}

// trashOf returns the trash that a scan has found. It uses the list of disks from the start of the scan, because a
// disk that was added later would seem to be missing.
func (s *scanner) trashOf(sc *scan) reclaim.Trash {
	renamer, ok := s.provider.(provider.Renamer)
	out := reclaim.Trash{Provider: renamer, Pools: sc.pools, Observed: sc.obs}
	if !ok || sc.err != nil {
		return out
	}
	for _, p := range sc.pools {
		if st, scanned := sc.obs.Pools[p.Name]; !scanned || st.DeleteErr() != nil {
			continue
		}
		for _, listed := range p.Trash {
			d := findTrashDisk(p, listed, sc.obs)
			n := s.trash.note(d)
			d.UsedKiB = n.usedKiB
			if len(d.Found) > 0 && time.Now().Before(n.retryAt) {
				d.Problem = n.failure
			}
			out.Disks = append(out.Disks, d)
		}
	}
	return out
}

func findTrashDisk(p provider.Pool, listed link.TrashDisk, obs provider.Observation) reclaim.Disk {
	d := reclaim.Disk{TrashDisk: listed, Pool: p}
	for _, want := range listed.Devices {
		switch have := findDevice(obs, p.Name, StorageName(link.TrashName(d.Replica), want.Suffix, want.Volume)); {
		case have == nil: // gone
		case have.Err != nil || have.UUIDUnknown:
			d.Problem = "the state or the ownership tag of its storage cannot be read"
		case have.UUID != want.UUID: // another device with the same name
		case have.Open:
			d.Problem = have.Path + " is open"
		default:
			d.Found = append(d.Found, *have)
		}
	}
	isBeingRenamed := d.Pending && !isComplete(d)
	if isBeingRenamed {
		d.Found = nil
	}
	return d
}

func isComplete(d reclaim.Disk) bool {
	return !slices.ContainsFunc(d.Devices, func(want link.TrashDevice) bool {
		hasData := func(o provider.ObservedDevice) bool { return o.UUID == want.UUID && !o.Remnant }
		return !want.Optional && !slices.ContainsFunc(d.Found, hasData)
	})
}

func (s *scanner) trashReports(t reclaim.Trash, pool string) (out []link.TrashReport) {
	for _, d := range t.Disks {
		if d.Pool.Name != pool {
			continue
		}
		n := s.trash.note(d)
		rep := link.TrashReport{Entry: d.Entry, UsedKiB: d.UsedKiB, Reclaimed: n.reclaimed,
			Problem: cmp.Or(d.Problem, n.failure)}
		if isReadable := d.Problem == "" || d.Problem == n.failure; isReadable && !d.Pending {
			rep.Incomplete, rep.Gone = !isComplete(d), len(d.Found) == 0
		}
		out = append(out, rep)
	}
	return out
}

// withoutKnownTrash returns the devices of a pool that are neither in its trash nor on their way into or out of it.
func (a *Agent) withoutKnownTrash(p provider.Pool, obs provider.Observation) map[string]provider.ObservedDevice {
	out := maps.Clone(obs.Devices[p.Name])
	known := map[string]bool{}
	for _, d := range p.Trash {
		known[link.TrashName(d.Replica)] = true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(out, func(name string, _ provider.ObservedDevice) bool {
		resource, _, _ := parseStorageName(name)
		resource, _, _ = strings.Cut(resource, ".")
		if known[resource] || !link.IsTrashName(resource) {
			return known[resource]
		}
		return a.hasReplica(func(r *link.Resource) bool { return link.TrashName(r.UUID) == resource })
	})
	return out
}

// hasReplica reports whether an instruction matches. The caller must hold mu.
func (a *Agent) hasReplica(match func(*link.Resource) bool) bool {
	for _, it := range a.items {
		if !it.forgotten && match(&it.spec) {
			return true
		}
	}
	return false
}
