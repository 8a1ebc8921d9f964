package health

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkSettings reports the settings that nodes have not applied.
func (f *Collector) checkSettings(d *model.Definition, h Health) {
	isClearText := false
	for _, m := range h.members {
		if m.status == nil || m.status.DRBD == nil || m.Deleting != nil || m.Inactive {
			continue
		}
		report := m.status.DRBD
		isClearText = isClearText || len(report.ClearText) > 0
		if report.TLSBlocker != "" {
			f.addTLSBlocker(d, m.Node, report.TLSBlocker)
		}
		for _, cause := range report.Unapplied {
			f.addUnapplied(d, m.Node, cause)
		}
	}
	if isClearText {
		f.addClearText(d)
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

func (f *Collector) addClearText(d *model.Definition) {
	f.Add("clear text", d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertCritical,
			Message: "Replication is not encrypted, although DrbdOptions/Net/tls is set.",
			Cause:   "the connections were created without TLS, and DRBD cannot switch them",
			Correction: "Once all nodes support TLS, deactivate all replicas but one, and activate them again. " +
				"To accept clear text, set the property to no.",
			Command: "holdfast resource list -r " + d.Name}
	})
}
