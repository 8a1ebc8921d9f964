package simhost

import (
	"strconv"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// storage is the thin volume or the image at the bottom of a device stack.
type storage interface {
	allocatedBytes() int64
	// allocate makes at least the given amount allocated. It fails if the pool is too small.
	allocate(bytes int64) error
}

// allocateForResync allocates what a resync from source writes, and reports whether that fits. Only without a layer
// between DRBD and its storage do unallocated blocks stay unallocated.
func (v *drbdVol) allocateForResync(source *drbdVol, isFull bool) bool {
	to, isPlain := v.storage()
	from, isSourcePlain := source.storage()
	switch {
	case to == nil:
		return true
	case isFull && (!isPlain || !isSourcePlain):
		return to.allocate(v.sizeKiB<<10) == nil
	case from == nil:
		return true
	}
	return to.allocate(from.allocatedBytes()) == nil
}

// storage returns nil if the space of the volume is reserved in advance.
func (v *drbdVol) storage() (_ storage, isPlain bool) {
	m := v.res.d.m
	isPlain = true
	for dev := m.findDevice(v.lower); dev != nil; dev, isPlain = m.findDevice(dev.Parents[0]), false {
		if dev.loop != nil {
			return imageStorage{m, dev.loop}, isPlain
		}
		if dev.thin != nil || dev.Type == "lvm" || len(dev.Parents) == 0 {
			return dev.thin, isPlain
		}
	}
	return nil, isPlain
}

type imageStorage struct {
	m    *Machine
	loop *loop
}

func (s imageStorage) allocatedBytes() int64 { return s.loop.node.alloc }

func (s imageStorage) allocate(bytes int64) error {
	return s.m.files.setAlloc(s.loop.node, max(s.loop.node.alloc, bytes))
}

type thinStorage struct{ v *logVol }

func (s thinStorage) allocatedBytes() int64 { return s.v.grownBytes }

func (s thinStorage) allocate(bytes int64) error {
	free, needed := s.v.pool.size, max(0, bytes-s.v.grownBytes)
	for _, o := range s.v.vg.lvs {
		if o.pool == s.v.pool {
			free -= o.mappedBytes()
		}
	}
	s.v.grownBytes += min(needed, max(0, free))
	if needed > max(0, free) {
		return syscall.ENOSPC
	}
	return nil
}

// pauseSync implements "drbdsetup pause-sync" and "resume-sync".
func (l *drbdLink) pauseSync(c hostio.Cmd, o options) hostio.Result {
	if len(o.args) != 4 {
		return notModeled(c, "a command without a volume")
	}
	nr, _ := strconv.Atoi(o.args[3])
	p, pause := l.vols[nr], o.args[0] == "pause-sync"
	if p == nil || p.paused == pause {
		return fail(10, "%s: Failure: (134) Sync-pause flag is already set or cleared", l.res.name)
	}
	p.paused = pause
	// A Primary refuses a state change that costs it quorum, and drops the connection on which that has arrived.
	if peer := l.peer(); peer != nil {
		if v := peer.vols[nr]; v != nil && v.quorum && !v.hasQuorum() {
			peer.links[l.res.nodeID].disconnect(true)
		}
	}
	l.res.d.m.noteChange()
	return ok("")
}
