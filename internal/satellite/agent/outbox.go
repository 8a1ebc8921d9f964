package agent

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// Progress values of a report.
const (
	progressWorking = "working"
	progressReady   = "ready"
	progressFailed  = "failed"
	progressDeleted = "gone"
)

// outbox stores the latest report of every pool and resource, and tracks which reports each reader has not
// read yet. A slow reader never blocks the agent.
type outbox struct {
	mu        sync.Mutex
	pools     map[string]link.PoolReport
	resources map[string]link.ResourceReport
	// mountProblems is added to the reports; see Agent.SetMountProblems.
	mountProblems map[string]string
	// filledKiB is added likewise; see Agent.SetFilledSizes.
	filledKiB map[string]map[int]int64
	// errors holds the unread error reports. Each is delivered once.
	errors  []link.ErrorReport
	readers map[*Reader]struct{}
	// delayPending is set while a free-space update is being delayed.
	delayPending bool
}

// spaceDelay is how long an update that changes only free space is delayed. Most steps change the free space
// and are followed immediately by a resource report. If the pool report were sent first, the resource report
// would have to wait for the controller to process it.
const spaceDelay = 20 * time.Millisecond

// Reader reads the changed reports from an outbox.
type Reader struct {
	box       *outbox
	pools     map[string]bool
	resources map[string]bool
	changed   chan struct{}
}

func newOutbox() *outbox {
	return &outbox{pools: map[string]link.PoolReport{}, resources: map[string]link.ResourceReport{},
		readers: map[*Reader]struct{}{}}
}

func (o *outbox) putResource(r link.ResourceReport) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.storeResource(r)
}

// storeResource is putResource for a caller that holds mu.
func (o *outbox) storeResource(r link.ResourceReport) {
	r.MountProblem = o.mountProblems[strings.ToLower(r.Name)]
	r.FilledKiB = o.filledKiB[strings.ToLower(r.Name)]
	if old, ok := o.resources[r.Name]; ok && reflect.DeepEqual(old, r) {
		return
	}
	o.resources[r.Name] = r
	for rd := range o.readers {
		rd.resources[r.Name] = true
		rd.signal()
	}
}

// addError queues an error report for the next reader. If there are too many, the oldest are dropped.
func (o *outbox) addError(e link.ErrorReport) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.errors = append(o.errors, e)
	if len(o.errors) > maxQueuedErrors {
		o.errors = o.errors[len(o.errors)-maxQueuedErrors:]
	}
	for rd := range o.readers {
		rd.signal()
	}
}

func (o *outbox) putPool(p link.PoolReport) {
	o.mu.Lock()
	defer o.mu.Unlock()
	old, ok := o.pools[p.Name]
	if ok && reflect.DeepEqual(old, p) {
		return
	}
	o.pools[p.Name] = p
	onlySpace := ok && equalExceptSpace(old, p)
	for rd := range o.readers {
		rd.pools[p.Name] = true
		if !onlySpace {
			rd.signal()
		}
	}
	if onlySpace && !o.delayPending {
		o.delayPending = true
		time.AfterFunc(spaceDelay, o.wakeForPools)
	}
}

// equalExceptSpace reports whether two pool reports differ only in capacity and usage.
func equalExceptSpace(a, b link.PoolReport) bool {
	a.FreeKiB, a.TotalKiB, a.DataPercent, a.MetaPercent = b.FreeKiB, b.TotalKiB, b.DataPercent, b.MetaPercent
	return reflect.DeepEqual(a, b)
}

// wakeForPools wakes the readers that still have unread pool reports.
func (o *outbox) wakeForPools() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.delayPending = false
	for rd := range o.readers {
		if len(rd.pools) > 0 {
			rd.signal()
		}
	}
}

func (o *outbox) forgetResource(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.resources, name)
}

func (o *outbox) forgetResources() {
	o.mu.Lock()
	defer o.mu.Unlock()
	clear(o.resources)
}

func (o *outbox) forgetPool(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.pools, name)
}

// count returns the number of resources with the given progress.
func (o *outbox) count(progress string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for _, r := range o.resources {
		if r.Progress == progress {
			n++
		}
	}
	return n
}

// open returns a new reader. Its first Take returns all reports.
func (o *outbox) open() *Reader {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := &Reader{box: o, pools: map[string]bool{}, resources: map[string]bool{}, changed: make(chan struct{}, 1)}
	for n := range o.pools {
		r.pools[n] = true
	}
	for n := range o.resources {
		r.resources[n] = true
	}
	o.readers[r] = struct{}{}
	r.signal()
	return r
}

func (r *Reader) signal() {
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// Changed returns a channel that is signaled when there are reports to take.
func (r *Reader) Changed() <-chan struct{} { return r.changed }

// Take returns the reports that have changed since the last call.
func (r *Reader) Take() link.Report {
	r.box.mu.Lock()
	defer r.box.mu.Unlock()
	rep := link.Report{Errors: r.box.errors}
	r.box.errors = nil
	for n := range r.pools {
		if p, ok := r.box.pools[n]; ok {
			rep.Pools = append(rep.Pools, p)
		}
		delete(r.pools, n)
	}
	for n := range r.resources {
		if x, ok := r.box.resources[n]; ok {
			rep.Resources = append(rep.Resources, x)
		}
		delete(r.resources, n)
	}
	return rep
}

// Close unregisters the reader.
func (r *Reader) Close() {
	r.box.mu.Lock()
	defer r.box.mu.Unlock()
	delete(r.box.readers, r)
}

// volumesOf returns the volumes in the latest report about a resource.
func (o *outbox) volumesOf(resource string) []link.VolumeReport {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.resources[resource].Volumes
}

func (o *outbox) reportOf(resource string) (link.ResourceReport, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r, ok := o.resources[resource]
	return r, ok
}

// LatestReports returns the last report of each resource, without waiting for the reconciler.
func (a *Agent) LatestReports() []link.ResourceReport {
	a.outbox.mu.Lock()
	defer a.outbox.mu.Unlock()
	return slices.AppendSeq(make([]link.ResourceReport, 0, len(a.outbox.resources)), maps.Values(a.outbox.resources))
}
