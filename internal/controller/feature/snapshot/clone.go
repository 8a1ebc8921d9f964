package snapshot

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/cloning"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// clone creates the resource definition of a clone and requests a snapshot of the source. The replicas of the
// clone are created once the snapshot has been taken.
func clone(tx *model.Tx, r *route.Request, in *v1.ResourceDefinitionCloneRequest) ([]v1.ApiCallRc, error) {
	source, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	var nodes []string
	if in.Node != "" {
		if disk, ok := tx.Resources.Get(source.Name, in.Node); !ok || disk.Diskless != model.Diskful {
			return nil, apierror.New(v1.FailNotFoundResource, "Resource '%s' has no disk on node '%s'.",
				source.Name, in.Node).Because("field 'node' selects the disk that is cloned").
				Fix("To choose where the clone is created, use --target-nodes.")
		}
		nodes = []string{in.Node}
	} else if nodesWithData := replica.UnreplicatedNodes(tx.World, source.Name); nodesWithData != nil {
		return nil, replica.NodeRequiredError(source.Name, nodesWithData, "--node")
	}
	d, warnings, err := cloneDefinition(tx, source, in)
	if err != nil {
		return nil, err
	}
	r.Operation = tx.NewUUID()
	next := *d
	if d.Group == source.Group {
		next.ReplicaCount = source.ReplicaCount
	}
	next.Clone = &model.Clone{
		Operation: r.Operation,
		Source:    source.Name,
		Snapshot:  snapshotting.FreeName(tx.World, source.Name, "CF_"+d.Name),
	}
	tx.PutDefinition(&next)
	_, notes, err := request(tx, v1.Snapshot{ResourceName: source.Name, Name: next.Clone.Snapshot, Nodes: nodes},
		r.Operation, sourceOptions{isTemporary: true})
	if err != nil {
		return nil, err
	}
	if err := cloning.Start(tx, &next, in); err != nil {
		return nil, err
	}
	out := []v1.ApiCallRc{apicall.Created(describe.DefinitionName(d.Name), d.UUID, "RscDfn", d.Name, "RscGrp", d.Group)}
	return append(append(out, warnings...), notes...), nil
}

// cloneDefinition creates the resource definition of a clone. Settings that the request omits are taken from
// the source.
func cloneDefinition(
	tx *model.Tx, source *model.Definition, in *v1.ResourceDefinitionCloneRequest,
) (*model.Definition, []v1.ApiCallRc, error) {
	props, _, err := apicall.ModifyProps(prop.ResourceDefinition, restoring.CopyableProps(prop.ResourceDefinition,
		source.Props), in.OverrideProps, in.DeleteProps, in.DeleteNamespaces)
	if err != nil {
		return nil, nil, err
	}
	delete(props, replica.KeyQuorumSetBy) // it is set again together with the quorum value
	spec := definition.Spec{Name: in.Name, ExternalName: in.ExternalName, Group: in.ResourceGroup, Props: props,
		Stack: in.LayerList, PeerSlots: source.DRBD.PeerSlots, Transport: source.DRBD.Transport}
	if spec.Group == "" {
		spec.Group = source.Group
	}
	if len(spec.Stack) == 0 {
		spec.Stack = defaultStack(tx.World, source, spec.Group)
	}
	return definition.Create(tx, spec)
}

// defaultStack returns the layers of a clone whose request has no layer list. Another resource group decides
// them, but only an explicit layer list can remove encryption.
func defaultStack(w *model.World, source *model.Definition, group string) []v1.LayerType {
	stack := source.Stack
	g, ok := w.Groups.Get(group)
	if ok && model.Key(group) != model.Key(source.Group) && len(g.Filter.LayerStack) > 0 {
		stack = nil
		for _, l := range g.Filter.LayerStack {
			stack = append(stack, v1.LayerType(strings.ToUpper(l)))
		}
	}
	for r := range w.Resources.Under(source.Name) {
		if volumekey.IsEncrypted(r) && !model.HasLayer(stack, v1.LayerTypeLuks) {
			return r.Stack
		}
	}
	return stack
}

// cloneResponse builds the response that clients expect for a clone request.
func cloneResponse(r *route.Request, rcs []v1.ApiCallRc) any {
	out := v1.ResourceDefinitionCloneStarted{SourceName: r.Param("resource"), CloneName: rcs[0].ObjRefs["RscDfn"]}
	out.Location = "/v1/resource-definitions/" + out.SourceName + "/clone/" + out.CloneName
	for i := range rcs {
		out.Messages = append(out.Messages, &rcs[i])
	}
	return out
}

// isOutOfSpace reports whether a node does not have enough space for the data of a clone.
func isOutOfSpace(w *model.World, d *model.Definition) bool {
	for r := range w.Resources.Under(d.Name) {
		if st, ok := w.ResourceStatus.Get(d.Name, r.Node); ok && st.Problem != nil &&
			st.Problem.RetCode.Number() == v1.FailNotEnoughFreeSpace.Number() {
			return true
		}
	}
	return false
}

// cloneStatus returns the progress of a clone. If the clone does not exist, the response is 404, and clients
// then create it.
func cloneStatus(w *model.World, r *route.Request) (v1.ResourceDefinitionCloneStatus, error) {
	source, name := r.Param("resource"), r.Param("clone")
	d, ok := w.Definitions.Get(name)
	if !ok || d.Clone == nil || model.Key(d.Clone.Source) != model.Key(source) {
		return v1.ResourceDefinitionCloneStatus{},
			apierror.New(v1.FailNotFoundResourceDefinition, "Resource '%s' is not a clone of '%s'.",
				name, source).
				Because("%s", missingCloneReason(w, source, name)).
				Fix("Create the clone with 'resource-definition clone %s %s'.", source, name).Ref("RscDfn", name)
	}
	out := v1.ResourceDefinitionCloneStatus{Status: "CLONING"}
	switch {
	case d.Clone.Failed, isOutOfSpace(w, d):
		out.Status = "FAILED"
	case !cloning.IsRunning(w, d):
		out.Status = "COMPLETE"
	}
	return out, nil
}

// missingCloneReason explains why a clone does not exist. A clone whose copy has failed is deleted.
func missingCloneReason(w *model.World, source, name string) string {
	for op := range w.Operations.All {
		isClone := op.Kind == cloning.KindName && op.RaisesAlert()
		if isClone && model.Key(op.Resources[0]) == model.Key(source) &&
			model.Key(op.Destination()) == model.Key(name) {
			return "the last attempt failed: " + op.Problem.Cause
		}
	}
	return "no clone has that name"
}
