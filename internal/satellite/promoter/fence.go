package promoter

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/portblock"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// fencePollInterval is the interval at which DRBD is polled while a stop blocks the supervisor.
const fencePollInterval = time.Second

// fenceIfSuspended fences the services if their I/O is suspended, and reports whether it did. A gateway
// target is fenced even if drbd-reactor started it, because drbd-reactor's stop would wait for the I/O.
func (s *supervisor) fenceIfSuspended(ctx context.Context, seen reactor.Observation) bool {
	started := s.startedConfig()
	if started == nil && !s.cfg.IsGatewayTarget {
		return false
	}
	w := worker{cfg: cmp.Or(started, s.cfg), host: s.host, log: s.log}
	if !w.cfg.MustFence(seen) {
		return false
	}
	if s.state.Phase == reactor.Starting {
		s.cancel() // The start must not reopen the ports.
	}
	w.fence(ctx)
	return true
}

// fenceDuring runs stop, and fences the services if their I/O is suspended before it returns. It
// reports whether they were fenced.
func (w worker) fenceDuring(ctx context.Context, stop func()) (fenced bool) {
	polling, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for sleep(polling, fencePollInterval); polling.Err() == nil; sleep(polling, fencePollInterval) {
			if seen, _, err := observeResource(polling, w.host, w.cfg.Resource); err == nil && w.cfg.MustFence(seen) {
				w.fence(ctx)
				fenced = true
			}
		}
	})
	stop()
	cancel()
	wg.Wait()
	return fenced
}

// fence disconnects the clients and only then fails the suspended I/O. A client that loses its connection
// retries on the next node, whereas an I/O error makes its file system read-only.
//
// The I/O is failed even if a client could not be disconnected. Otherwise the services could never stop, and
// on-drbd-demote-failure would never apply.
func (w worker) fence(ctx context.Context) {
	w.log.Warn("I/O is suspended; disconnecting clients before failing it")
	for _, e := range slices.Backward(w.cfg.Start) {
		if !admitsClients(e.Agent) {
			continue
		}
		w.stopEntries(ctx, []reactor.Entry{{Agent: portblock.WithoutTickle(e.Agent)}})
		if err := portblock.Abort(ctx, w.host, e.Agent); err != nil {
			w.log.Warn("failed to abort client connections", "err", err)
		}
	}
	if _, err := hostio.RunChecked(ctx, w.host,
		hostio.Command("drbdsetup", "secondary", "--force", w.cfg.Resource)); err != nil {
		w.log.Error("forced demotion failed; I/O stays suspended", "err", err)
		return
	}
	if err := w.renewConnections(ctx); err != nil {
		w.log.Error("replicas may differ in unacknowledged writes; scrub them when they are connected", "err", err)
	}
	if !slices.ContainsFunc(w.cfg.Start, isNFSServer) {
		return
	}
	if err := detachNFSState(ctx, w.host); err != nil {
		w.log.Warn("failed to unmount the NFS server's state directory", "err", err)
	}
}

// renewConnections recreates the connections to peers that are missing the writes that were just failed.
//
// These writes are on the local disk only, and are marked as out of sync. If no other node becomes Primary,
// the data generation stays the same. When the existing connection is then reestablished, DRBD 9.3.3 clears
// the out-of-sync bits ("no-sync by rule=reconnected"), because it expects the Primary to resend the writes.
// On a newly created connection, DRBD resynchronizes the blocks instead ("rule=lost-quorum").
func (w worker) renewConnections(ctx context.Context) error {
	s, _, err := queryState(ctx, w.host, w.cfg.Resource)
	if err != nil {
		return err
	}
	var commands []hostio.Cmd
	for _, id := range slices.Sorted(maps.Keys(s.Connections)) {
		if isMissingWrites(s.Connections[id]) {
			commands = append(commands, hostio.Command("drbdsetup", "del-peer", w.cfg.Resource, strconv.Itoa(id)))
		}
	}
	if len(commands) == 0 {
		return nil
	}
	for _, c := range append(commands, hostio.Command("drbdadm", "adjust", "--skip-disk", w.cfg.Resource)) {
		_, cmdErr := hostio.RunChecked(ctx, w.host, c)
		err = errors.Join(err, cmdErr)
	}
	return err
}

// isMissingWrites reports whether DRBD is trying to reconnect to a peer that may be out of sync.
func isMissingWrites(l drbdlayer.Link) bool {
	if l.Connection == drbd.Connected || l.Connection == drbd.StandAlone {
		return false
	}
	for _, v := range l.Volumes {
		if v.OutOfSyncKiB != 0 {
			return true
		}
	}
	return false
}

// admitsClients reports whether an agent adds a service address or opens a port.
func admitsClients(a *reactor.Agent) bool {
	return a != nil && (a.Type == "IPaddr2" || portblock.OpensPort(a))
}

func isNFSServer(e reactor.Entry) bool { return e.Agent != nil && e.Agent.Type == "nfsserver" }
