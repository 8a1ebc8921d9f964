package simhost

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// logf adds a line about one volume of a peer to the kernel log.
func (l *drbdLink) logf(nr int, format string, args ...any) {
	d := l.res.d
	prefix := fmt.Sprintf("[%d.000000] drbd %s/%d drbd%d %s: ", d.logged, l.res.name, nr, l.res.vols[nr].minor, l.name)
	d.log = append(d.log, prefix+fmt.Sprintf(format, args...)+"\n"...)
	d.logged++
}

// verifyCommand models verify and invalidate-remote.
func (l *drbdLink) verifyCommand(c hostio.Cmd, o options) hostio.Result {
	nr, err := strconv.Atoi(o.rest[len(o.rest)-1])
	if err != nil || len(o.rest) != 4 {
		return usage(c, "a command without a volume")
	}
	if l.peerDisk(nr) != diskUpToDate || l.res.vols[nr].disk != diskUpToDate {
		return l.res.stateError(-15, "Need a connection to start verify or resync")
	}
	if o.rest[0] == "verify" {
		l.verify(l.other(), nr)
	} else {
		l.startSync(l.other(), nr, o.set["reset-bitmap"] != "no")
	}
	l.res.d.m.changed()
	return ok("")
}

// verify marks the differences as out of sync on both nodes. Like DRBD, it never clears a mark.
func (l *drbdLink) verify(o *drbdLink, nr int) {
	l.logf(nr, "Starting Online Verify from sector 0")
	local, remote := l.res.vols[nr].lowerContent(), o.res.vols[nr].lowerContent()
	marks := map[string]string{}
	maps.Copy(marks, local.all())
	maps.Copy(marks, remote.all())
	for _, end := range []*drbdLink{l, o} {
		for _, mark := range slices.Sorted(maps.Keys(marks)) {
			if mark != markDRBD && local.Get(mark) != remote.Get(mark) {
				end.res.vols[nr].md.dirty(end.peerID, mark)
				end.logf(nr, "Out of sync: start=0, size=8 (sectors)")
			}
		}
		end.logf(nr, "Online verify done (total 1 sec; paused 0 sec; 4 K/sec)")
	}
}

// MarkStale marks the user data of a volume as out of sync with a peer although it is identical, as DRBD
// 9.3.3 may do after a paused resync.
func (d *DRBD) MarkStale(resource string, volume, peerID int) {
	d.net.change(func() { d.res[resource].vols[volume].md.dirty(peerID, MarkData) })
}

// Corrupt changes the user data on the disk of a volume without DRBD's knowledge.
func (d *DRBD) Corrupt(resource string, volume int, data string) {
	d.net.change(func() { d.res[resource].vols[volume].lowerContent().Set(MarkData, data) })
}
