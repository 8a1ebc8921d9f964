package health

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkSettings reports the settings that nodes have not applied.
func (f *Collector) checkSettings(d *model.Definition, h Health) {
	for _, m := range h.members {
		if m.status == nil || m.status.DRBD == nil || m.Deleting != nil || m.Inactive {
			continue
		}
		report := m.status.DRBD
		if report.TLSBlocker != "" {
			f.addTLSBlocker(d, m.Node, report.TLSBlocker)
		}
		for _, cause := range report.Unapplied {
			f.addUnapplied(d, m.Node, cause)
		}
	}
}

func (f *Collector) addUnapplied(d *model.Definition, node, cause string) {
	f.Add("unapplied "+node+" "+cause, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning, Node: node, Cause: cause,
			Message:    "A DRBD setting is not in effect on " + node + ".",
			Correction: "Remove the setting, or install what is missing and run 'node reconnect " + node + "'.",
			Command:    "holdfast explain resource " + d.Name}
	})
}

func (f *Collector) addTLSBlocker(d *model.Definition, node, cause string) {
	f.Add("no TLS "+node+" "+cause, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertCritical, Node: node, Cause: cause,
			Message: node + " does not connect to its peers, because it cannot use TLS.",
			Correction: "Remove the cause and run 'node reconnect " + node + "', or set DrbdOptions/Net/tls to no " +
				"for the resource.",
			Command: "holdfast explain resource " + d.Name}
	})
}
