package backup

import (
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Properties of a resource definition whose snapshots are shipped to a node of the same cluster.
const (
	keyTargetNode = "SnapshotShipping/TargetNode"
	keySourceNode = "SnapshotShipping/SourceNode"
	keyRunEvery   = "SnapshotShipping/RunEvery"
	keyKeep       = "SnapshotShipping/Keep"

	defaultKeep = 10
)

// periodic stands in the place of a schedule's name for these shipments; no schedule can have it.
const periodic = "@SnapshotShipping"

// PeriodicDue lists the shipments within the cluster that are to begin now.
func PeriodicDue(w *model.World, now time.Time) (out []schedule.Run) {
	for d := range w.Definitions.All {
		if inherited(w, d, keyTargetNode) == "" || d.Deleting != nil {
			continue
		}
		minutes, err := strconv.Atoi(inherited(w, d, keyRunEvery))
		recent := func(t *model.Transfer) bool { return t.Active() || now.Sub(t.Requested).Minutes() < float64(minutes) }
		if err != nil || minutes <= 0 || slices.ContainsFunc(of(w, d.Name, model.LocalRemote, model.TransferBackup), recent) {
			continue
		}
		out = append(out, schedule.Run{Definition: d.Name, Remote: model.LocalRemote, Schedule: periodic, Node: inherited(w, d, keySourceNode), Incremental: true,
			To: model.Destination{Definition: d.Name, Node: inherited(w, d, keyTargetNode), DownloadOnly: true}})
	}
	return out
}

// shipPeriodic begins a shipment within the cluster.
func shipPeriodic(tx *model.Tx, run schedule.Run, r *routes.Request) error {
	bad := func(code v1.Code) *apierror.Error {
		return apierror.New(code, "No snapshot of resource '%s' is shipped.", run.Definition)
	}
	if _, ok := tx.Nodes.Get(run.To.Node); !ok {
		return bad(v1.FailInvalidSnapshotShippingTarget).Because("there is no node '%s'", run.To.Node).Fix("Correct property %s.", keyTargetNode)
	}
	isTarget := func(node string) bool { return model.Key(node) == model.Key(run.To.Node) }
	if nodes := slices.DeleteFunc(replica.Unreplicated(tx.World, run.Definition), isTarget); len(nodes) > 1 &&
		run.Node == "" {
		return replica.NodeRequired(run.Definition, nodes, "property "+keySourceNode)
	}
	source := periodicSource(tx.World, run)
	if source == nil {
		return bad(v1.FailInvalidSnapshotShippingSource).Because("the source must be an active, up to date replica on an online node other than '%s'", run.To.Node).
			Fix("See 'resource list -r %s', or correct property %s.", run.Definition, keySourceNode)
	}
	if target, ok := tx.Resources.Get(run.Definition, run.To.Node); ok && target.Diskless == model.Diskful {
		run.To.Pools = map[string]string{}
		for _, from := range source.Volumes {
			if to, ok := target.Volume(from.Number); ok {
				run.To.Pools[from.Pool] = to.Pool
			}
		}
	}
	_, err := order(tx, r, &model.Remote{Name: model.LocalRemote}, &v1.BackupCreate{RscName: run.Definition, NodeName: source.Node}, &model.Transfer{Schedule: periodic, To: &run.To})
	return err
}

// periodicSource is the replica whose snapshot is shipped; nil for none.
func periodicSource(w *model.World, run schedule.Run) (source *model.Resource) {
	for r := range w.Resources.Under(run.Definition) {
		switch {
		case run.Node != "" && model.Key(r.Node) != model.Key(run.Node), model.Key(r.Node) == model.Key(run.To.Node):
		case r.Diskless != model.Diskful, r.Inactive, r.Deleting != nil, !w.Online(r.Node), r.DRBD != nil && !replica.IsUpToDate(w, r):
		case source == nil:
			source = r
		}
	}
	return source
}

// periodicKeep is how many shipped snapshots of a definition the target node keeps.
func periodicKeep(w *model.World, definition string) int {
	if d, ok := w.Definitions.Get(definition); ok {
		if n, err := strconv.Atoi(inherited(w, d, keyKeep)); err == nil && n > 0 {
			return n
		}
	}
	return defaultKeep
}

// inherited is a property of a definition or of its group; empty where neither has it.
func inherited(w *model.World, d *model.Definition, key string) string {
	value, _ := w.Prop(d, key)
	return value
}
