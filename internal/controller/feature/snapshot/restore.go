package snapshot

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// restoreVolumes creates the volume definitions of a snapshot in another resource definition.
func restoreVolumes(tx *model.Tx, r *route.Request, in *v1.SnapshotRestore) ([]v1.ApiCallRc, error) {
	s, to, err := findSourceAndTarget(tx, r, in)
	if err != nil {
		return nil, err
	}
	return restoring.CreateVolumeDefinitions(tx, s, to)
}

// restoreResource creates replicas of another resource from the data of a snapshot.
func restoreResource(tx *model.Tx, r *route.Request, in *v1.SnapshotRestore) ([]v1.ApiCallRc, error) {
	s, to, err := findSourceAndTarget(tx, r, in)
	if err != nil {
		return nil, err
	}
	out, err := restoring.CreateReplicas(tx, restoring.Request{
		Snapshot: s,
		To:       to,
		Nodes:    in.Nodes,
		Pools:    in.StorPoolRename,
		MayCopy:  true,
	})
	if err == nil {
		r.Operation = restoring.Start(tx, s, to)
	}
	return out, err
}

// findSourceAndTarget returns the snapshot in a request and the resource definition to restore it into.
func findSourceAndTarget(
	tx *model.Tx, r *route.Request, in *v1.SnapshotRestore,
) (*model.SnapshotDefinition, *model.Definition, error) {
	s, err := find(tx.World, r, v1.FailNotFoundSnapshotDefinition)
	if err != nil {
		return nil, nil, err
	}
	if in.ToResource == "" {
		return nil, nil, apierror.New(v1.FailInvalidResourceName,
			"The request does not specify which resource to restore the snapshot into.").
			Because("field 'to_resource' is missing").Fix("Specify a resource definition without resources.")
	}
	if source, _ := tx.Definitions.Get(s.Definition); in.CreateDefinition {
		// As for a clone. Otherwise, the same data would be replicated without TLS, for example.
		props := restoring.CopyableProps(prop.ResourceDefinition, source.Props)
		delete(props, replica.KeyQuorumSetBy)
		spec := definition.Spec{Name: in.ToResource, Group: source.Group, Props: props,
			ReplicaCount: source.ReplicaCount}
		to, _, err := definition.Create(tx, spec)
		return s, to, err
	}
	to, err := apicall.FindDefinition(tx.World, in.ToResource)
	return s, to, err
}

// find returns the snapshot in a request. LINSTOR's code for a missing snapshot depends on the endpoint.
func find(w *model.World, r *route.Request, notFound v1.Code) (*model.SnapshotDefinition, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	name := r.Param("snapshot")
	if s, ok := w.Snapshots.Get(d.Name, name); ok {
		return s, nil
	}
	return nil, apicall.NotFound(notFound, describe.SnapshotName(d.Name, name), "RscDfn", d.Name, "Snapshot", name)
}
