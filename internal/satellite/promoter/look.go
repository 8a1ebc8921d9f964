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

// exitUnknown is drbdsetup's code for a resource that the kernel does not have.
const exitUnknown = 10

// look gives what the promoter needs to know; known is false where the kernel does not
// have the resource.
func look(ctx context.Context, h hostio.Host, resource string) (seen reactor.Seen, known bool, err error) {
	s, known, err := state(ctx, h, resource)
	if !known || err != nil {
		return seen, false, err
	}
	return view(s), true, nil
}

// state asks DRBD for the present state of a resource.
func state(ctx context.Context, h hostio.Host, resource string) (s drbdlayer.State, known bool, err error) {
	c := hostio.Command("drbdsetup", "events2", "--now", "--full", "--statistics", resource)
	r, err := h.Run(ctx, c)
	if err != nil {
		return s, false, fmt.Errorf("look at resource %s: %w", resource, err)
	}
	if r.ExitCode == exitUnknown {
		return s, false, nil
	}
	if r.ExitCode != 0 {
		return s, false, fmt.Errorf("look at resource %s: %w", resource, &hostio.ExitError{Cmd: c, Result: r})
	}
	return drbdlayer.ReadEvents(string(r.Stdout)).State(resource)
}

// worst orders the states of disks as drbd-reactor does, the best first; others are worse.
func worst() []string {
	return []string{drbd.DiskUpToDate, drbd.DiskConsistent, drbd.DiskOutdated, drbd.DiskInconsistent}
}

// view is what the promoter needs to know of a resource's state.
func view(s drbdlayer.State) reactor.Seen {
	seen := reactor.Seen{Primary: s.Role == drbd.RolePrimary, MayPromote: s.MayPromote == drbd.Yes, Quorum: true}
	seen.Suspended = s.Suspended.Quorum || s.Suspended.NoData
	order, rank := worst(), -1
	for _, d := range s.Devices {
		seen.Quorum = seen.Quorum && d.Quorum != drbd.No
		seen.DiskLost = seen.DiskLost || d.Disk == drbd.DiskFailed || d.Disk == drbd.DiskDiskless && d.Client == drbd.No
		n := slices.Index(order, d.Disk)
		if n < 0 {
			n = len(order)
		}
		if n > rank {
			rank, seen.Disk = n, d.Disk
		}
	}
	for _, l := range s.Connections {
		p := reactor.Peer{Name: l.Name, Connected: l.Connection == drbd.Connected, Good: len(l.Volumes) > 0}
		for _, v := range l.Volumes {
			p.Good = p.Good && v.Disk == drbd.DiskUpToDate
		}
		seen.Peers = append(seen.Peers, p)
	}
	return seen
}

// Primary is the node where a resource is promoted; empty for none that this node sees.
func Primary(ctx context.Context, h hostio.Host, resource string) (string, error) {
	s, _, err := state(ctx, h, resource)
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

// NodeName is the machine's name, by which DRBD's configuration and lists of preferred nodes
// call it; empty where the kernel does not tell.
func NodeName(ctx context.Context, h hostio.Host) string {
	data, err := h.ReadFile(ctx, "/proc/sys/kernel/hostname")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}
