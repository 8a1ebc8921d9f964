package access

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func alerts() health.Checks {
	return health.Checks{
		Cluster: func(f *health.Collector) {
			checkAuthentication(f)
			checkRotation(f)
			checkLockedVolumes(f)
		},
	}
}

func checkLockedVolumes(f *health.Collector) {
	if _, unlocked := f.World.MasterKey(); unlocked {
		checkPassphraseSource(f)
		return
	}
	severity, message := lockedImpact(f.World)
	cause := "the master passphrase has not been entered since the controller was started"
	correction := "Enter the master passphrase."
	command := "holdfast encryption enter-passphrase"
	if failure := f.World.ControllerStatus().UnlockError; failure != "" {
		severity, message = cmp.Or(severity, v1.AlertWarning), cmp.Or(message, "The automatic unlock has failed.")
		cause, correction = failure, "Repair the source of the passphrase on the leader, or enter it by hand."
	}
	if f.World.WrappedKey() == nil {
		command = "holdfast encryption create-passphrase"
	}
	if message == "" {
		return
	}
	f.Add("locked", "", func() v1.Alert {
		return v1.Alert{Kind: v1.AlertLocked, Severity: severity, Message: message, Cause: cause,
			Correction: correction, Command: command}
	})
}

// checkPassphraseSource reports an automatic unlock that fails while nothing is locked yet.
func checkPassphraseSource(f *health.Collector) {
	failure := f.World.ControllerStatus().UnlockError
	if failure == "" {
		return
	}
	f.Add("passphrase source", "", func() v1.Alert {
		return v1.Alert{
			Kind:     v1.AlertLocked,
			Severity: v1.AlertWarning,
			Message:  "The automatic unlock fails, so encrypted volumes would be locked after a restart.",
			Cause:    failure,
			Correction: "Update or repair the source of the passphrase on every controller. " +
				"Unless it is a command, restart them afterward.",
			Command: "journalctl -u holdfast-controller",
		}
	})
}

// lockedImpact describes the worst consequence of a locked master key. The message is empty if there is none.
func lockedImpact(w *model.World) (severity, message string) {
	if w.WrappedKey() == nil {
		return "", ""
	}
	for r := range w.Resources.All {
		if model.HasLayer(r.Stack, v1.LayerTypeLuks) {
			return v1.AlertCritical, "Encrypted volumes are locked."
		}
	}
	for t := range w.Transfers.All {
		if backingup.IsLocked(w, t) {
			return v1.AlertWarning, "Backups or restores are waiting for the master passphrase."
		}
	}
	for t := range w.Targets.All {
		if t.EncryptedPassword != "" {
			return v1.AlertWarning, "Targets with CHAP cannot be started, changed or served from new replicas."
		}
	}
	return "", ""
}

// checkRotation reports the nodes that have missed a rotation of the cluster's CA.
func checkRotation(f *health.Collector) {
	for n := range f.World.Nodes.All {
		if !n.TrustsOldCA || f.World.Online(n.Name) || health.IsNodePending(f.World, n.Name) {
			continue
		}
		f.Add("old CA "+n.Name, "", func() v1.Alert {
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

// checkAuthentication reports APIs and satellites that accept unauthenticated requests.
func checkAuthentication(f *health.Collector) {
	if f.World.ControllerStatus().Unauthenticated {
		f.Add("open", "", func() v1.Alert {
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
	for st := range f.World.NodeStatus.All {
		if st.Host != nil && st.Host.Plaintext {
			f.Add("plain "+st.Node, "", func() v1.Alert {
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
