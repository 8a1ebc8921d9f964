package backup

import (
	"cmp"
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// maxReplicas is DRBD's limit. It bounds the counts in a manifest.
const maxReplicas = 32

func placementOf(w *model.World, t *model.Transfer) (out backupmanifest.Placement) {
	d, ok := w.Definitions.Get(t.Definition)
	if !ok || t.To != nil {
		return out
	}
	out.Replicas, out.Group = replica.EventualDiskfulCount(w, d.Name), d.Group
	out.ReplicaCount = d.ReplicaCount
	if g, ok := w.Groups.Get(d.Group); ok {
		out.PlaceCount, out.Layers, out.GroupProps = g.PlaceCount(), g.Filter.LayerStack, render.Props(g.Props)
		out.Pools = g.Filter.StoragePoolList
		if len(out.Pools) == 0 && g.Filter.StoragePool != "" {
			out.Pools = []string{g.Filter.StoragePool}
		}
	}
	return out
}

// startRestore starts a download from a bucket. A new resource gets the group and the number of replicas that the
// backup has recorded, or those of the group in the request.
func startRestore(
	tx *model.Tx, in v1.BackupRestore, b *backupmanifest.Backup, t *model.Transfer, unlocked sourceKeys,
) ([]v1.ApiCallRc, error) {
	if _, exists := tx.Definitions.Get(in.TargetRscName); exists || in.DownloadOnly {
		return startDownload(tx, &in, b, t, unlocked)
	}
	recorded := b.Manifest.Extended().Placement
	t.Replicas = min(recorded.Replicas, maxReplicas)
	if g, ok := tx.Groups.Get(in.DstRscGrp); ok {
		t.Replicas = cmp.Or(g.PlaceCount(), t.Replicas)
	}
	keepsCount := in.DstRscGrp == "" && recorded.ReplicaCount > 0
	if keepsCount {
		t.Replicas = min(recorded.ReplicaCount, maxReplicas)
	}
	if in.DstRscGrp == "" && name.CheckResourceGroup(recorded.Group) == nil {
		in.DstRscGrp = recorded.Group
		if _, exists := tx.Groups.Get(recorded.Group); !exists {
			recreateGroup(tx, recorded, in.StorPoolMap)
		}
	}
	rcs, err := startDownload(tx, &in, b, t, unlocked)
	if d, ok := tx.Definitions.Get(t.Definition); ok && err == nil && keepsCount {
		next := *d
		next.ReplicaCount = t.Replicas
		tx.PutDefinition(&next)
	}
	return rcs, err
}

// recreateGroup omits the constraints on nodes, because a recovery site usually has other nodes and zones.
func recreateGroup(tx *model.Tx, recorded backupmanifest.Placement, renamed map[string]string) {
	g := &model.Group{Name: recorded.Group, UUID: tx.NewUUID(), Description: "Recreated from a backup",
		Props: restorableProps(prop.ResourceGroup, recorded.GroupProps)}
	if pool := g.Props["StorPoolName"]; pool != "" {
		g.Props["StorPoolName"] = renamedPool(pool, renamed)
	}
	for _, pool := range recorded.Pools {
		g.Filter.StoragePoolList = append(g.Filter.StoragePoolList, renamedPool(pool, renamed))
	}
	g.Filter.LayerStack = recorded.Layers
	if placement.CheckFilter(&g.Filter) != nil {
		g.Filter = v1.AutoSelectFilter{}
	}
	if recorded.PlaceCount > 0 {
		g.Filter.PlaceCount = new(v1.FlexInt(min(recorded.PlaceCount, maxReplicas)))
	}
	tx.PutGroup(g)
	tx.Note(apicall.Info(v1.MaskInfo, "Resource group '"+g.Name+"' is recreated with its place count, pools, "+
		"layers and properties, but without volume groups, schedules and other placement constraints."))
}

// addReplicas gives a restored resource as many of its replicas as possible, and warns about the rest.
func addReplicas(tx *model.Tx, t *model.Transfer) {
	d, ok := tx.Definitions.Get(t.Definition)
	have := replica.EventualDiskfulCount(tx.World, t.Definition)
	isRestored := ok && d.UUID == t.CreatedDefinition && have > 0
	if !isRestored || d.Deleting != nil || !replica.IsReplicated(d) {
		return
	}
	var problem *v1.ApiCallRc
	count := t.Replicas
	for ; count > have; count-- {
		filter := v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(count))}
		_, err := placement.Autoplace(tx.Trial(), nil, d.Name, &filter, nil)
		if err == nil {
			_, _ = placement.Autoplace(tx, nil, d.Name, &filter, nil) // the trial has succeeded
			break
		}
		problem = operation.ProblemOf(err)
	}
	if problem == nil {
		return
	}
	rc := v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: problem.Message, Details: problem.Details,
		Message: fmt.Sprintf("Resource '%s' was restored with %d of %d replicas.", d.Name, count, t.Replicas),
		Correction: fmt.Sprintf("Add nodes or storage, and run 'resource create %s --auto-place %d'.",
			d.Name, t.Replicas)}
	for _, id := range []string{t.Operation, t.Batch} {
		backingup.Warn(tx, id, rc)
	}
}
