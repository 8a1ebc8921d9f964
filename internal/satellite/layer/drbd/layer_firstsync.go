package drbd

import (
	"context"
	"maps"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// When the full sync of a new disk begins, the disk takes an old UUID from its source, so that it can continue later.
// A second source that connects during the sync forgets that UUID (drbd_main.c, drbd_resolved_uuid). If the disk then
// loses both, that source can find the UUID in another bitmap and send only the blocks written since (drbd_receiver.c,
// SYNC_TARGET_CLEAR_BITMAP). Data from a snapshot or a backup is older. The satellite therefore takes the UUID away
// before the disk reconnects, and repeats the sync if it was too late. Only the kernel log shows these handshakes.

var (
	volumeLogLine = regexp.MustCompile(`drbd ([^ /]+)/(\d+) drbd\d+(?: [^ ]+)?: (.*)`)
	// withoutHistory matches the UUIDs of a disk that has never completed a resync or left its first generation.
	withoutHistory = regexp.MustCompile(`^self (\w{16}):(\w{16}):0{16}:0{16} bits:\d+ flags:([0-9A-F]+)`)
)

// uuidFlagInconsistent is UUID_FLAG_INCONSISTENT in the flags of a handshake.
const uuidFlagInconsistent = 4

// firstSync is what the kernel log says about the full sync of a new disk, since that disk was attached.
type firstSync int

const (
	noFirstSync firstSync = iota
	// firstSyncRunning can safely continue after a lost connection.
	firstSyncRunning
	// firstSyncExposed has had a source that connected late, and must not continue after it has lost all sources.
	firstSyncExposed
	// firstSyncShortened has used another bitmap, so that data is missing whatever the state of the disk is.
	firstSyncShortened
)

// readFirstSyncs returns the first syncs that are running or were shortened. It builds on an earlier result, because a
// sync can outlast its lines in the log.
func readFirstSyncs(log string, earlier map[diskID]firstSync) map[diskID]firstSync {
	out, ownUUIDs := map[diskID]firstSync{}, map[diskID]string{}
	maps.Copy(out, earlier)
	for line := range strings.Lines(log) {
		m := volumeLogLine.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		volume, _ := strconv.Atoi(m[2])
		switch id, text := (diskID{m[1], volume}), m[3]; {
		case strings.HasPrefix(text, "attached to current UUID"):
			delete(out, id)
		case strings.HasPrefix(text, "self "):
			ownUUIDs[id] = text
		case strings.HasPrefix(text, "peer ") && ownUUIDs[id] != "":
			out[id] = out[id].afterHandshake(ownUUIDs[id], text)
			delete(ownUUIDs, id)
		case strings.HasPrefix(text, "Resync source provides bitmap") && out[id] != noFirstSync:
			out[id] = firstSyncShortened
		}
	}
	maps.DeleteFunc(out, func(_ diskID, s firstSync) bool { return s == noFirstSync })
	return out
}

// afterHandshake takes the lines with the UUIDs of both sides. During a sync, a disk shows that of its source.
func (s firstSync) afterHandshake(self, peer string) firstSync {
	switch isLate := currentUUIDOf(self) == currentUUIDOf(peer); {
	case s == firstSyncShortened:
		return s
	case !awaitsFullSync(self):
		return noFirstSync
	case !isLate:
		return max(s, firstSyncRunning)
	case s == noFirstSync: // a day-0 sync
		return s
	}
	return firstSyncExposed
}

func currentUUIDOf(handshake string) drbd.UUID {
	_, uuids, _ := strings.Cut(handshake, " ")
	first, _, _ := strings.Cut(uuids, ":")
	current, _ := drbd.ParseUUID(first)
	return current.WithoutRoleBit()
}

// awaitsFullSync reports whether a handshake is that of a new disk that must receive all data. Only such a disk has a
// bitmap UUID that is neither 0 nor its current one; see drbd.StartGIs. A day-0 sync uses another bitmap on purpose.
func awaitsFullSync(handshake string) bool {
	m := withoutHistory.FindStringSubmatch(handshake)
	if m == nil {
		return false
	}
	current, _ := drbd.ParseUUID(m[1])
	bitmap, _ := drbd.ParseUUID(m[2])
	flags, _ := strconv.ParseUint(m[3], 16, 64)
	return flags&uuidFlagInconsistent != 0 && bitmap != 0 && bitmap.WithoutRoleBit() != current.WithoutRoleBit()
}

// firstSyncs holds what the kernel log says about first syncs.
type firstSyncs struct {
	// isCurrent is unset if a resync has begun since the log was read.
	isCurrent bool
	byDisk    map[diskID]firstSync
}

func (f *firstSyncs) observe(e Event) {
	if drbd.IsSyncTarget(e.Fields["replication"]) {
		f.isCurrent = false
	}
}

// hasLostAllSources reports whether a disk that is being synced has no peer to continue with. A source is Consistent
// for a moment when it loses the Primary.
func (s State) hasLostAllSources(volume int) bool {
	for _, l := range s.Connections {
		disk := l.Volumes[volume].Disk
		if l.Connection == drbd.Connected && (disk == drbd.DiskUpToDate || disk == drbd.DiskConsistent) {
			return false
		}
	}
	return s.Devices[volume].Disk == drbd.DiskInconsistent
}

// forgetRemoved keeps the lines about a deleted volume from being applied to a new one with the same name.
func (f *firstSyncs) forgetRemoved(states map[string]State) {
	maps.DeleteFunc(f.byDisk, func(id diskID, _ firstSync) bool {
		_, exists := states[id.resource].Devices[id.volume]
		return !exists
	})
}

// needsLog reports whether a resync has begun, or whether a plan would act on what the log said earlier.
func (f *firstSyncs) needsLog(states map[string]State) bool {
	for id, s := range f.byDisk {
		if s == firstSyncShortened || (s == firstSyncExposed && states[id.resource].hasLostAllSources(id.volume)) {
			return true
		}
	}
	return !f.isCurrent
}

// reviewFirstSyncs reads the kernel log if necessary. If that fails, the next scan tries again.
func (l *Layer) reviewFirstSyncs(ctx context.Context, h hostio.Host, states map[string]State) {
	l.mu.Lock()
	l.firstSyncs.forgetRemoved(states)
	isDue := l.firstSyncs.needsLog(states)
	l.firstSyncs.isCurrent = true
	l.mu.Unlock()
	if !isDue || len(states) == 0 {
		return
	}
	log, err := kernelLog(ctx, h)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.firstSyncs.isCurrent = false
		return
	}
	l.firstSyncs.byDisk = readFirstSyncs(log, l.firstSyncs.byDisk)
	l.firstSyncs.forgetRemoved(states)
}

// volumesWith returns the volumes of a resource whose first sync is in a given state. It forgets those that have no
// disk any more.
func (l *Layer) volumesWith(w *DesiredState, state firstSync) (volumes []int) {
	me, _ := w.Resource.localNode()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range w.Resource.Volumes {
		id := diskID{w.Resource.Name, v.Number}
		if me.Diskless {
			delete(l.firstSyncs.byDisk, id)
		}
		if l.firstSyncs.byDisk[id] == state {
			volumes = append(volumes, v.Number)
		}
	}
	return volumes
}
