package reactor

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Phase is how far a node is with the services of one resource.
type Phase string

// Phases.
const (
	// Standby: the services are not here, and there is no reason to start them.
	Standby Phase = "standby"
	// Waiting: the resource may be promoted; better nodes are let go first.
	Waiting Phase = "waiting"
	// Starting: the resource is being promoted and the services are being started.
	Starting Phase = "starting"
	// Active: the services run here.
	Active Phase = "active"
	// Frozen: the services are held until the quorum is back.
	Frozen Phase = "frozen"
	// Stopping: the services are being stopped and the resource is let go.
	Stopping Phase = "stopping"
)

// Seen is what a node knows of a resource at one moment.
type Seen struct {
	// Node is the own name, as in the list of preferred nodes.
	Node string
	// Primary tells whether the resource is promoted here, MayPromote whether it could be.
	Primary, MayPromote bool
	// Quorum is also true where the resource needs none.
	Quorum bool
	// Suspended reports whether DRBD suspends I/O because it has no quorum or no up-to-date data.
	Suspended bool
	// Disk is the worst state of the own disks, as DRBD writes it.
	Disk string
	// DiskLost tells that the node should have a disk but works without.
	DiskLost bool
	Peers    []Peer
	// Broken is the service that has stopped by itself; empty for none.
	Broken string
	// Barred says why services must not run here; empty for nothing.
	Barred string
}

// Peer is another node of the resource.
type Peer struct {
	Name      string
	Connected bool
	// Good tells whether all its disks are up to date.
	Good bool
}

// State is what a node remembers about the services of one resource. The zero State is
// that of a node that has just started.
type State struct {
	Phase Phase
	// Since is when the resource became free to be promoted; for Waiting only.
	Since time.Time
	// NotBefore holds the next start back after a failure.
	NotBefore time.Time
	// Failures counts the starts that have failed since the last one that succeeded.
	Failures int
	// Good are the peers whose data were good already; one that is added may be preferred.
	Good []string
	// Why is the reason of the last stop.
	Why string
}

// Do is what a node is to do.
type Do string

// Things to do.
const (
	Nothing Do = ""
	Start   Do = "start"
	Stop    Do = "stop"
	Freeze  Do = "freeze"
	Thaw    Do = "thaw"
)

// Outcome is how a start has ended.
type Outcome int

// Outcomes.
const (
	// Done: everything runs.
	Done Outcome = iota
	// Refused: DRBD has let another node promote the resource.
	Refused
	// Failed: a service did not start; those before it were stopped again.
	Failed
)

// Pauses after a start that came to nothing.
const (
	refusedPause = time.Second
	failedPause  = 20 * time.Second
	maxPause     = time.Minute
)

// Resume is the state of a node where services run already when the satellite starts: it
// starts those that are missing.
func Resume(seen Seen) State { return State{Phase: Starting, Good: seen.good()} }

// Next tells what to do now. While a start or stop is under way the answer is Nothing,
// save that a start is broken off by Stop.
func (s State) Next(cfg *Service, seen Seen, now time.Time) (State, Do) {
	switch s.Phase {
	case Stopping:
		return s, Nothing
	case Starting:
		if why := seen.mustStop(); why != "" {
			return s.stop(why)
		}
		s.Good = seen.good()
		return s, Nothing
	case Active:
		return s.active(cfg, seen, now)
	case Frozen:
		switch {
		case seen.Barred != "":
			return s.stop(seen.Barred)
		case !seen.Primary:
			return s.stop("another node has taken the resource over")
		case seen.Quorum:
			s.Phase = Active
			return s, Thaw
		}
		return s, Nothing
	}
	return s.idle(cfg, seen, now)
}

// idle looks whether the services are to be started here.
func (s State) idle(cfg *Service, seen Seen, now time.Time) (State, Do) {
	if !seen.MayPromote || seen.Barred != "" {
		s.Phase, s.Since = Standby, time.Time{}
		return s, Nothing
	}
	if s.Phase != Waiting {
		s.Phase, s.Since = Waiting, now
	}
	if now.Before(s.Due(cfg, seen)) {
		return s, Nothing
	}
	s.Phase, s.Good = Starting, seen.good()
	return s, Start
}

// Due is when a node that waits starts the services, unless another one is faster.
func (s State) Due(cfg *Service, seen Seen) time.Time {
	due := s.Since.Add(pause(cfg, seen))
	if s.NotBefore.After(due) {
		return s.NotBefore
	}
	return due
}

// pause lets nodes with better data, or preferred ones, go first, and a peer that cannot
// be asked stop what it may still run.
func pause(cfg *Service, seen Seen) time.Duration {
	p := time.Duration((diskPause(seen.Disk)+cfg.rank(seen.Node))*cfg.PauseFactor) * time.Second
	away := slices.ContainsFunc(seen.Peers, func(p Peer) bool { return !p.Connected })
	if away {
		return cfg.Grace + p // the best node is still the first
	}
	return p
}

// diskPause is in seconds, as drbd-reactor has it: nodes with either take part in one race.
func diskPause(disk string) int {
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

// rank is a node's place in the list of preferred nodes.
func (cfg *Service) rank(node string) int {
	if i := slices.Index(cfg.Preferred, node); i >= 0 {
		return i
	}
	return len(cfg.Preferred)
}

// active looks whether running services have to go.
func (s State) active(cfg *Service, seen Seen, now time.Time) (State, Do) {
	before := s.Good
	s.Good = seen.good()
	switch {
	case seen.Barred == "" && seen.Primary && !seen.Quorum && cfg.Freeze:
		s.Phase = Frozen
		return s, Freeze
	case seen.mustStop() != "":
		return s.stop(seen.mustStop())
	case !seen.Primary:
		return s.stop("the resource is not promoted here any more")
	case seen.Broken != "" && !cfg.Lenient:
		s.NotBefore = now.Add(failedPause)
		return s.stop(seen.Broken + " does not run any more")
	case cfg.LeaveDisk && seen.DiskLost && len(s.Good) > 0:
		s.NotBefore = now.Add(failedPause)
		return s.stop("the node's disk has failed")
	case cfg.PreferAtStart:
		return s, Nothing
	}
	for _, peer := range s.Good {
		if cfg.rank(peer) < cfg.rank(seen.Node) && !slices.Contains(before, peer) {
			s.NotBefore = now.Add(failedPause)
			return s.stop("node " + peer + " is preferred and has good data again")
		}
	}
	return s, Nothing
}

// mustStop says why services cannot go on, whatever is configured.
func (seen Seen) mustStop() string {
	switch {
	case seen.Barred != "":
		return seen.Barred
	case !seen.Quorum:
		return "the quorum is lost"
	}
	return ""
}

// MustFence reports whether the services have to be cut off from their clients and their I/O failed.
// They cannot stop while their I/O is suspended, and their address would be in the way of the next
// Primary. Services other than targets wait for missing data as long as they have quorum.
func (cfg *Service) MustFence(seen Seen) bool {
	stuck := seen.Primary && seen.Suspended
	allowed := cfg.ForceSecondary && !cfg.Freeze
	return stuck && allowed && (cfg.Target || !seen.Quorum)
}

func (s State) stop(why string) (State, Do) {
	s.Phase, s.Why = Stopping, why
	return s, Stop
}

// good are the peers that could take the services over at once.
func (seen Seen) good() (names []string) {
	for _, p := range seen.Peers {
		if p.Connected && p.Good {
			names = append(names, p.Name)
		}
	}
	return names
}

// Started notes how a start has ended.
func (s State) Started(o Outcome, now time.Time) State {
	if s.Phase != Starting {
		return s // it was broken off
	}
	switch o {
	case Done:
		s.Phase, s.Failures, s.NotBefore = Active, 0, time.Time{}
		return s
	case Refused:
		s.NotBefore = now.Add(refusedPause)
	case Failed:
		s.Failures++
		s.NotBefore = now.Add(min(time.Duration(s.Failures)*failedPause, maxPause))
	}
	s.Phase = Standby
	return s
}

// Stopped notes that the services are not here any more.
func (s State) Stopped() State {
	s.Phase = Standby
	return s
}
