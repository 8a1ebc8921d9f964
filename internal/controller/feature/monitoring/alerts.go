package monitoring

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
)

func alerts() health.Checks {
	return health.Checks{Cluster: checkReceivers}
}

func checkReceivers(f *health.Collector) {
	for r := range f.World.Receivers.All {
		if r.Status.Problem == "" {
			continue
		}
		f.Add("receiver "+r.Name, "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning, Cause: r.Status.Problem,
				Message:    "Notifications do not reach receiver " + r.Name + ".",
				Correction: "Fix the receiver, or delete and create it again. Deliveries are retried.",
				Command:    "holdfast notification test " + r.Name}
		})
	}
}
