package describe

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// OfflineReason explains why a node's satellite is unreachable.
func OfflineReason(w *model.World, node string) string {
	st, _ := w.NodeStatus.Get(node)
	return OfflineReasonOf(st)
}

// OfflineReasonOf is like OfflineReason, for a node status. st is nil if the satellite has never connected.
func OfflineReasonOf(st *model.NodeStatus) string {
	switch {
	case st == nil:
		return "the satellite has not connected yet"
	case st.State == model.ConnOnline:
		return ""
	case st.Reason == "":
		return string(st.State)
	}
	return string(st.State) + ": " + st.Reason
}

// OfflineCorrection returns advice on how to bring an offline satellite back online.
func OfflineCorrection(w *model.World, node string) string {
	if w.IsNodeRevoked(node) {
		return RevokedCorrection(node)
	}
	st, ok := w.NodeStatus.Get(node)
	if !ok {
		st = &model.NodeStatus{}
	}
	switch st.State {
	case model.ConnAuthError, model.ConnOtherController:
		if st.Correction != "" {
			return st.Correction
		}
	}
	switch st.State {
	case model.ConnQuarantined:
		return "Find out whether the host is faulty or compromised, and repair it. " +
			"Then end the quarantine with 'holdfast node reconnect " + node + "'."
	case model.ConnVersionMismatch:
		return "Upgrade the controller or the satellite, whichever is older; " +
			"their protocol versions may differ by at most one. The controller retries automatically."
	case model.ConnOtherController:
		return "Stop the other controller, or remove the node from its cluster."
	case model.ConnHostname:
		return "Correct the node's address ('node interface modify') or the satellite's node name."
	case model.ConnAuthError:
		return "Install certificates that both sides trust. The controller retries automatically."
	}
	return "Start the satellite on the node and check its address. The controller retries automatically."
}

// RevokedCause says that a node is revoked.
func RevokedCause(node string) string { return "the key of node '" + node + "' has been revoked" }

// RevokedCorrection returns the steps that follow the revocation of a node, which cannot be undone.
func RevokedCorrection(node string) string {
	return "Power the host off or disconnect it: its DRBD connections still receive data if they are established " +
		"or do not use TLS. Then run 'node lost " + node + "', or reinstall it and run 'node adopt --force " +
		node + "'."
}
