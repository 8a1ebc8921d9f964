package agent

import (
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// ErrNeedFull is returned for a set whose base is not the agent's current set.
var ErrNeedFull = errors.New("the change is not based on the satellite's current set")

// SetNumber returns the sequence number of the agent's current set.
func (a *Agent) SetNumber() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.setNumber
}

// Reports returns a new Reader for the agent's reports.
func (a *Agent) Reports() *Reader { return a.outbox.open() }

// Apply updates the desired state of the node.
func (a *Agent) Apply(set link.Set) (link.SetResponse, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// The base is checked even for a full set, because a full set that was delayed in transit must not
	// overwrite the changes that the controller has sent since.
	if set.Base != a.setNumber {
		return link.SetResponse{}, ErrNeedFull
	}
	isFirstSet := a.attachOnly
	if isFirstSet {
		// Reports from attach-only mode are incomplete, so discard them.
		a.attachOnly = false
		a.outbox.forgetResources()
	}
	a.applyTimeout(set)
	a.applyRecords(set)
	poolsChanged := a.applyPools(set)
	// Orphans are not reported in attach-only mode, and a forgotten resource becomes an orphan.
	orphansChanged := (set.Full && a.forgetUnlisted(set)) || isFirstSet
	for _, name := range set.ForgetResources {
		a.forget(name)
	}
	for _, r := range set.Resources {
		if err := a.checkReplay(r); err != nil {
			// Reporting a failed copy instead would make the controller delete the volume.
			a.cfg.Log.Error("ignoring an outdated instruction", "res", r.Name, "err", err)
			continue
		}
		resent := !set.Full && a.hasInstruction(r)
		a.setDesired(r, set.Full && !isFirstSet)
		if resent {
			// Resending an unchanged instruction is how the controller requests a new scan.
			a.items[r.Name].freshness = a.requireAllFreshScans()
		}
	}
	a.setNumber = set.Number
	if poolsChanged {
		a.assignPools()
	} else if orphansChanged {
		a.rescanPools()
	}
	return link.SetResponse{Number: a.setNumber}, nil
}

// Preload loads the set that a previous run saved, so that existing devices are brought up.
func (a *Agent) Preload(set link.Set) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.applyTimeout(set)
	a.applyPools(set)
	for _, r := range set.Resources {
		a.setDesired(r, false)
	}
	a.assignPools()
}

// CurrentSet returns the agent's desired state, so that it can be saved for the next start.
func (a *Agent) CurrentSet() link.Set {
	a.mu.Lock()
	defer a.mu.Unlock()
	set := link.Set{Full: true, Number: a.setNumber, StallTimeoutMS: a.stallTimeoutMS}
	for _, p := range a.pools {
		set.Pools = append(set.Pools, p)
	}
	for _, it := range a.items {
		if it.forgotten {
			continue
		}
		set.Resources = append(set.Resources, it.spec)
	}
	return set
}

func (a *Agent) applyPools(set link.Set) bool {
	changed := false
	if set.Full {
		keep := map[string]bool{}
		for _, p := range set.Pools {
			keep[p.Name] = true
		}
		for n := range a.pools {
			if !keep[n] {
				set.ForgetPools = append(set.ForgetPools, n)
			}
		}
	}
	for _, n := range set.ForgetPools {
		if _, ok := a.pools[n]; ok {
			delete(a.pools, n)
			delete(a.poolFailures, n)
			a.outbox.forgetPool(n)
			changed = true
		}
	}
	for _, p := range set.Pools {
		old, existed := a.pools[p.Name]
		a.pools[p.Name] = p
		if existed && !reflect.DeepEqual(old.Trash, p.Trash) {
			a.assignTrash(p, old.Trash)
		}
		old.Trash = p.Trash
		changed = changed || !reflect.DeepEqual(old, p)
	}
	return changed
}

func (a *Agent) applyTimeout(set link.Set) {
	a.stallTimeoutMS = set.StallTimeoutMS
	if a.cfg.SetStallTimeout != nil {
		a.cfg.SetStallTimeout(time.Duration(set.StallTimeoutMS) * time.Millisecond)
	}
}

// assignTrash passes the trash of a pool to its scanner. Unlike other changes of a pool, it concerns no resource.
func (a *Agent) assignTrash(p link.Pool, old []link.TrashDisk) {
	s, ok := a.scannerByKind[p.Kind]
	if !ok {
		return
	}
	s.setPools(slices.DeleteFunc(a.poolList(), func(o provider.Pool) bool { return a.scannerByKind[o.Kind] != s }))
	if !reflect.DeepEqual(withoutPending(old), withoutPending(p.Trash)) {
		a.refresh(s)
	}
}

// withoutPending omits the disks that are only on their way into the trash. A change in those needs no scan, because
// their deletion scans the pool itself, and cannot use a scan that has started before its pass.
func withoutPending(trash []link.TrashDisk) (rest []link.TrashDisk) {
	for _, d := range trash {
		if !d.Pending || d.Purge {
			rest = append(rest, d)
		}
	}
	return rest
}

// assignPools assigns the pools to their scanners and scans them.
func (a *Agent) assignPools() {
	byScanner := map[*scanner][]provider.Pool{}
	for _, p := range a.poolList() {
		s, ok := a.scannerByKind[p.Kind]
		if !ok {
			rc := unsupportedKindError(p.Kind).RC()
			a.outbox.putPool(link.PoolReport{Name: p.Name, DataPercent: -1, MetaPercent: -1, Problem: &rc})
			continue
		}
		byScanner[s] = append(byScanner[s], p)
	}
	for _, s := range a.scanners {
		s.setPools(byScanner[s])
	}
	a.enqueueAll()
	for _, s := range a.scanners {
		if len(byScanner[s]) > 0 {
			a.refresh(s)
		}
	}
}

func unsupportedKindError(kind v1.ProviderKind) *apierror.Error {
	return apierror.New(v1.FailSatelliteDoesNotSupportProvider, "This satellite does not support %s storage pools.",
		kind).
		Fix("Use a kind that 'node info' shows as supported.")
}

// rescanPools scans and reports the pools again. The caller must hold mu.
func (a *Agent) rescanPools() {
	for _, s := range a.scanners {
		if len(s.pools()) > 0 {
			s.invalidate()
			a.refresh(s)
		}
	}
}

// forgetUnlisted forgets the resources that a full set omits, and reports whether there were any.
func (a *Agent) forgetUnlisted(set link.Set) (found bool) {
	keep := map[string]bool{}
	for _, r := range set.Resources {
		keep[r.Name] = true
	}
	for n := range a.items {
		if !keep[n] {
			a.forget(n)
			found = true
		}
	}
	return found
}

func (a *Agent) forget(name string) {
	it, ok := a.items[name]
	if !ok {
		return
	}
	it.stopTimer()
	for _, c := range it.copies {
		c.Cancel()
	}
	for _, o := range it.offers {
		o.cancel()
	}
	it.digest.stop()
	it.copies, it.offers, it.digest = nil, nil, nil
	a.outbox.forgetResource(name)
	a.setLinks(name, nil)
	if it.running {
		// Keep the item until its pass has ended, so that no other worker starts on a resource with the same
		// name.
		it.forgotten = true
		return
	}
	delete(a.items, name)
}

// hasInstruction reports whether the agent already has an instruction with the same fingerprint.
func (a *Agent) hasInstruction(spec link.Resource) bool {
	it, ok := a.items[spec.Name]
	return ok && !it.forgotten && it.spec.Fingerprint == spec.Fingerprint
}

// setDesired stores an instruction and queues its resource. An unchanged instruction in a full set is not
// reconciled again, because its report is still valid.
func (a *Agent) setDesired(spec link.Resource, skipIfUnchanged bool) {
	it, ok := a.items[spec.Name]
	if skipIfUnchanged && a.hasInstruction(spec) && it.generation > 0 {
		// Store the instruction anyway: some grants are not part of the fingerprint, and they may have
		// expired.
		it.spec = spec
		return
	}
	if !ok {
		it = &workItem{}
		a.items[spec.Name] = it
	}
	wasStopping := isStopping(it.spec)
	it.forgetCompleted(it.spec)
	it.forgetCompleted(spec)
	it.spec, it.forgotten = spec, false
	it.generation++
	it.retries = 0
	it.stopTimer()
	if wasStopping || slices.ContainsFunc(spec.Volumes, func(v link.Volume) bool { return v.From != nil }) {
		// A stop closes the storage without a scan, and a source snapshot may be newer than the last one.
		it.freshness = a.requireAllFreshScans()
	}
	a.enqueue(spec.Name, it)
}
