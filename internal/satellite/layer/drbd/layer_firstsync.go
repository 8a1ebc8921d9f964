package drbd

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// When the full sync of a new disk begins, the disk takes an old UUID from its source. If it later reconnects, a second
// source can find that UUID in another bitmap and send only the blocks written since (drbd_receiver.c,
// SYNC_TARGET_CLEAR_BITMAP). Data from a snapshot or a backup is older. Only the kernel log shows such a handshake.

var (
	volumeLogLine = regexp.MustCompile(`drbd ([^ /]+)/(\d+) drbd\d+(?: [^ ]+)?: (.*)`)
	// withoutHistory matches the UUIDs of a disk that has never completed a resync or left its first generation.
	withoutHistory = regexp.MustCompile(`^self (\w{16}):(\w{16}):0{16}:0{16} bits:\d+ flags:([0-9A-F]+)`)
)

// uuidFlagInconsistent is UUID_FLAG_INCONSISTENT in the flags of a handshake.
const uuidFlagInconsistent = 4

// shortenedFirstSyncs returns the disks that have taken another bitmap for their first sync since they were attached.
func shortenedFirstSyncs(log string) map[diskID]bool {
	out, isNew := map[diskID]bool{}, map[diskID]bool{}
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
			isNew[id] = awaitsFullSync(text)
		case strings.HasPrefix(text, "Resync source provides bitmap") && isNew[id]:
			out[id] = true
		}
	}
	return out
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
	shortened map[diskID]bool
}

func (f *firstSyncs) observe(e Event) {
	if drbd.IsSyncTarget(e.Fields["replication"]) {
		f.isCurrent = false
	}
}

// findShortenedFirstSyncs reads the kernel log if a resync has begun, or until the disks that it has found are attached
// again. If that fails, the next scan tries again.
func (l *Layer) findShortenedFirstSyncs(ctx context.Context, h hostio.Host, states map[string]State) {
	l.mu.Lock()
	isDue := !l.firstSyncs.isCurrent || len(l.firstSyncs.shortened) > 0
	l.firstSyncs.isCurrent = true
	if len(states) == 0 {
		l.firstSyncs.shortened = nil
	}
	l.mu.Unlock()
	if !isDue || len(states) == 0 {
		return
	}
	log, err := kernelLog(ctx, h)
	shortened := shortenedFirstSyncs(log)
	maps.DeleteFunc(shortened, func(id diskID, _ bool) bool {
		_, exists := states[id.resource].Devices[id.volume]
		return !exists
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.firstSyncs.isCurrent = false
		return
	}
	l.firstSyncs.shortened = shortened
}

// shortenedVolumes returns the volumes of a resource that must repeat their first sync. It forgets those that have
// no disk any more.
func (l *Layer) shortenedVolumes(w *DesiredState) (volumes []int) {
	me, _ := w.Resource.localNode()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range w.Resource.Volumes {
		id := diskID{w.Resource.Name, v.Number}
		if me.Diskless {
			delete(l.firstSyncs.shortened, id)
		}
		if l.firstSyncs.shortened[id] {
			volumes = append(volumes, v.Number)
		}
	}
	return volumes
}

// detachShortenedSyncs detaches the disks whose first sync was shortened, because DRBD can invalidate neither a Primary
// nor the target of a running resync. The next plan continues with restartShortenedSync.
func (p *planner) detachShortenedSyncs() error {
	for _, v := range p.w.Resource.volumes() {
		if !slices.Contains(p.o.ShortenedFirstSyncs, v.Number) || !p.isAttached(v.Number) {
			continue
		}
		if len(p.o.peersWithData(v.Number)) == 0 {
			p.reportUnapplied(fmt.Sprintf("The first sync of volume %d was incomplete, and is repeated when an "+
				"up-to-date peer is connected. Do not use the volume until then.", v.Number))
			continue
		}
		p.addCommand(provider.EffectModify,
			fmt.Sprintf("detach the disk of volume %d, whose first sync a reconnect has shortened", v.Number),
			"drbdsetup", "detach", strconv.Itoa(v.Minor))
		p.stop = true
	}
	return nil
}

// restartShortenedSync makes a detached disk receive all data again.
func (p *planner) restartShortenedSync(v Volume, m Metadata) {
	if !slices.Contains(p.o.ShortenedFirstSyncs, v.Number) {
		return
	}
	why := fmt.Sprintf("repeat the first sync of volume %d, which a reconnect has shortened", v.Number)
	p.addCommand(provider.EffectModify, why, p.metaCommand(v, "invalidate")...)
	if hasOldUUID := len(m.History) == 0; hasOldUUID {
		gi := drbd.SetGI{NodeID: p.localNode().NodeID, Arg: drbd.JustCreated.String()}
		p.addCommand(provider.EffectModify, why, p.setGICommand(v, gi)...)
	}
}
