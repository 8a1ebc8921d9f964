package lifecycle

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// CheckNewVolumes raises an alert for each volume that the online nodes cannot finish adding to a running resource.
func CheckNewVolumes(f *health.Collector, d *model.Definition, state health.Health) {
	for _, vd := range d.Volumes {
		if vd.Initialized || state.State == health.StatePending {
			continue
		}
		h := hotAddOf(f.World, d, vd)
		if h == nil {
			continue
		}
		if reason, fix := h.blocker(); reason != "" {
			f.Add("new volume "+vd.UUID, d.Name, func() v1.Alert {
				return v1.Alert{Kind: v1.AlertOperation, Severity: v1.AlertWarning,
					Message: fmt.Sprintf("Volume %d cannot be added yet.", vd.Number), Cause: reason, Correction: fix,
					Command: "holdfast explain resource " + d.Name}
			})
		}
	}
}
