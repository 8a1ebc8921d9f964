package drbd

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Suspend gives the commands that hold back and let go all writes to a resource's devices.
// DRBD suspends the whole resource, whichever of its minors is named.
func (l *Layer) Suspend(r *link.Resource) (suspend, resume hostio.Cmd, ok bool) {
	if r.DRBD == nil || len(r.DRBD.Volumes) == 0 || r.Inactive || r.Delete {
		return hostio.Cmd{}, hostio.Cmd{}, false
	}
	minor := strconv.Itoa(r.DRBD.Volumes[0].Minor)
	return hostio.Command("drbdsetup", "suspend-io", minor), hostio.Command("drbdsetup", "resume-io", minor), true
}

// Freezes implements layer.Suspender. From DRBD 9.3.0 on, suspend-io freezes the file system. If that is frozen
// already, older kernels refuse, and drbdsetup exits with 0 although nothing is suspended.
func (l *Layer) Freezes(ctx context.Context, h hostio.Host) bool {
	text, err := h.ReadFile(ctx, "/proc/drbd")
	if err != nil {
		return false
	}
	v, err := ParseProcDRBD(string(text))
	return err == nil && v.AtLeast(drbd.Version{Major: 9, Minor: 3})
}

// Quiet tells whether no write to a resource is under way any more, neither to the disk of
// this node nor to a peer: what was begun before it was suspended still comes to its end.
//
// Same has the nodes whose disks hold the same data then, as their kernels agree.
func (l *Layer) Quiet(ctx context.Context, h hostio.Host, r *link.Resource) (quiet bool, same []string, err error) {
	res, err := hostio.Must(ctx, h, hostio.Command("drbdsetup", "status", r.Name, "--json", "--verbose", "--statistics"))
	if err != nil {
		return false, nil, err
	}
	states, err := ParseStatus(res.Stdout)
	if err != nil {
		return false, nil, err
	}
	s, ok := states[r.Name]
	if !ok || !s.Suspended.User {
		return false, nil, fmt.Errorf("DRBD does not show resource %s as suspended; if you have frozen its file system, thaw it", r.Name)
	}
	for _, d := range s.Devices {
		if d.UpperPend > 0 || d.LowerPend > 0 {
			return false, nil, nil
		}
	}
	for _, c := range s.Connections {
		if c.APInFlight > 0 {
			return false, nil, nil
		}
	}
	return true, alike(r.DRBD, &s, verifyLogs(ctx, h, &s)), nil
}

// alike has the nodes whose disks are known to hold the same data, the own node included;
// none where the own data is not up to date.
func alike(d *link.DRBD, s *State, logs map[peerVolume]verifyLog) []string {
	for _, v := range d.Volumes {
		if s.Devices[v.Number].Disk != drbd.DiskUpToDate {
			return nil
		}
	}
	var out []string
	for _, n := range d.Nodes {
		if n.NodeID == s.NodeID || inSync(s, n.NodeID, d.Volumes, logs) {
			out = append(out, n.Name)
		}
	}
	return out
}

// inSync reports whether a peer has all data of all volumes. Out-of-sync marks count as stale unless a
// verification has found differences, or the kernel log cannot be read.
func inSync(s *State, peer int, volumes []link.DRBDVolume, logs map[peerVolume]verifyLog) bool {
	l := s.Connections[peer]
	return l.Connection == drbd.Connected && !slices.ContainsFunc(volumes, func(v link.DRBDVolume) bool {
		p := l.Volumes[v.Number]
		log, readable := logs[peerVolume{peer, v.Number}]
		mayDiffer := p.OutOfSyncKiB != 0 && (!readable || log.differs)
		return p.Disk != drbd.DiskUpToDate || !isEstablished(p) || mayDiffer
	})
}
