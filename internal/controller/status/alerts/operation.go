package alerts

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// checkFailedOperations raises an alert for each failed operation until it is acknowledged or superseded.
func (f *collector) checkFailedOperations() {
	for op := range f.w.Operations.All {
		if !op.RaisesAlert() {
			continue
		}
		f.add("operation "+op.ID, op.Resources[0], func() v1.Alert {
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
