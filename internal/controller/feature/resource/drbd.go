package resource

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxPortCount is the maximum number of TCP ports of a replica.
const maxPortCount = 8

// drbdRequest extracts the DRBD settings for a new replica from a request.
func drbdRequest(in *v1.ResourceCreate, stack []v1.LayerType) (drbdalloc.Request, error) {
	out := drbdalloc.Request{
		Client:    in.DRBDClient,
		PortCount: int(in.DRBDTCPPortCount),
		Ports:     intPorts(in.DRBDTCPPorts),
	}
	if in.DRBDNodeID != nil {
		id := int(*in.DRBDNodeID)
		out.NodeID = &id
	}
	hasDRBDFields := in.DRBDClient || out.NodeID != nil || len(out.Ports) > 0
	switch {
	case in.DRBDTCPPortCount < 0 || in.DRBDTCPPortCount > maxPortCount:
		return out, apierror.New(v1.FailInvalidTCPPort, "%d is not a valid number of TCP ports for a resource.",
			in.DRBDTCPPortCount).
			Because("field 'drbd_tcp_port_count' must be between 1 and %d", maxPortCount).
			Fix("Omit the field to use one port.")
	case hasDRBDFields && !model.HasLayer(stack, v1.LayerTypeDrbd):
		return out, apierror.New(v1.FailInvalidLayerStack, "The resource has no DRBD layer.").
			Because("fields 'drbd_client', 'drbd_node_id' and 'drbd_tcp_ports' require that layer, "+
				"but the layer list is %v", stack).
			Fix("Omit these fields, or use a layer list with DRBD.")
	}
	return out, nil
}

func intPorts(in []int32) []int {
	var out []int
	for _, p := range in {
		out = append(out, int(p))
	}
	return out
}

// checkLastDisk rejects the deletion of the last diskful replica while diskless replicas use it. It also
// rejects the deletion of the last UpToDate replica while other replicas still need its data.
func checkLastDisk(tx *model.Tx, d *model.Definition, res *model.Resource) error {
	if res.DRBD == nil || res.Diskless != model.Diskful || res.Deleting != nil {
		warnUnreplicatedLoss(tx, res)
		return nil
	}
	var users []string
	for r := range tx.Resources.Under(d.Name) {
		switch {
		case r.Deleting != nil || model.Key(r.Node) == model.Key(res.Node) || r.DRBD == nil:
			// Neither holds nor needs the data.
		case r.Diskless == model.Diskful && r.Toggle != model.ToggleRemoving && r.Toggle != model.ToggleRemoveRequested:
			if cause := replica.RemovalBlocker(tx.World, d.Name, res.Node).Problem(); cause != "" {
				tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: cause,
					Message: "The remaining replicas may be no substitute for the disk on node '" + res.Node + "'."})
			}
			return checkLastUpToDate(tx, d, res)
		case r.Diskless != model.Tiebreaker:
			users = append(users, "'"+r.Node+"'")
		}
	}
	if len(users) == 0 {
		if len(res.Volumes) > 0 && d.Deleting == nil && protection.TrashRetentionHours(tx.World, d) == 0 {
			tx.Note(v1.ApiCallRc{
				RetCode: v1.WarnNotFound | v1.MaskResource | v1.MaskDelete,
				Message: fmt.Sprintf("The last replica of resource '%s' is deleted together with its data.", d.Name),
				Cause:   "no other node has a diskful replica",
				ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node},
			})
		}
		return nil
	}
	slices.Sort(users)
	return apierror.New(v1.FailInUse,
		"The last diskful replica of resource '%s' is on node '%s' and cannot be deleted.", d.Name, res.Node).
		Because("the diskless replicas on node %s access their data through it", strings.Join(users, ", ")).
		Fix("Delete the diskless replicas first, or create another diskful replica.").
		Detail("Deleting the %s would leave them without data.", describe.ResourceName(d.Name, res.Node)).
		Ref("RscDfn", d.Name).Ref("Node", res.Node)
}
