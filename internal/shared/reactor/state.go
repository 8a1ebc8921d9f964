package reactor

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Phase is the state of a resource's services on one node.
type Phase string

// Phases of the services on a node.
const (
	// Idle means that the services do not run on this node and there is no reason to start them.
	Idle Phase = "standby"
	// Waiting means that the resource may be promoted, but better nodes get a head start.
	Waiting Phase = "waiting"
	// Starting means that the resource is being promoted and the services are being started.
	Starting Phase = "starting"
	// Active means that the services run on this node.
	Active Phase = "active"
	// Frozen means that the services are frozen until quorum returns.
	Frozen Phase = "frozen"
	// Stopping means that the services are being stopped and the resource is being demoted.
	Stopping Phase = "stopping"
)

// Observation is a node's view of a resource at one point in time.
type Observation struct {
	// Node is the name of the local node, as it appears in the list of preferred nodes.
	Node string
	// Primary is set if the resource is promoted on this node, and MayPromote if it could be promoted.
	Primary, MayPromote bool
	// Quorum is set if the node has quorum or if quorum is disabled.
	Quorum bool
	// Suspended is set if DRBD suspends I/O because it has no quorum or no up-to-date data.
	Suspended bool
	// Disk is the worst DRBD disk state among the local volumes.
	Disk string
	// DiskLost is set if the node should have a disk but is running without it.
	DiskLost bool
	Peers    []Peer
	// FailedEntry is the name of a service that has stopped unexpectedly; empty if there is none.
	FailedEntry string
	// BlockedReason is why the services must not run on this node; empty if they may.
	BlockedReason string
}

// Peer is another node that has a replica of the resource.
type Peer struct {
	Name      string
	Connected bool
	// UpToDate is set if all disks of the peer are UpToDate.
	UpToDate bool
}

// State is the state that a node keeps for the services of one resource. The zero State is the state of a
// node that has just started.
type State struct {
	Phase Phase
	// Since is when the resource became promotable. It is set only in phase Waiting.
	Since time.Time
	// NotBefore delays the next start after a failure.
	NotBefore time.Time
	// Failures counts the consecutive failed starts.
	Failures int
	// UpToDatePeers lists the peers that were UpToDate in the previous observation. When a more preferred
	// peer becomes UpToDate, the node stops the services so that they move to that peer.
	UpToDatePeers []string
	// StopReason is the reason for the latest stop.
	StopReason string
}

// Action is what a node must do next.
type Action string

// Actions that State.Next returns.
const (
	Nothing Action = ""
	Start   Action = "start"
	Stop    Action = "stop"
	Freeze  Action = "freeze"
	Thaw    Action = "thaw"
)

// Outcome is the result of a start.
type Outcome int

// Outcomes of a start.
const (
	// Done means that all services are running.
	Done Outcome = iota
	// Refused means that DRBD let another node promote the resource.
	Refused
	// Failed means that a service did not start. The services before it were stopped again.
	Failed
)

// Delays after an unsuccessful start.
const (
	refusedDelay = time.Second
	failedDelay  = 20 * time.Second
	maxDelay     = time.Minute
)

// Resume returns the state for a node on which services are already running when the satellite starts. The
// node then starts the services that are missing.
func Resume(obs Observation) State { return State{Phase: Starting, UpToDatePeers: obs.upToDatePeers()} }

// Next returns the next state and the action to perform. While a start or a stop is in progress, the action
// is Nothing, except that Stop can abort a start.
func (s State) Next(cfg *Service, obs Observation, now time.Time) (State, Action) {
	switch s.Phase {
	case Stopping:
		return s, Nothing
	case Starting:
		if reason := obs.mandatoryStopReason(); reason != "" {
			return s.stop(reason)
		}
		s.UpToDatePeers = obs.upToDatePeers()
		return s, Nothing
	case Active:
		return s.nextWhileActive(cfg, obs, now)
	case Frozen:
		switch {
		case obs.BlockedReason != "":
			return s.stop(obs.BlockedReason)
		case !obs.Primary:
			return s.stop("another node has taken over the resource")
		case obs.Quorum:
			s.Phase = Active
			return s, Thaw
		}
		return s, Nothing
	}
	return s.nextWhileIdle(cfg, obs, now)
}

// nextWhileIdle decides whether to start the services on this node.
func (s State) nextWhileIdle(cfg *Service, obs Observation, now time.Time) (State, Action) {
	if !obs.MayPromote || obs.BlockedReason != "" {
		s.Phase, s.Since = Idle, time.Time{}
		return s, Nothing
	}
	if s.Phase != Waiting {
		s.Phase, s.Since = Waiting, now
	}
	if now.Before(s.StartTime(cfg, obs)) {
		return s, Nothing
	}
	s.Phase, s.UpToDatePeers = Starting, obs.upToDatePeers()
	return s, Start
}

// StartTime returns when a waiting node starts the services, unless another node is faster.
func (s State) StartTime(cfg *Service, obs Observation) time.Time {
	due := s.Since.Add(promoteDelay(cfg, obs))
	if s.NotBefore.After(due) {
		return s.NotBefore
	}
	return due
}

// promoteDelay gives nodes with better data and preferred nodes a head start. It also gives an unreachable
// peer time to stop the services that it may still be running.
func promoteDelay(cfg *Service, obs Observation) time.Duration {
	p := time.Duration((diskDelaySeconds(obs.Disk)+cfg.rank(obs.Node))*cfg.DelayFactor) * time.Second
	peerUnreachable := slices.ContainsFunc(obs.Peers, func(p Peer) bool { return !p.Connected })
	if peerUnreachable {
		return cfg.GracePeriod + p // adding p keeps the best node first
	}
	return p
}

// diskDelaySeconds returns a delay in seconds. The values match drbd-reactor's, so that nodes running either
// implementation can compete for the same resource.
func diskDelaySeconds(disk string) int {
	switch disk {
	case drbd.DiskUpToDate:
		return 0
	case drbd.DiskConsistent:
		return 1
	case drbd.DiskOutdated:
		return 2
	case drbd.DiskInconsistent:
		return 3
	}
	return 6
}

// rank returns the position of a node in the list of preferred nodes. Unlisted nodes rank last.
func (cfg *Service) rank(node string) int {
	if i := slices.Index(cfg.PreferredNodes, node); i >= 0 {
		return i
	}
	return len(cfg.PreferredNodes)
}

// nextWhileActive decides whether the running services must be stopped or frozen.
func (s State) nextWhileActive(cfg *Service, obs Observation, now time.Time) (State, Action) {
	before := s.UpToDatePeers
	s.UpToDatePeers = obs.upToDatePeers()
	lostQuorum := obs.Primary && !obs.Quorum
	switch {
	case obs.BlockedReason == "" && lostQuorum && cfg.FreezeOnQuorumLoss:
		s.Phase = Frozen
		return s, Freeze
	case obs.mandatoryStopReason() != "":
		return s.stop(obs.mandatoryStopReason())
	case !obs.Primary:
		return s.stop("the resource is no longer Primary on this node")
	case obs.FailedEntry != "" && !cfg.TolerateFailure:
		s.NotBefore = now.Add(failedDelay)
		return s.stop(obs.FailedEntry + " is no longer running")
	case cfg.FailOverOnDetach && obs.DiskLost && len(s.UpToDatePeers) > 0:
		s.NotBefore = now.Add(failedDelay)
		return s.stop("the node's disk has failed")
	case cfg.PreferAtStart:
		return s, Nothing
	}
	for _, peer := range s.UpToDatePeers {
		if cfg.rank(peer) < cfg.rank(obs.Node) && !slices.Contains(before, peer) {
			s.NotBefore = now.Add(failedDelay)
			return s.stop("node " + peer + " is preferred and is UpToDate again")
		}
	}
	return s, Nothing
}

// mandatoryStopReason returns why the services must stop regardless of the configuration, or "" if they need
// not.
func (obs Observation) mandatoryStopReason() string {
	switch {
	case obs.BlockedReason != "":
		return obs.BlockedReason
	case !obs.Quorum:
		return "quorum is lost"
	}
	return ""
}

// MustFence reports whether the services must be disconnected from their clients and their I/O must be
// failed. This is needed because services cannot stop while their I/O is suspended, and their IP address
// would then conflict with the same address on the next Primary.
//
// A gateway target is fenced whenever its I/O is suspended. Other services are fenced only after the loss of
// quorum; while they have quorum, they wait for the data to become accessible again.
func (cfg *Service) MustFence(obs Observation) bool {
	stuck := obs.Primary && obs.Suspended
	allowed := cfg.ForceSecondary && !cfg.FreezeOnQuorumLoss
	required := cfg.IsGatewayTarget || !obs.Quorum
	return stuck && allowed && required
}

func (s State) stop(reason string) (State, Action) {
	s.Phase, s.StopReason = Stopping, reason
	return s, Stop
}

// upToDatePeers returns the peers that could take over the services immediately.
func (obs Observation) upToDatePeers() (names []string) {
	for _, p := range obs.Peers {
		if p.Connected && p.UpToDate {
			names = append(names, p.Name)
		}
	}
	return names
}

// AfterStart returns the state after a start has ended with the given outcome.
func (s State) AfterStart(o Outcome, now time.Time) State {
	if s.Phase != Starting {
		return s // the start was aborted
	}
	switch o {
	case Done:
		s.Phase, s.Failures, s.NotBefore = Active, 0, time.Time{}
		return s
	case Refused:
		s.NotBefore = now.Add(refusedDelay)
	case Failed:
		s.Failures++
		s.NotBefore = now.Add(min(time.Duration(s.Failures)*failedDelay, maxDelay))
	}
	s.Phase = Idle
	return s
}

// AfterStop returns the state after the services have stopped.
func (s State) AfterStop() State {
	s.Phase = Idle
	return s
}
