package promoter

import (
	"context"
	"fmt"
	"slices"
	"strings"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// exitUnknownResource is drbdsetup's exit code for a resource that does not exist in the kernel.
const exitUnknownResource = 10

// observeResource returns the DRBD state that the promoter needs. known is false if the resource does not
// exist in the kernel.
func observeResource(
	ctx context.Context, h hostio.Host, resource string,
) (seen reactor.Observation, known bool, err error) {
	s, known, err := queryState(ctx, h, resource)
	if !known || err != nil {
		return seen, false, err
	}
	return summarize(s), true, nil
}

// queryState reads the current state of a resource from DRBD.
func queryState(ctx context.Context, h hostio.Host, resource string) (s drbdlayer.State, known bool, err error) {
	c := hostio.Command("drbdsetup", "events2", "--now", "--full", "--statistics", resource)
	r, err := h.Run(ctx, c)
	if err != nil {
		return s, false, fmt.Errorf("cannot query the state of resource %s: %w", resource, err)
	}
	if r.ExitCode == exitUnknownResource {
		return s, false, nil
	}
	if r.ExitCode != 0 {
		return s, false, fmt.Errorf("cannot query the state of resource %s: %w", resource, &hostio.ExitError{
			Cmd:    c,
			Result: r,
		})
	}
	return drbdlayer.ReadEvents(string(r.Stdout)).State(resource)
}

// diskStateOrder returns disk states from best to worst, in drbd-reactor's order. States that are not listed
// are worse.
func diskStateOrder() []string {
	return []string{drbd.DiskUpToDate, drbd.DiskConsistent, drbd.DiskOutdated, drbd.DiskInconsistent}
}

// summarize reduces a resource's DRBD state to the facts that the promoter needs.
func summarize(s drbdlayer.State) reactor.Observation {
	seen := reactor.Observation{Primary: s.Role == drbd.RolePrimary, MayPromote: s.MayPromote == drbd.Yes, Quorum: true}
	seen.Suspended = s.Suspended.Quorum || s.Suspended.NoData
	order, rank := diskStateOrder(), -1
	for _, d := range s.Devices {
		seen.Quorum = seen.Quorum && d.Quorum != drbd.No
		detached := d.Disk == drbd.DiskDiskless && d.Client == drbd.No
		seen.DiskLost = seen.DiskLost || d.Disk == drbd.DiskFailed || detached
		n := slices.Index(order, d.Disk)
		if n < 0 {
			n = len(order)
		}
		if n > rank {
			rank, seen.Disk = n, d.Disk
		}
	}
	for _, l := range s.Connections {
		p := reactor.Peer{Name: l.Name, Connected: l.Connection == drbd.Connected, UpToDate: len(l.Volumes) > 0}
		for _, v := range l.Volumes {
			p.UpToDate = p.UpToDate && v.Disk == drbd.DiskUpToDate
		}
		seen.Peers = append(seen.Peers, p)
	}
	return seen
}

// PrimaryNode returns the node on which a resource is Primary, or "" if this node sees no Primary.
func PrimaryNode(ctx context.Context, h hostio.Host, resource string) (string, error) {
	s, _, err := queryState(ctx, h, resource)
	if err != nil {
		return "", err
	}
	if s.Role == drbd.RolePrimary {
		return NodeName(ctx, h), nil
	}
	for _, l := range s.Connections {
		if l.PeerRole == drbd.RolePrimary {
			return l.Name, nil
		}
	}
	return "", nil
}

// NodeName returns the host name, which DRBD's configuration and preferred-nodes lists use. It returns "" if
// the name cannot be read.
func NodeName(ctx context.Context, h hostio.Host) string {
	data, err := h.ReadFile(ctx, "/proc/sys/kernel/hostname")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}
