package alerts

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// checkSafety reports safe mode, and APIs and satellites that accept unauthenticated requests.
func (f *collector) checkSafety() {
	g := f.w.ControllerStatus()
	if g.SafeModeReason != "" {
		f.add("safe mode", "", func() v1.Alert {
			return v1.Alert{
				Kind:     v1.AlertSafeMode,
				Severity: v1.AlertCritical,
				Message:  "The controller is in safe mode and changes nothing on the nodes.",
				Cause:    g.SafeModeReason,
				Correction: "Review the differences, and confirm them with 'holdfast controller compare --confirm'. " +
					"That adds what the database has missed.",
				Command: "holdfast controller compare",
			}
		})
	}
	if g.Unauthenticated {
		f.add("open", "", func() v1.Alert {
			return v1.Alert{
				Kind:     v1.AlertUnauthenticated,
				Severity: v1.AlertWarning,
				Message: "The controller's API is unauthenticated: any client can read, " +
					"change and delete everything.",
				Cause: "the access mode is 'open', which is always the case with a LINSTOR configuration",
				Correction: `Create tokens for the other API clients, then set 'mode = "token"' in the [access] ` +
					`section of linstor.toml and restart the controller.`,
				Command: "holdfast token create NAME",
			}
		})
	}
	f.checkRotation()
	for st := range f.w.NodeStatus.All {
		if st.Host != nil && st.Host.Plaintext {
			f.add("plain "+st.Node, "", func() v1.Alert {
				return v1.Alert{
					Kind:     v1.AlertUnauthenticated,
					Severity: v1.AlertWarning,
					Node:     st.Node,
					Message: "The satellite on " + st.Node +
						" is unauthenticated: any client that reaches it controls its disks.",
					Cause:      "the connection to it does not use TLS",
					Correction: "Upgrade the satellite, or remove netcom.plain from its settings.",
					Command:    "holdfast node info -n " + st.Node,
				}
			})
		}
	}
}

// checkRotation reports the nodes that have missed a rotation of the cluster's CA.
func (f *collector) checkRotation() {
	for n := range f.w.Nodes.All {
		if !n.TrustsOldCA || f.w.Online(n.Name) || IsNodePending(f.w, n.Name) {
			continue
		}
		f.add("old CA "+n.Name, "", func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertUnauthenticated,
				Severity:   v1.AlertWarning,
				Node:       n.Name,
				Message:    "The satellite on " + n.Name + " still trusts the cluster's previous CA.",
				Cause:      "it has not connected since the rotation, so the previous key still controls its disks",
				Correction: "Bring the node online. It then switches automatically.",
				Command:    "holdfast explain node " + n.Name,
			}
		})
	}
}
