package drbd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// diskFailures records the disks that the kernel has detached after a failure, by resource and volume number.
// An entry is kept until the instruction says that the disk must not be used. Without the entry, a later scan
// could not distinguish a failed disk from one that was never attached, and the layer would attach the disk
// over and over.
//
// The value is the number of the last scan that had started when the failure was noticed. That scan may still
// show the state from before the failure.
type diskFailures map[string]map[int]int

func (f diskFailures) add(resource string, volume, scan int) {
	if f[resource] == nil {
		f[resource] = map[int]int{}
	}
	f[resource][volume] = scan
}

// volumes returns the failed volumes of a resource.
func (f diskFailures) volumes(resource string) map[int]bool {
	out := map[int]bool{}
	for n := range f[resource] {
		out[n] = true
	}
	return out
}

// diskID identifies the disk of a volume.
type diskID struct {
	resource string
	volume   int
}

// parseDiskEvent returns the disk state that a line of the event stream announces, or "". A device that was removed
// counts as Diskless.
func parseDiskEvent(line string) (id diskID, state string) {
	if !strings.Contains(line, " device ") {
		return id, ""
	}
	id.volume = -1
	for w := range strings.FieldsSeq(line) {
		switch key, value, _ := strings.Cut(w, ":"); key {
		case "name":
			id.resource = value
		case "volume":
			if n, err := strconv.Atoi(value); err == nil {
				id.volume = n
			}
		case "disk":
			state = cmp.Or(state, value)
		case "destroy":
			state = drbd.DiskDiskless
		}
	}
	if id.resource == "" || id.volume < 0 {
		return id, ""
	}
	return id, state
}

// recordDiskEvent follows the disk states in the event stream.
func (l *Layer) recordDiskEvent(line string) {
	id, state := parseDiskEvent(line)
	if state == "" {
		return
	}
	if state == drbd.DiskFailed {
		l.recordFailedDisk(id.resource, id.volume)
	}
	if state == drbd.DiskFailed || state == drbd.DiskDiskless {
		l.attachedDisks.Delete(id)
	} else {
		l.attachedDisks.Store(id, true)
	}
}

// awaitsDiskEvent reports whether a scan shows a disk as detached that is attached according to the event stream.
// Only the stream says whether the disk has failed, and a scan can overtake it.
func (l *Layer) awaitsDiskEvent(resource string, s State) bool {
	for n, d := range s.Devices {
		_, isAttached := l.attachedDisks.Load(diskID{resource, n})
		if isAttached && d.Disk == drbd.DiskDiskless && d.Client != drbd.Yes {
			return true
		}
	}
	return false
}

// recordFailedDisk records that the disk of a volume has failed.
func (l *Layer) recordFailedDisk(resource string, volume int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failedDisks == nil {
		l.failedDisks = diskFailures{}
	}
	l.failedDisks.add(resource, volume, l.scanCount)
}

// unhandledFailures returns the failed disks of a resource that have not been handled yet. A failure is
// handled once the instruction sets SkipDisk or makes the replica diskless, or once a user attaches the disk
// manually.
func (l *Layer) unhandledFailures(in layer.Input, scanned *scanResult, disksUnused bool) map[int]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	name := in.Resource.Name
	if in.Preview {
		if disksUnused {
			return nil
		}
		return l.failedDisks.volumes(name)
	}
	if disksUnused {
		delete(l.failedDisks, name)
	}
	for n, scan := range l.failedDisks[name] {
		d, exists := scanned.states[name].Devices[n]
		attached := exists && d.Disk != drbd.DiskDiskless && d.Disk != drbd.DiskFailed
		if attached && scanned.scanNumber > scan {
			delete(l.failedDisks[name], n)
		}
	}
	return l.failedDisks.volumes(name)
}

// failedVolumes returns the volumes whose disks have failed and are not attached.
func (v reportBuilder) failedVolumes() []int {
	var out []int
	for _, n := range slices.Sorted(maps.Keys(v.failedDisks)) {
		if d, running := v.device(n); running && (d.Disk == drbd.DiskDiskless || d.Disk == drbd.DiskFailed) {
			out = append(out, n)
		}
	}
	return out
}

// failedDiskMessage describes what a failed disk is waiting for.
func failedDiskMessage(volume int) string {
	return fmt.Sprintf("The disk of volume %d has failed. It is left untouched until the controller has recorded the "+
		"failure.", volume)
}
