package gateway

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// ActiveNode returns the node on which the resource of a target is in use, or "". The last report of an
// offline node counts unless an online node now uses the resource, or has quorum without that node.
func ActiveNode(w *model.World, t *model.Target) string {
	offlineNode := ""
	for r := range w.Resources.Under(t.Definition) {
		st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
		if !ok || st.InUse == nil || !*st.InUse {
			continue
		}
		if w.Online(r.Node) {
			return r.Node
		}
		// The peers of a deleted replica may be down already. It has no quorum without them.
		if d, _ := w.Definitions.Get(t.Definition); d.Deleting == nil && !replica.IsOutvoted(w, r) {
			offlineNode = r.Node
		}
	}
	return offlineNode
}

// unservedReasons returns, for each node, why a started target is not known to be served. The map is empty if
// an online node uses the resource.
func unservedReasons(w *model.World, t *model.Target) map[string]string {
	out := map[string]string{}
	if active := ActiveNode(w, t); !t.ShouldRun() || (active != "" && w.Online(active)) {
		return out
	}
	for r := range w.Resources.Under(t.Definition) {
		out[r.Node] = "no node is known to serve the target; a node needs quorum and UpToDate data, " +
			"and all services must start on it; see 'holdfast doctor' and the satellite's log"
		if !w.Online(r.Node) {
			out[r.Node] = "the satellite is offline; see 'node list'"
		}
	}
	return out
}

// ExportedKiB returns the total size of the volumes of an NFS target. It returns 0 for a block target and
// while a volume is being resized.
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

// PromoterFileOn returns the desired content of a target's promoter configuration file on a node. The result
// remove is true if the file must be deleted. If both results are zero, the target is not ready or its
// password is locked, and the node keeps its current file, with which it can also take the target over. The results
// do not depend on reports, because a controller to which no satellite has reported yet must not stop any service.
func PromoterFileOn(w *model.World, t *model.Target, node string) (text string, remove bool) {
	d, known := w.Definitions.Get(t.Definition)
	r, placed := w.Resources.Get(t.Definition, node)
	if !known || !placed || !t.ShouldRun() {
		return "", true
	}
	if r.Deleting != nil || r.Inactive || d.Deleting != nil {
		return "", true
	}
	ready := gatewayconf.ReadyVolumes(t, d)
	t, err := w.DecryptTarget(t)
	if err != nil || !slices.Contains(ready, 0) {
		return "", false
	}
	return gatewayconf.FileContent(t, d, ready), false
}

// MarkReady marks the volumes that have become usable and reports whether it changed anything.
func MarkReady(tx *model.Tx, t *model.Target) bool {
	next := *t
	next.Volumes = slices.Clone(t.Volumes)
	changed := false
	for i, v := range next.Volumes {
		if !v.Ready && isUsable(tx.World, t, v.Number) {
			next.Volumes[i].Ready, changed = true, true
		}
	}
	if changed {
		tx.PutTarget(&next)
	}
	return changed
}

// isUsable reports whether a volume is UpToDate on some node and has its file system, if it needs one.
func isUsable(w *model.World, t *model.Target, number int) bool {
	upToDate := false
	for r := range w.Resources.Under(t.Definition) {
		if v, ok := r.Volume(number); ok && v.Format {
			return false
		}
		st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
		vs, _ := st.Volume(number)
		upToDate = upToDate || vs.DiskState == drbd.DiskUpToDate
	}
	return upToDate
}

// DisplayName returns the name of a target for use in messages.
func DisplayName(kind model.TargetKind, id string) string {
	return string(kind) + " target '" + id + "'"
}

// MarkDeleting marks a target for deletion.
func MarkDeleting(tx *model.Tx, t *model.Target) {
	next, now := *t, tx.Now
	if next.Deleting == nil {
		next.Deleting = &now
	}
	tx.PutTarget(&next)
}
