// Package scrub compares the replicas of a resource, and repairs those that differ from the majority.
//
// A scrub takes a snapshot on all nodes at the same point in time, and compares digests of its ranges. It then
// snapshots the replicas to repair, resyncs them in full, and confirms the result by comparing again. On request, it
// reads the disks in use instead of snapshots. It never uses DRBD's online verification, which marks the blocks that
// differ, so that a reconnect resyncs them without knowing the correct side.
//
// Invariants: comparing changes neither the replicas nor DRBD's bitmap. Data is overwritten only with that of a
// replica that the user has chosen, or that agrees everywhere with a majority that no resync can have formed.
package scrub

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Title is the name of the feature in the API reference.
const Title = "Scrubs"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:     Title,
		Routes:    routes(),
		Workflows: []operation.Workflow{workflow()},
		Timers:    []operation.Timer{{Name: "start of scheduled scrubs", Wake: wake, Run: startDue}},
		Alerts:    alerts(),
	}
}

func wake(c operation.Change) time.Duration {
	for key := range c.Definitions {
		if IsRunning(c.Old, key) && !IsRunning(c.New, key) {
			return time.Second // other resources may be waiting for its nodes
		}
	}
	return operation.WakeIf(c.All || len(c.Definitions) > 0, operation.RetryInterval)
}

// startDue starts the scheduled scrubs that are due. The search reads all resources, so it runs outside of a
// transaction.
func startDue(_ context.Context, t operation.Tick) (time.Duration, error) {
	due, searchInterval := Due(t.World, t.Now), 10*time.Minute
	if due.IsUrgent {
		searchInterval = time.Minute
	}
	if !due.IsScheduled && len(due.Overdue) == 0 {
		return 0, nil
	}
	return searchInterval, t.Commit("housekeeping", func(tx *model.Tx) []string { return StartScheduled(tx, due) })
}
