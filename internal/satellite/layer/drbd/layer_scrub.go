package drbd

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// scrubRun is the execution of a scrub task.
type scrubRun struct {
	task link.ScrubTask
	// issued is set once the command has been planned.
	issued bool
	report link.ScrubReport
}

// planScrub adds the step of a scrub task if the plan has nothing else to do, and returns the task's report.
func (l *Layer) planScrub(task *link.ScrubTask, w *DesiredState, s *State, out *Outcome) *link.ScrubReport {
	l.mu.Lock()
	defer l.mu.Unlock()
	if task == nil {
		delete(l.scrubRuns, s.Name)
		return nil
	}
	run := l.scrubRuns[s.Name]
	if run.task.ID != task.ID {
		run = scrubRun{task: *task}
	}
	if isPending := run.report.ID != task.ID; isPending && len(out.Steps) == 0 && !s.Suspended.Any() {
		out.Steps = run.advance(w, s)
	}
	l.scrubRuns[s.Name] = run
	run.report.ResyncStamp = l.resyncStamp(s.Name)
	return &run.report
}

// advance returns the command that starts the task, or records its result once it has ended.
func (r *scrubRun) advance(w *DesiredState, s *State) []provider.Step {
	at := peerVolume{r.task.PeerID, r.task.Volume}
	peer := s.Connections[at.peer].Volumes[at.volume]
	reattaching := []string{"Detaching", drbd.DiskDiskless, "Attaching", diskNegotiating}
	switch {
	case r.task.Resync && s.Devices[at.volume].Disk == drbd.DiskInconsistent:
		r.issued = true // DRBD continues the resync after a reconnect, or a restart of the satellite
	case r.task.Full && r.issued && slices.Contains(reattaching, s.Devices[at.volume].Disk):
		// Wait until the disk of the Primary is attached again.
	case s.Connections[at.peer].Connection != drbd.Connected:
		r.end("the replicas are not connected")
	case peer.Replication != drbd.Established:
		// Wait for the running verification or resync.
	case peer.Disk != drbd.DiskUpToDate || s.Devices[at.volume].Disk != drbd.DiskUpToDate:
		r.end("a replica is not UpToDate")
	case r.task.Resync:
		return r.advanceResync(w, s, at)
	default:
		r.end("the task is not supported; upgrade the controller")
	}
	return nil
}

func (r *scrubRun) end(problem string) { r.report = link.ScrubReport{ID: r.task.ID, Problem: problem} }

func (r *scrubRun) advanceResync(w *DesiredState, s *State, at peerVolume) []provider.Step {
	peer := s.Connections[at.peer]
	switch {
	case r.task.Full && r.issued, !r.task.Full && peer.Volumes[at.volume].OutOfSyncKiB == 0:
		r.end("")
	case r.issued:
		r.end("blocks are still marked out of sync after the resync")
	case !mayResync(w, s, at):
		r.end("a resync could stop I/O, because both nodes are Primary or quorum-minimum-redundancy is set")
	case r.task.Full && s.Role == drbd.RolePrimary:
		r.issued = true
		return invalidatePrimarySteps(w, at.volume)
	default:
		r.issued = true
		return []provider.Step{r.resyncStep(s, at)}
	}
	return nil
}

func (r *scrubRun) resyncStep(s *State, at peerVolume) provider.Step {
	peer, id, volume := s.Connections[at.peer], strconv.Itoa(at.peer), strconv.Itoa(at.volume)
	why := "scrub: replace the data of volume " + volume + " with that of " + peer.Name
	argv := []string{"drbdsetup", "invalidate", strconv.Itoa(s.Devices[at.volume].Minor),
		"--sync-from-peer-node-id=" + id}
	if r.task.Equal {
		why = "scrub: clear the stale out-of-sync marks of volume " + volume + " toward " + peer.Name
		if peer.PeerRole != drbd.RolePrimary {
			argv = []string{"drbdsetup", "invalidate-remote", s.Name, id, volume}
		}
	}
	if !r.task.Full {
		argv = append(argv, "--reset-bitmap=no")
	}
	return refusableStep(why, hostio.Command(argv...))
}

// invalidatePrimarySteps marks the disk of a Primary as Inconsistent, which DRBD allows only while it is detached.
// The next plan attaches it again.
func invalidatePrimarySteps(w *DesiredState, volume int) []provider.Step {
	p := &planner{w: w}
	for _, v := range w.Resource.Volumes {
		if v.Number != volume {
			continue
		}
		// With EffectDetach, the agent would plan again, and the task would count as issued. DRBD itself refuses the
		// command unless a peer is UpToDate.
		p.addCommand(provider.EffectModify, fmt.Sprintf("scrub: detach the damaged disk of volume %d", volume),
			"drbdsetup", "detach", strconv.Itoa(v.Minor))
		for _, command := range []string{"apply-al", "invalidate"} {
			p.addCommand(provider.EffectModify, fmt.Sprintf("scrub: mark volume %d for a full resync", volume),
				p.metaCommand(v, command)...)
		}
	}
	return p.out.Steps
}
