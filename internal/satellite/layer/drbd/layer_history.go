package drbd

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// observeHistory records the effects of an event that no later scan shows: a resync may begin and end between two.
func (l *Layer) observeHistory(line string) {
	e, err := ParseEvent(line)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		clear(l.resyncStamps)
		return
	}
	isTarget := e.Fields["replication"] == drbd.SyncTarget || e.Fields["disk"] == drbd.DiskInconsistent
	isDown := e.Action == "destroy" && e.Object == "resource"
	if isTarget || isDown {
		delete(l.resyncStamps, e.Fields["name"])
	}
	l.observeMarks(e)
	l.observeReturn(e)
	l.resyncEnds.observe(e)
	l.firstSyncs.observe(e)
	l.observeRoles(e)
}

// setWatching records whether events are being received. Without them, any replica may be resynced unnoticed.
func (l *Layer) setWatching(isWatching bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resyncStamps, l.hasReplayedRoles = nil, false
	if isWatching {
		l.resyncStamps = map[string]string{}
	}
}

// recordCreation starts a new history if a resource is about to be created.
func (l *Layer) recordCreation(w *DesiredState, o *ObservedState) {
	volumes := slices.Collect(maps.Values(w.Meta))
	existed := slices.ContainsFunc(volumes, func(m DesiredMetadata) bool { return m.Create == nil })
	if o.State != nil || o.File != nil || existed {
		return
	}
	name := w.Resource.FullName()
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.lostMarks, name)
	maps.DeleteFunc(l.marks, func(key markedVolume, _ markHistory) bool { return key.resource == name })
	isCopy := slices.ContainsFunc(volumes, func(m DesiredMetadata) bool { return m.Create.KeepsData })
	if l.resyncStamps != nil && !isCopy {
		l.resyncStamps[name] = link.NeverResynced
	}
}

// resyncStamp returns the value of link.ScrubReport.ResyncStamp. The caller must hold mu.
func (l *Layer) resyncStamp(resource string) string {
	if l.resyncStamps != nil && l.resyncStamps[resource] == "" {
		l.resyncStamps[resource] = l.newStamp()
	}
	return l.resyncStamps[resource]
}

// newStamp returns a value that neither this nor an earlier process has returned. The caller must hold mu.
func (l *Layer) newStamp() string {
	l.stampCount++
	return fmt.Sprintf("%x-%x", time.Now().UnixNano(), l.stampCount)
}

// planHistory classifies the marks of a resource and plans its part of a scrub. It returns the report about the latter.
func (l *Layer) planHistory(
	task *link.ScrubTask, w *DesiredState, o *ObservedState, probed *probeResult, out *Outcome,
) *link.ScrubReport {
	if w.Preview {
		return nil
	}
	l.recordCreation(w, o)
	if o.State == nil {
		return nil
	}
	l.recordStalledMarks(o.State, o.Stalls)
	l.recordLostQuorum(w, o.State)
	out.Marks = l.classifyMarks(o.State, probed.verifyLogs, task != nil)
	return l.planScrub(task, w, o.State, out)
}
