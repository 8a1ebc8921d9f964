package replicationtls

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func advance(tx *model.Tx, d *model.Definition) {
	if s := d.DRBD.TLSSwitch; s != nil {
		if isOver(tx.World, d, s) {
			setSwitch(tx, d, nil)
		}
		return
	}
	for _, c := range differing(tx.World, d) {
		if findBlocker(tx.World, d, c) == nil {
			setSwitch(tx, d, &model.TLSSwitch{A: c.a, B: c.b, While: condition(tx.World, d, c)})
			return
		}
	}
}

func setSwitch(tx *model.Tx, d *model.Definition, s *model.TLSSwitch) {
	next := *d
	next.DRBD.TLSSwitch = s
	tx.PutDefinition(&next)
}

// condition returns the state on which the decision rests, because the nodes see a change of it first.
func condition(w *model.World, d *model.Definition, c connection) link.SwitchCondition {
	switch {
	case !isEstablished(w, d, c):
		return link.SwitchWhileDisconnected
	case len(risk.Of(w, d).Users()) == 0:
		return link.SwitchWhileUnused
	}
	return link.SwitchAlways
}

func isEstablished(w *model.World, d *model.Definition, c connection) bool {
	return reportsConnection(w, d, c.a, c.b) || reportsConnection(w, d, c.b, c.a)
}

// isOver reports whether both nodes have closed the connection, or the request has to be withdrawn. If only one of
// them has closed it then, the two disagree, which is reported and leads to another request.
func isOver(w *model.World, d *model.Definition, s *model.TLSSwitch) bool {
	closed := 0
	for _, ends := range [][2]string{{s.A, s.B}, {s.B, s.A}} {
		r, ok := w.Resources.Get(d.Name, ends[0])
		if !ok || !isActive(r) || !w.Online(r.Node) {
			return true
		}
		st, isCurrent := replica.CurrentStatus(w, r)
		switch {
		case !isCurrent || st.DRBD == nil: // not reported yet
		case differs(st.DRBD, ends[1]):
			return true // the node has declined
		case st.DRBD.ConfigApplied && !reportsConnection(w, d, ends[0], ends[1]):
			closed++
		}
	}
	isIntact := reportsConnection(w, d, s.A, s.B) && reportsConnection(w, d, s.B, s.A)
	return closed == 2 || (isIntact && risk.Of(w, d).WithoutConnection(s.A, s.B) != "")
}

func waits(_ *model.World, d *model.Definition) []operation.Wait {
	s := d.DRBD.TLSSwitch
	if s == nil {
		return nil
	}
	return []operation.Wait{{
		Object: connection{a: s.A, b: s.B}.String(), Desired: "closed", Observed: "closing",
		Missing: "TLS is switched once both nodes have closed the connection",
		Reason:  "DRBD cannot switch an established connection",
	}}
}
