package alerts

import (
	"github.com/holdfast-storage/holdfast/api/v1"
)

// guard tells of what strangers can command, and of a controller that gives no orders.
func (f *finder) guard() {
	g := f.w.Guard()
	if g.HeldBack != "" {
		f.add("held back", "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertSafeMode, Severity: v1.AlertCritical, Message: "The nodes get no orders, and stay as they are.", Cause: g.HeldBack,
				Correction: "See what would change on the nodes. Then agree to it, or stop the controller and put a newer copy of its database in place.",
				Command:    "linstor controller compare"}
		})
	}
	if g.Open {
		f.add("open", "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertUnauthenticated, Severity: v1.AlertWarning, Message: "Whoever reaches the controller's API can read, change and delete everything.",
				Cause:      "the mode of access is open, as it always is with LINSTOR's settings",
				Correction: "Make tokens for the other clients of the API; then set 'mode = \"token\"' in the section [access] of linstor.toml and restart the controller.",
				Command:    "linstor token create NAME"}
		})
	}
	for st := range f.w.NodeStatus.All {
		if st.Host != nil && st.Host.Plain {
			f.add("plain "+st.Node, "", func() v1.Alert {
				return v1.Alert{Kind: v1.AlertUnauthenticated, Severity: v1.AlertWarning, Node: st.Node, Message: "Whoever reaches the satellite of " + st.Node + " commands its disks.",
					Cause: "the link to it has no TLS", Correction: "Upgrade the satellite, or remove netcom.plain from its settings.", Command: "linstor node info -n " + st.Node}
			})
		}
	}
}
