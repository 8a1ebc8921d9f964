package describe

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// WhyOffline says in words why a node's satellite cannot be reached.
func WhyOffline(w *model.World, node string) string {
	st, _ := w.NodeStatus.Get(node)
	return WhyNotOnline(st)
}

// WhyNotOnline says it by what is known of the satellite; nil is nothing.
func WhyNotOnline(st *model.NodeStatus) string {
	switch {
	case st == nil:
		return "the satellite has not been connected yet"
	case st.State == model.ConnOnline:
		return ""
	case st.Why == "":
		return string(st.State)
	}
	return string(st.State) + ": " + st.Why
}

// BackOnline says what brings a satellite back that is not online.
func BackOnline(w *model.World, node string) string {
	st, ok := w.NodeStatus.Get(node)
	if !ok {
		st = &model.NodeStatus{}
	}
	switch st.State {
	case model.ConnAuthError, model.ConnOtherController:
		if st.Fix != "" {
			return st.Fix
		}
	}
	switch st.State {
	case model.ConnVersionMismatch:
		return "Upgrade the older of controller and satellite: their versions may differ by one. The controller tries again by itself."
	case model.ConnOtherController:
		return "Stop the other controller, or remove the node from its cluster."
	case model.ConnHostname:
		return "Correct the node's address ('node interface modify'), or the satellite's node name."
	case model.ConnAuthError:
		return "Give both sides certificates that the other one trusts; the controller tries again by itself."
	}
	return "Start the satellite on the node, and check its address; the controller tries again by itself."
}
