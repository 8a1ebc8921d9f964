// Package status collects what the features report: their alerts, operations and pending changes. It produces one
// ordered list of alerts that the web UI, the command line, the API and the metrics share.
//
// Invariants: every alert has a cause in the cluster state and clears when that cause is gone. Problems that
// Holdfast resolves automatically raise no alert. Several problems with the same cause form one alert.
package status

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Cluster evaluates the entire cluster.
func Cluster(w *model.World) v1.ClusterStatus {
	status, _ := Evaluate(w)
	return status
}

// Evaluate is like Cluster, but also returns the health of each resource that is not being deleted, for
// callers that display many resources.
func Evaluate(w *model.World) (v1.ClusterStatus, map[*model.Definition]health.Health) {
	f := health.Collect(w, append(all.Alerts(), health.Checks{Cluster: checkController}))
	return f.Status, f.Resources
}

// checkController raises the alerts that belong to no feature.
func checkController(f *health.Collector) {
	checkFailedOperations(f)
	checkOverdueWork(f)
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

// checkOverdueWork reports the timers and scheduled jobs that the runtime has found to be late.
func checkOverdueWork(f *health.Collector) {
	for _, work := range f.World.ControllerStatus().Overdue {
		f.Add("overdue "+work.Name+work.Cause, work.Resource, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertOperation, Severity: v1.AlertWarning, Since: work.SinceUnixMS,
				Message: "The " + work.Name + " is overdue.", Cause: work.Cause,
				Correction: "Fix the cause; the work then continues automatically.",
				Command:    "holdfast operation list --states running"}
		})
	}
}
