package recovery

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// catchUp adds the resizes and snapshots that a stale database has missed to a resource that it has. The nodes
// cannot undo these changes, and their plans do not show them.
func (m *merge) catchUp(d *model.Definition, votes []vote[*resource]) {
	if m.tx.ControllerStatus().SafeModeReason == "" {
		return // the database is current, and the records are from a node that has returned late
	}
	if !slices.ContainsFunc(votes, func(v vote[*resource]) bool { return len(m.missed(d, v.value).changes) > 0 }) {
		return
	}
	r, holders := elect(m, "resource '"+d.Name+"'", votes, func(r *resource) []string {
		return append(Members(m.tx.World, d.Name), r.members()...)
	})
	if holders == nil || !m.checkMembers(r) {
		return
	}
	missed := m.missed(d, r)
	if len(missed.changes) == 0 {
		return
	}
	m.put(&missed.resource)
	m.findings = append(m.findings, v1.ApiCallRc{RetCode: v1.Created, ObjRefs: map[string]string{"RscDfn": d.Name},
		Message: fmt.Sprintf("Found changes of resource '%s': %s.", d.Name, strings.Join(missed.changes, ", "))})
}

// missedChanges is an updated definition with the snapshots to add, and a description of each change.
type missedChanges struct {
	resource
	changes []string
}

// missed compares a stored definition with a record. It modifies neither.
func (m *merge) missed(d *model.Definition, record *resource) (out missedChanges) {
	if record.Definition.UUID != d.UUID || d.Deleting != nil {
		return out
	}
	ignore := func(string, ...any) {}
	out.Definition = *d
	out.Definition.Volumes = slices.Clone(d.Volumes)
	for i, vd := range d.Volumes {
		recorded, _ := record.Definition.Volume(vd.Number)
		disarmVolume(&recorded, ignore)
		// Repeating the steps of a finished resize could zero data.
		hasFinished := vd.Resize != nil && recorded.Resize == nil && recorded.SizeKiB == vd.SizeKiB
		if isNewer := recorded.SizeKiB > vd.SizeKiB || hasFinished; isNewer && recorded.UUID == vd.UUID {
			vd.SizeKiB, vd.Gross, vd.Resize = recorded.SizeKiB, recorded.Gross, recorded.Resize
			out.Definition.Volumes[i] = vd
			out.changes = append(out.changes, fmt.Sprintf("volume %d has grown to %d KiB", vd.Number, vd.SizeKiB))
		}
	}
	for _, s := range record.Snapshots {
		m.disarmSnapshot(&s, ignore)
		if _, known := m.tx.Snapshots.Get(d.Name, s.Name); !known && len(s.Nodes) > 0 {
			out.Snapshots = append(out.Snapshots, s)
			out.changes = append(out.changes, "snapshot '"+s.Name+"' was taken")
		}
	}
	return out
}
