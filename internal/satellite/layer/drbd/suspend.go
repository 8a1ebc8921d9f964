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

// Suspend returns the commands that suspend and resume I/O on a resource. DRBD suspends the entire resource,
// no matter which of its minors is named.
func (l *Layer) Suspend(r *link.Resource) (suspend, resume hostio.Cmd, ok bool) {
	volumes := remainingVolumes(r)
	if len(volumes) == 0 || r.Inactive || r.Delete {
		return hostio.Cmd{}, hostio.Cmd{}, false
	}
	running := slices.IndexFunc(volumes, func(v link.DRBDVolume) bool { return !v.Adding })
	minor := strconv.Itoa(volumes[max(0, running)].Minor)
	return hostio.Command("drbdsetup", "suspend-io", minor), hostio.Command("drbdsetup", "resume-io", minor), true
}

// IsSuspended implements layer.Suspender.
func (l *Layer) IsSuspended(ctx context.Context, h hostio.Host, resource string) (bool, error) {
	tree, err := readKernelState(ctx, h)
	if err != nil {
		return false, err
	}
	state, _, err := tree.State(resource)
	return state.Suspended.User, err
}

// FreezesOnSuspend implements layer.Suspender. Since DRBD 9.3.0, suspend-io also freezes the file system, so
// the satellite must not freeze it first. If the file system is already frozen, older kernels reject the
// request, and drbdsetup exits with 0 although nothing is suspended.
func (l *Layer) FreezesOnSuspend(ctx context.Context, h hostio.Host) bool {
	text, err := h.ReadFile(ctx, "/proc/drbd")
	if err != nil {
		return false
	}
	v, err := ParseProcDRBD(string(text))
	return err == nil && v.AtLeast(drbd.Version{Major: 9, Minor: 3})
}

// CheckQuiesced reports whether a suspended resource has no more writes in flight, either to the local disk
// or to a peer. Writes that started before the suspension still complete.
//
// identical lists the nodes whose disks then hold the same data in the given volumes, according to their kernels.
func (l *Layer) CheckQuiesced(
	ctx context.Context, h hostio.Host, r *link.Resource, volumes []int,
) (quiesced bool, identical []string, err error) {
	res, err := hostio.RunChecked(ctx, h,
		hostio.Command("drbdsetup", "status", r.Name, "--json", "--verbose", "--statistics"))
	if err != nil {
		return false, nil, err
	}
	states, err := ParseStatus(res.Stdout)
	if err != nil {
		return false, nil, err
	}
	s, ok := states[r.Name]
	if !ok || !s.Suspended.User {
		return false, nil, fmt.Errorf("DRBD does not report resource %s as suspended; "+
			"if you have frozen its file system, thaw it", r.Name)
	}
	for _, d := range s.Devices {
		if d.UpperPending > 0 || d.LowerPending > 0 {
			return false, nil, nil
		}
	}
	for _, c := range s.Connections {
		if c.APInFlight > 0 {
			return false, nil, nil
		}
	}
	return true, nodesInSync(r, &s, volumes, differingVolumes(ctx, h, r.DRBD, &s)), nil
}

// differingVolumes returns the volumes whose out-of-sync marks must not be considered stale. There are none during
// a scrub, which needs a snapshot to check them, and then marks the snapshots of the damaged nodes as suspect.
func differingVolumes(ctx context.Context, h hostio.Host, d *link.DRBD, s *State) []peerVolume {
	switch {
	case d.Scrub != nil:
		return nil
	case d.MarksDiffer:
		return markedVolumes(s)
	}
	logs := readVerifyLogs(ctx, h, s)
	return slices.DeleteFunc(markedVolumes(s), func(at peerVolume) bool { return logs != nil && !logs[at].differs })
}

// nodesInSync returns the nodes, including the local node, whose disks are known to hold the same data. It
// returns nil if the local data is not UpToDate.
func nodesInSync(r *link.Resource, s *State, volumes []int, differing []peerVolume) []string {
	for _, number := range volumes {
		if s.Devices[number].Disk != drbd.DiskUpToDate {
			return nil
		}
	}
	var out []string
	for _, n := range r.DRBD.Nodes {
		if n.NodeID == s.NodeID || isPeerInSync(s, n.NodeID, volumes, differing) {
			out = append(out, n.Name)
		}
	}
	return out
}

// isPeerInSync reports whether a peer has all data of the volumes.
func isPeerInSync(s *State, peer int, volumes []int, differing []peerVolume) bool {
	l := s.Connections[peer]
	return l.Connection == drbd.Connected && !slices.ContainsFunc(volumes, func(number int) bool {
		p := l.Volumes[number]
		mayDiffer := p.OutOfSyncKiB < 0 || slices.Contains(differing, peerVolume{peer, number})
		return p.Disk != drbd.DiskUpToDate || !isEstablished(p) || mayDiffer
	})
}
