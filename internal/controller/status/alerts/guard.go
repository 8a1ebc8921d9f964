package alerts

import (
	"github.com/holdfast-storage/holdfast/api/v1"
)

// guard tells of what strangers can command, and of a controller that gives no orders.
func (f *finder) guard() {
	g := f.w.Guard()
	if g.HeldBack != "" {
		f.add("held back", "", func() v1.Need {
			return v1.Need{Kind: v1.NeedHeldBack, Severity: v1.NeedCritical, What: "The nodes get no orders, and stay as they are.", Why: g.HeldBack,
				Correction: "See what would change on the nodes. Then agree to it, or stop the controller and put a newer copy of its database in place.",
				Command:    "linstor controller compare"}
		})
	}
	if g.Open {
		f.add("open", "", func() v1.Need {
			return v1.Need{Kind: v1.NeedOpen, Severity: v1.NeedWarning, What: "Whoever reaches the controller's API can read, change and delete everything.",
				Why:        "the mode of access is open, as it always is with LINSTOR's settings",
				Correction: "Make tokens for the other clients of the API; then set 'mode = \"token\"' in the section [access] of linstor.toml and restart the controller.",
				Command:    "linstor token create NAME"}
		})
	}
	for st := range f.w.NodeStatus.All {
		if st.Host != nil && st.Host.Plain {
			f.add("plain "+st.Node, "", func() v1.Need {
				return v1.Need{Kind: v1.NeedOpen, Severity: v1.NeedWarning, Node: st.Node, What: "Whoever reaches the satellite of " + st.Node + " commands its disks.",
					Why: "the link to it has no TLS", Correction: "Upgrade the satellite, or remove netcom.plain from its settings.", Command: "linstor node info -n " + st.Node}
			})
		}
	}
}
