package status

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkControllers reports problems that reduce the availability of the controller.
func checkControllers(f *health.Collector) {
	if reason := f.World.ControllerStatus().HTTPSError; reason != "" {
		f.Add("https", "", func() v1.Alert {
			return v1.Alert{
				Kind:     v1.AlertController,
				Severity: v1.AlertWarning,
				Message:  "The controller does not serve HTTPS, which the Python client and some drivers require.",
				Cause:    reason,
				Correction: "Fix the cause, or set 'enabled = false' in the [https] section of linstor.toml. " +
					"Then restart the controller.",
				Command: "systemctl restart holdfast-controller",
			}
		})
	}
	c := f.World.ControllerStatus().HA
	f.Status.Controllers, f.Status.Tolerance.Controllers = c.Members, f.Assessor.OfControllers()
	if c.PublishAddressError != "" {
		f.Add("unannounced", "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertController, Severity: v1.AlertWarning,
				Message: "The leader cannot announce its address, so standby controllers cannot forward requests.",
				Cause:   c.PublishAddressError, Command: "systemctl cat holdfast-controller",
				Correction: "Fix the cause on the leader's host. Under systemd, RestrictAddressFamilies must " +
					"include AF_NETLINK."}
		})
		return // no standby can send heartbeats
	}
	for _, m := range c.Members {
		if m.State != v1.MemberUnreachable {
			continue
		}
		name := m.Name
		remove := "holdfast key-value-store modify " + model.ControllerRegistry + " " + name
		if c.EmbeddedDB {
			remove = "holdfast-controller member remove " + name
		}
		f.Add("controller "+name, "", func() v1.Alert {
			return v1.Alert{
				Kind:     v1.AlertController,
				Severity: v1.AlertWarning,
				Message:  "Controller " + name + " is unreachable.",
				Cause:    "it is not running, or it cannot reach the database or the leader's API port",
				Correction: "Start the controller on that host, or repair its network. " +
					"If the host is permanently lost, run '" + remove + "'.",
				Command: "systemctl status holdfast-controller",
			}
		})
	}
}
