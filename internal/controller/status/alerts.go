// Package status evaluates whether a cluster's data is safe and which problems require an operator. It
// produces one ordered list that the web UI, the command line, the API and the metrics share.
//
// Invariants: every alert has a cause in the cluster state and clears when that cause is gone. Problems that
// Holdfast resolves automatically raise no alert. Several problems with the same cause form one alert.
package status

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/settings"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Cluster evaluates the entire cluster.
func Cluster(w *model.World) v1.ClusterStatus {
	status, _ := Evaluate(w)
	return status
}

// Evaluate is like Status, but also returns the health of each resource that is not being deleted, for
// callers that display many resources.
func Evaluate(w *model.World) (v1.ClusterStatus, map[*model.Definition]health.Health) {
	f := health.Collect(w, []health.Checks{{Cluster: checkController}, snapshot.Alerts(), backup.Alerts(), recovery.Alerts(), redundancy.Alerts(),
		node.Alerts(), access.Alerts(), monitoring.Alerts(), scrub.Alerts(), gateway.Alerts(), trash.Alerts(),
		settings.Alerts()})
	return f.Status, f.Resources
}

// checkController raises the alerts that belong to no feature.
func checkController(f *health.Collector) {
	checkFailedOperations(f)
	checkControllers(f)
}

// checkFailedOperations raises an alert for each failed operation until it is acknowledged or superseded.
func checkFailedOperations(f *health.Collector) {
	for op := range f.World.Operations.All {
		if !op.RaisesAlert() {
			continue
		}
		f.Add("operation "+op.ID, op.Resources[0], func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertOperation,
				Severity:   v1.AlertWarning,
				Message:    "The " + op.Kind + " of " + op.Subject + " failed.",
				Cause:      op.Problem.Cause,
				Correction: "Fix the cause and repeat the operation, or acknowledge the failure.",
				Command:    "holdfast operation acknowledge " + op.ID,
				Since:      op.Ended.UnixMilli(),
			}
		})
	}
}
