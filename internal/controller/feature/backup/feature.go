// Package backup ships snapshots to remotes, and restores them. A restore downloads a backup as a snapshot, and creates
// replicas from that snapshot.
//
// Each backup, restore, verification and deletion is a stored transfer with an operation (backingup). This package
// decides its phases: which node sends, on which base, and what retention deletes afterwards. The nodes move the data.
// Package effects gives them their jobs, and reads and writes the manifests, whose format is in core/backupmanifest and
// which backupkey encrypts. Packages remote and schedule have the destinations and the times.
//
// Invariants: a transfer is committed before any work for it starts. It ends either successfully or, after
// its partial data has been removed, with the reason for its failure. A backup is never deleted while an
// incremental backup that depends on it remains; it can only be released (release.go).
package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
)

// Title is the name of the feature in the API reference.
const Title = "Backups, remotes and schedules"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:     Title,
		Routes:    slices.Concat(remote.Routes(schedule.CheckRemoteUnused), routes(), schedule.Routes()),
		Workflows: []operation.Workflow{backingup.Workflow()},
		Alerts:    alerts(),
	}
}
