package resource

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// setDisklessRole handles a replica that is already diskless. It turns a tiebreaker into a regular diskless
// replica, and sets whether the replica is a client, which has no quorum vote.
func setDisklessRole(tx *model.Tx, d *model.Definition, res *model.Resource, client bool) ([]v1.ApiCallRc, error) {
	isClient := res.DRBD != nil && res.DRBD.Client
	if res.Diskless != model.Tiebreaker && isClient == client {
		return []v1.ApiCallRc{noopRC(res, "The "+describe.ResourceName(d.Name, res.Node)+" is already diskless.")}, nil
	}
	next := *res
	if next.Diskless == model.Tiebreaker {
		next.Diskless = model.DRBDDiskless
	}
	tx.PutResource(&next)
	if err := setClient(tx, &next, client); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{
		apicall.Modified(describe.ResourceName(d.Name, res.Node), res.UUID, "RscDfn", d.Name, "Node", res.Node),
	}, nil
}

// modifyClient takes the quorum vote from a diskless replica, or returns it.
func modifyClient(tx *model.Tx, d *model.Definition, res *model.Resource, client bool) error {
	isClient := res.DRBD != nil && res.DRBD.Client
	if isClient == client {
		return nil
	}
	if !isDisklessDRBD(res) || res.Toggle != model.ToggleNone {
		return apierror.New(v1.FailInvalidRequest, "Field 'drbd_client' cannot be changed for the %s.",
			describe.ResourceName(d.Name, res.Node)).Because("only a diskless DRBD replica can be a client").
			Fix("To remove the disk of a DRBD replica, use 'resource toggle-disk --drbd-client'.")
	}
	_, err := setDisklessRole(tx, d, res, client)
	return err
}

// setClient sets whether a replica that is or becomes diskless is a client.
func setClient(tx *model.Tx, res *model.Resource, client bool) error {
	if res.DRBD == nil || res.DRBD.Client == client {
		return nil
	}
	if client {
		if err := checkVoteNotNeeded(tx, res, "Cannot make resource '%s' on node '%s' a client."); err != nil {
			return err
		}
	}
	next, layer := *res, *res.DRBD
	layer.Client = client
	next.DRBD = &layer
	tx.PutResource(&next)
	return nil
}

// checkVoteNotNeeded fails if other nodes depend on the vote of a replica. The message takes the resource and
// the node.
func checkVoteNotNeeded(tx *model.Tx, res *model.Resource, message string) error {
	return checkNoDependents(replica.NodesNeedingVote(tx.World, res), res, message)
}

func checkNoDependents(dependents []string, res *model.Resource, message string) error {
	if len(dependents) == 0 {
		return nil
	}
	return apierror.New(v1.FailInUse, message, res.Definition, res.Node).
		Because("another diskful replica is disconnected or its node is offline, "+
			"so these nodes need the quorum vote of this replica: %s", strings.Join(dependents, ", ")).
		Fix("Bring the other diskful node online first, or use 'node lost' if it is permanently lost.").
		Ref("RscDfn", res.Definition).Ref("Node", res.Node)
}
