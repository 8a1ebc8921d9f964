package resourcedefinition

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// prepareDeletion deletes the snapshots of a resource. The resource is left to a second request, because some pools
// can neither delete a volume nor put it into the trash until its snapshots are gone.
func prepareDeletion(
	tx *model.Tx, r *route.Request, in *v1.ResourceDefinitionPrepareDeletion,
) (rcs []v1.ApiCallRc, err error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	if d.UUID != in.UUID {
		return nil, refuseDeletion(d, v1.FailResourceBusy).Because("field 'uuid' is not its UUID").
			Fix("Check that it is the resource that you mean, and repeat the command.")
	}
	for _, s := range slices.Collect(tx.UserSnapshots(d.Name)) {
		if err := checkRemovableNow(tx.World, d, s, in.SnapshotUUIDs); err != nil {
			return nil, err
		}
		rc, err := snapshot.Remove(tx, s)
		if err != nil {
			return nil, err
		}
		rcs = append(rcs, rc)
	}
	return rcs, nil
}

// checkRemovableNow rejects a snapshot that the requester has not seen, or that would outlast the request.
func checkRemovableNow(w *model.World, d *model.Definition, s *model.SnapshotDefinition, confirmed []string) error {
	if !slices.Contains(confirmed, s.UUID) {
		return refuseDeletion(d, v1.FailResourceBusy).
			Because("snapshot '%s' is new, or missing from field 'snapshot_uuids'", s.Name).Fix("Repeat the command.")
	}
	if c := cloneOf(w, s); c != nil {
		return refuseDeletion(d, v1.FailInUse).Because("resource '%s' is being cloned from it", c.Name).
			Fix("Repeat the command when the clone is complete, or delete that resource first.")
	}
	for _, part := range s.Nodes {
		if !w.Online(part.Node) {
			return refuseDeletion(d, v1.FailNotConnected).
				Because("snapshot '%s' is on node '%s', which is offline", s.Name, part.Node).
				Fix("Bring the node online, or remove it with 'node lost' if it will not return.")
		}
	}
	return nil
}

func refuseDeletion(d *model.Definition, code v1.Code) *apierror.Error {
	return apierror.New(code, "Cannot delete resource '%s' with its snapshots.", d.Name).Ref("RscDfn", d.Name)
}

// removeWithoutSnapshots deletes a resource as if the nodes had finished what prepareDeletion has requested.
func removeWithoutSnapshots(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	for _, s := range slices.Collect(tx.UserSnapshots(r.Param("resource"))) {
		tx.DeleteSnapshot(s.Definition, s.Name)
	}
	return Remove(tx, r.Param("resource"))
}
