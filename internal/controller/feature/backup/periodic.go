package backup

import (
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/clockskew"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Properties for periodic shipping, which sends the snapshots of a resource to a node in the same cluster.
const (
	keyTargetNode = "SnapshotShipping/TargetNode"
	keySourceNode = "SnapshotShipping/SourceNode"
	keyRunEvery   = "SnapshotShipping/RunEvery"
	keyKeep       = "SnapshotShipping/Keep"

	defaultKeepCount = 10
)

// periodicSchedule is the schedule name used for periodic shipping. It is not a valid name for a real
// schedule.
const periodicSchedule = "@SnapshotShipping"

// NextPeriodicRuns returns the next shipment of a resource within the cluster, if it has one.
func NextPeriodicRuns(w *model.World, d *model.Definition, now time.Time) []schedule.Run {
	target := inheritedProp(w, d, keyTargetNode)
	if target == "" || d.Deleting != nil {
		return nil
	}
	minutes, err := strconv.Atoi(inheritedProp(w, d, keyRunEvery))
	if err != nil || minutes <= 0 {
		return nil
	}
	run := schedule.Run{
		Definition:  d.Name,
		Remote:      model.LocalRemote,
		Schedule:    periodicSchedule,
		Node:        inheritedProp(w, d, keySourceNode),
		Incremental: true,
		To:          model.Destination{Definition: d.Name, Node: target, DownloadOnly: true},
	}
	for _, t := range transfersOf(w, d.Name, model.LocalRemote, model.TransferBackup) {
		if t.Active() {
			run.Previous = t
		}
		at := t.Requested.Add(time.Duration(minutes) * time.Minute)
		if at.After(run.At) && !clockskew.IsFuture(t.Requested, now) {
			run.At = at
		}
	}
	return []schedule.Run{run}
}

// periodicSpec describes a shipment within the cluster.
func periodicSpec(w *model.World, run schedule.Run) (Spec, error) {
	shipError := func(code v1.Code) *apierror.Error {
		return apierror.New(code, "Cannot ship a snapshot of resource '%s'.", run.Definition)
	}
	if _, ok := w.Nodes.Get(run.To.Node); !ok {
		return Spec{}, shipError(v1.FailInvalidSnapshotShippingTarget).Because("node '%s' does not exist", run.To.Node).
			Fix("Correct property %s.", keyTargetNode)
	}
	isTarget := func(node string) bool { return model.Key(node) == model.Key(run.To.Node) }
	nodes := slices.DeleteFunc(replica.UnreplicatedNodes(w, run.Definition), isTarget)
	if len(nodes) > 1 && run.Node == "" {
		return Spec{}, replica.NodeRequiredError(run.Definition, nodes, "property "+keySourceNode)
	}
	source := periodicSource(w, run)
	if source == nil {
		return Spec{}, shipError(v1.FailInvalidSnapshotShippingSource).
			Because("the source must be an active, UpToDate replica on an online node other than '%s'", run.To.Node).
			Fix("See 'resource list -r %s', or correct property %s.", run.Definition, keySourceNode)
	}
	if target, ok := w.Resources.Get(run.Definition, run.To.Node); ok && target.Diskless == model.Diskful {
		run.To.Pools = map[string]string{}
		for _, from := range source.Volumes {
			if to, ok := target.Volume(from.Number); ok {
				run.To.Pools[from.Pool] = to.Pool
			}
		}
	}
	return Spec{Resource: run.Definition, Remote: &model.Remote{Name: model.LocalRemote}, Node: source.Node,
		Incremental: true, Schedule: periodicSchedule, To: &run.To}, nil
}

// periodicSource returns the replica whose snapshot is shipped, or nil.
func periodicSource(w *model.World, run schedule.Run) (source *model.Resource) {
	for r := range w.Resources.Under(run.Definition) {
		switch {
		case run.Node != "" && model.Key(r.Node) != model.Key(run.Node), model.Key(r.Node) == model.Key(run.To.Node):
			// Not a possible source.
		case r.Diskless != model.Diskful, r.Inactive, r.Deleting != nil, !w.Online(r.Node),
			r.DRBD != nil && !replica.IsUpToDate(w, r):
		case source == nil:
			source = r
		}
	}
	return source
}

// periodicKeepCount returns how many shipped snapshots of a resource the target node keeps.
func periodicKeepCount(w *model.World, definition string) int {
	if d, ok := w.Definitions.Get(definition); ok {
		if n, err := strconv.Atoi(inheritedProp(w, d, keyKeep)); err == nil && n > 0 {
			return n
		}
	}
	return defaultKeepCount
}

// inheritedProp returns a property of a resource definition or its group, or "" if neither sets it.
func inheritedProp(w *model.World, d *model.Definition, key string) string {
	value, _ := w.Prop(d, key)
	return value
}
