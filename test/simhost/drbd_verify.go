package simhost

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// verifyCommand models verify and invalidate-remote.
func (l *drbdLink) verifyCommand(c hostio.Cmd, o options) hostio.Result {
	nr, err := strconv.Atoi(o.args[len(o.args)-1])
	if err != nil || len(o.args) != 4 {
		return notModeled(c, "a command without a volume")
	}
	if l.peerDisk(nr) != diskUpToDate || l.res.vols[nr].disk != diskUpToDate {
		return l.res.stateError(-15, "Need a connection to start verify or resync")
	}
	if o.args[0] == "verify" {
		l.verify(l.peerEnd(), nr, cmp.Or(o.values["start"], "0"))
	} else {
		l.startSync(l.peerEnd(), nr, o.values["reset-bitmap"] != "no")
	}
	l.res.d.m.noteChange()
	return ok("")
}

// verify records the differences in the out-of-sync bitmaps of both nodes. Like DRBD, it never clears a bit.
// All simulated data is in the first block.
func (l *drbdLink) verify(o *drbdLink, nr int, startSector string) {
	l.logf(nr, "Starting Online Verify from sector %s", startSector)
	local, remote := l.res.vols[nr].lowerContent(), o.res.vols[nr].lowerContent()
	entries := map[string]string{}
	maps.Copy(entries, local.all())
	maps.Copy(entries, remote.all())
	for _, end := range []*drbdLink{l, o} {
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			if startSector == "0" && key != keyDRBD && local.Get(key) != remote.Get(key) {
				end.res.vols[nr].md.setOutOfSync(end.peerID, key)
				end.logf(nr, "Out of sync: start=0, size=8 (sectors)")
			}
		}
		end.logf(nr, "Online verify done (total 1 sec; paused 0 sec; 4 K/sec)")
	}
}

// SetOutOfSync marks the user data of a volume as out of sync with a peer although it is identical, as DRBD
// 9.3.3 may do after a paused resync.
func (d *DRBD) SetOutOfSync(resource string, volume, peerID int) {
	d.net.change(func() { d.res[resource].vols[volume].md.setOutOfSync(peerID, KeyUserData) })
}

// Corrupt changes the user data on the disk of a volume without DRBD's knowledge.
func (d *DRBD) Corrupt(resource string, volume int, data string) {
	d.net.change(func() { d.res[resource].vols[volume].lowerContent().Set(KeyUserData, data) })
}

// emitReplication emits a replication state at once, because it may end before the network has settled.
func (l *drbdLink) emitReplication(nr int, state string) {
	d := l.res.d
	for _, line := range l.res.eventLines() {
		isPeer := strings.Contains(line.key, fmt.Sprintf("peer-node-id:%d ", l.peerID))
		key := line.object + " " + line.key
		if isPeer && strings.HasSuffix(line.key, fmt.Sprint("volume:", nr)) {
			if d.reported[key] == "" {
				d.emit("create " + line.String())
			}
			d.reported[key] = strings.Replace(line.String(), "replication:"+l.vols[nr].repl, "replication:"+state, 1)
			d.emit("change " + d.reported[key])
		}
	}
}

// ResyncFrom copies the user data of a volume from a peer, as DRBD does with the surroundings of the blocks that were
// written during an outage.
func (d *DRBD) ResyncFrom(resource string, volume, peerID int) {
	d.net.change(func() {
		l := d.res[resource].links[peerID]
		l.peerEnd().startSync(l, volume, true)
	})
}
