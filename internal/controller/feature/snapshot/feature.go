// Package snapshot takes snapshots, on request or at intervals, and makes resources from them.
//
// A snapshot is stored first (snapshotting). Its operation then requests the effect that suspends I/O and takes it on
// all nodes at once (effects). That effect is never repeated, because a later snapshot would have other data.
//
// Everything else builds on that. A restore creates replicas from a snapshot (restoring). A clone is a restore from a
// hidden snapshot (cloning). A rollback takes a safety snapshot, and restores into the same resource (rollback).
package snapshot

import (
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/cloning"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
)

// Title is the name of the feature in the API reference.
const Title = "Snapshots and clones"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:  Title,
		Routes: routes(),
		Workflows: []operation.Workflow{snapshotting.Workflow(), restoring.Workflow(), cloning.Workflow(),
			rollback.Workflow()},
		Alerts: alerts(),
	}
}
