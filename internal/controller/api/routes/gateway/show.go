package gateway

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// Show is a target as the API has it. A broken one is shown with what there is of it.
func Show(w *model.World, t *model.Target) v1.GatewayTarget {
	out := v1.GatewayTarget{Username: t.Username, Implementation: t.Implementation, Volumes: []v1.GatewayVolume{}, Status: status(w, t)}
	switch t.Kind {
	case model.TargetISCSI:
		out.IQN, out.ServiceIPs, out.AllowedInitiators = t.ID, t.Addresses, t.Allowed
	case model.TargetNVMe:
		out.NQN = t.ID
	case model.TargetNFS:
		out.Name, out.AllowedIPs = t.ID, t.Allowed
	}
	if t.Kind != model.TargetISCSI && len(t.Addresses) > 0 {
		out.ServiceIP = t.Addresses[0]
	}
	if len(t.Addresses) > 1 {
		out.ServiceIPs = t.Addresses
	}
	d, _ := w.Definitions.Get(t.Definition)
	if d != nil {
		out.ResourceGroup = d.Group
	}
	for _, v := range t.Volumes {
		shown := v1.GatewayVolume{Number: v.Number, FileSystem: v.FileSystem, ExportPath: v.Path}
		if d != nil {
			vd, _ := d.Volume(v.Number)
			shown.SizeKiB = vd.SizeKiB
			out.GrossSize = out.GrossSize || vd.Gross
		}
		out.Volumes = append(out.Volumes, shown)
	}
	return out
}

// States of targets and volumes.
const (
	stateOK       = "OK"
	stateDegraded = "Degraded"
	stateBad      = "Bad"
	stateUnknown  = "Unknown"
)

func status(w *model.World, t *model.Target) *v1.GatewayStatus {
	out := &v1.GatewayStatus{State: stateUnknown, Service: "Stopped", Nodes: []string{}, Volumes: []v1.GatewayVolumeState{}, Primary: Active(w, t)}
	for r := range w.Resources.Under(t.Definition) {
		out.Nodes = append(out.Nodes, r.Node)
	}
	if out.Primary != "" && t.ShouldRun() {
		out.Service = "Started"
	}
	order := []string{stateOK, stateUnknown, stateDegraded, stateBad}
	worst := -1
	for _, v := range t.Volumes {
		s := volumeState(w, t, v.Number)
		out.Volumes = append(out.Volumes, v1.GatewayVolumeState{Number: v.Number, State: s})
		worst = max(worst, slices.Index(order, s))
	}
	if worst >= 0 {
		out.State = order[worst]
	}
	return out
}

// Active is the node where a target's resource is in use; empty for none. Of a node that is
// away it is what it said last, unless another one uses the resource by now.
func Active(w *model.World, t *model.Target) string {
	last := ""
	for r := range w.Resources.Under(t.Definition) {
		st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
		if !ok || st.InUse == nil || !*st.InUse {
			continue
		}
		if w.Online(r.Node) {
			return r.Node
		}
		last = r.Node
	}
	return last
}

// Unserved says by node why a started target is not known to be served; it is empty where an online
// node uses the resource.
func Unserved(w *model.World, t *model.Target) map[string]string {
	out := map[string]string{}
	if on := Active(w, t); !t.ShouldRun() || on != "" && w.Online(on) {
		return out
	}
	for r := range w.Resources.Under(t.Definition) {
		out[r.Node] = "no node is known to serve it; that needs quorum, good data and services that start: see 'holdfast doctor' and the satellite's log"
		if !w.Online(r.Node) {
			out[r.Node] = "the satellite does not answer; see 'node list'"
		}
	}
	return out
}

// ExportedKiB is the size of all volumes of an NFS target; 0 for a block target, and while a volume grows.
func ExportedKiB(w *model.World, t *model.Target) (sum int64) {
	d, ok := w.Definitions.Get(t.Definition)
	if !ok || t.Kind != model.TargetNFS {
		return 0
	}
	for _, v := range d.Volumes {
		if v.Resize != nil {
			return 0
		}
		sum += v.SizeKiB
	}
	return sum
}

func volumeState(w *model.World, t *model.Target, number int) string {
	good, bad, known := 0, 0, false
	for r := range w.Resources.Under(t.Definition) {
		if membership.IsDiskless(r) {
			continue
		}
		st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
		vs, told := st.Volume(number)
		online := w.Online(r.Node)
		known = known || ok && told && online
		if online && vs.DiskState == drbd.DiskUpToDate {
			good++
		} else {
			bad++
		}
	}
	enough := 1
	if d, ok := w.Definitions.Get(t.Definition); ok {
		if g, ok := w.Groups.Get(d.Group); ok {
			enough = max(1, g.PlaceCount())
		}
	}
	switch {
	case !known:
		return stateUnknown
	case good == 0:
		return stateBad
	case bad > 0 || good < enough:
		return stateDegraded
	}
	return stateOK
}

// FileOn is what a node shall have of a target's file: its text, or nothing and gone. Where
// both are empty the target is not ready, and what the node has stays. It follows from what is
// stored alone: a controller that has heard of no satellite yet must end no service.
func FileOn(w *model.World, t *model.Target, node string) (text string, gone bool) {
	d, known := w.Definitions.Get(t.Definition)
	r, placed := w.Resources.Get(t.Definition, node)
	if !known || !placed || !t.ShouldRun() || r.Deleting != nil || r.Inactive || d.Deleting != nil {
		return "", true
	}
	ready := gatewayconf.Ready(t, d)
	if !slices.Contains(ready, 0) {
		return "", false
	}
	return gatewayconf.File(t, d, ready), false
}

// NoteReady marks the volumes that can be used by now; false where nothing has changed.
func NoteReady(tx *model.Tx, t *model.Target) bool {
	next := *t
	next.Volumes = slices.Clone(t.Volumes)
	changed := false
	for i, v := range next.Volumes {
		if !v.Ready && usable(tx.World, t, v.Number) {
			next.Volumes[i].Ready, changed = true, true
		}
	}
	if changed {
		tx.PutTarget(&next)
	}
	return changed
}

// usable tells whether a volume has good data somewhere, and its file system where it shall
// have one.
func usable(w *model.World, t *model.Target, number int) bool {
	good := false
	for r := range w.Resources.Under(t.Definition) {
		if v, ok := r.Volume(number); ok && v.Format {
			return false
		}
		st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
		vs, _ := st.Volume(number)
		good = good || vs.DiskState == drbd.DiskUpToDate
	}
	return good
}
