package drbd

// DRBD gives up a connection for good if a TLS handshake fails, for example because tlshd was being restarted. The
// satellite itself tries again, because the controller may be down. Only the kernel log tells such a connection
// from one that an administrator or a split brain has left StandAlone.

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// readFailedHandshakes returns the node IDs of the TLS connections that are StandAlone after a failed handshake.
func readFailedHandshakes(ctx context.Context, h hostio.Host, s *State, hasTLS map[int]bool) []int {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Connections)), func(id int) bool {
		return !hasTLS[id] || s.Connections[id].Connection != drbd.StandAlone
	})
	if len(ids) == 0 {
		return nil
	}
	log, err := kernelLog(ctx, h)
	if err != nil {
		return nil // the controller's doctor still reconnects
	}
	return slices.DeleteFunc(ids, func(id int) bool { return !hasFailedToConnect(log, s.Name, s.Connections[id].Name) })
}

// hasFailedToConnect reports whether the last attempt to connect ended before DRBD's own handshake.
func hasFailedToConnect(log, resource, peer string) (hasFailed bool) {
	prefix := "drbd " + resource + " " + peer + ": "
	for line := range strings.Lines(log) {
		if _, text, found := strings.Cut(line, prefix); found {
			isNewAttempt := strings.Contains(text, "-> Connect") || strings.Contains(text, "-> Unconnected")
			hasFailed = (hasFailed && !isNewAttempt) || strings.HasPrefix(text, "Failed to initiate connection")
		}
	}
	return hasFailed
}

// retryHandshakes connects again to the peers in ObservedState.FailedHandshakes.
func (p *planner) retryHandshakes() error {
	for _, n := range p.w.Resource.linkedPeers() {
		if !slices.Contains(p.o.FailedHandshakes, n.NodeID) {
			continue
		}
		p.out.FailedHandshakes = append(p.out.FailedHandshakes, n.Name)
		p.out.rescanWithin(reconnectBackoff)
		// Other steps may connect too. While a disk is being detached, StandAlone isolates a peer on purpose.
		if len(p.out.Steps) > 0 || p.w.MayKeepDisk || slices.Contains(p.w.RecentReconnects, n.NodeID) {
			continue
		}
		p.out.ReconnectedPeers = append(p.out.ReconnectedPeers, n.NodeID)
		p.addCommand(provider.EffectModify, "repeat the TLS handshake with "+n.Name,
			"drbdsetup", "connect", p.w.Resource.FullName(), strconv.Itoa(n.NodeID))
	}
	return nil
}
