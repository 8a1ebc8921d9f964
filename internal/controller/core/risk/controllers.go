package risk

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// ControllerSurvives reports whether a controller could lead without some nodes. A controller runs on the node whose
// node name or host name it has. ok is false if there is only one controller, whose host is unknown.
func ControllerSurvives(w *model.World, fails func(node string) bool) (survives, ok bool) {
	ha := w.ControllerStatus().HA
	remaining := 0
	for _, m := range ha.Members {
		if isRunning(m) && !fails(nodeOf(w, m)) {
			remaining++
		}
	}
	needed := 1
	if ha.EmbeddedDB {
		needed = len(ha.Members)/2 + 1
	}
	return remaining >= needed, len(ha.Members) > 0
}

func isRunning(m v1.ControllerMember) bool {
	return m.State != v1.MemberUnreachable && m.State != v1.MemberUnknown
}

// nodeOf returns the name of a controller's node, or its own name if its host is no node.
func nodeOf(w *model.World, m v1.ControllerMember) string {
	if n, ok := w.Nodes.Get(m.Name); ok {
		return n.Name
	}
	for st := range w.NodeStatus.All {
		if st.Host != nil && st.Host.Uname == m.Name {
			return st.Node
		}
	}
	return m.Name
}

// OfControllers returns what the controllers tolerate. It does not cover a database on other servers.
func (a *Assessor) OfControllers() v1.Tolerance {
	members := a.w.ControllerStatus().HA.Members
	if len(members) == 0 {
		return v1.ToleratesNothing
	}
	level := v1.ToleratesZone
	if len(a.defaultKeys) == 0 {
		level = v1.ToleratesNode
	}
	for _, m := range members {
		own := nodeOf(a.w, m)
		if survives, _ := ControllerSurvives(a.w, func(node string) bool { return node == own }); !survives {
			return v1.ToleratesNothing
		}
		for _, key := range a.defaultKeys {
			mayShareZone := func(node string) bool {
				name := zone.Of(a.w, node, key)
				return name == "" || name == zone.Of(a.w, own, key)
			}
			if survives, _ := ControllerSurvives(a.w, mayShareZone); !survives {
				level = v1.ToleratesNode
			}
		}
	}
	return level
}
