package resource

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// makeAvailableForMigration is makeAvailable with the option to prepare a live migration to the node.
func makeAvailableForMigration(tx *model.Tx, r *route.Request, in *v1.ResourceMakeAvailable) ([]v1.ApiCallRc, error) {
	rcs, err := makeAvailable(tx, r, in)
	if err != nil || !in.AutoManageDualPrimary {
		return rcs, err
	}
	d, target, err := find(tx.World, r)
	if err != nil {
		return nil, err
	}
	for _, source := range slices.Collect(tx.Resources.Under(d.Name)) {
		// The peers know the role of a node whose satellite is offline.
		isOfflinePrimary := !tx.Online(source.Node) && replica.MayBePrimary(tx.World, source)
		if inUse := replica.IsInUse(tx.World, source) || isOfflinePrimary; !inUse || source.UUID == target.UUID {
			continue
		}
		if err := startMigration(tx, source, target); err != nil {
			return nil, err
		}
		rcs = append(rcs, apicall.Info(v1.Modified, fmt.Sprintf(
			"Nodes '%s' and '%s' may both open resource '%s' until 'resource unmake-available'.",
			source.Node, target.Node, d.Name)))
	}
	if tx.LiveMigration(d.Name) == nil {
		rcs = append(rcs, apicall.Info(v1.InfoNoop, "No other node uses the resource, so it needs no second primary."))
	}
	return rcs, nil
}

func startMigration(tx *model.Tx, source, target *model.Resource) error {
	reject := func(code v1.Code) *apierror.Error {
		return apierror.New(code, "Resource '%s' cannot be migrated from node '%s' to '%s'.",
			source.Definition, source.Node, target.Node).Ref("RscDfn", source.Definition)
	}
	if source.DRBD == nil || target.DRBD == nil {
		return reject(v1.FailInvalidLayerStack).Because("field 'auto_manage_dual_primary' requires DRBD").
			Fix("Stop the application before you move it.")
	}
	c := model.ResourceConnection{Definition: source.Definition, A: source.Node, B: target.Node}
	if model.Key(c.A) > model.Key(c.B) {
		c.A, c.B = c.B, c.A
	}
	if m := tx.LiveMigration(c.Definition); m != nil && model.Key(m.A, m.B) != model.Key(c.A, c.B) {
		return reject(v1.FailExistsLiveMigrate).Because("nodes '%s' and '%s' may already both open it", m.A, m.B).
			Fix("End that migration with 'resource unmake-available' on the node that does not use the resource.")
	}
	if old, ok := tx.ResourceConns.Get(c.Definition, c.A, c.B); ok {
		c = *old
	}
	c.Props = replica.WithProp(c.Props, prop.KeyLiveMigration, "true")
	tx.PutResourceConn(&c)
	return nil
}

// unmakeAvailable undoes make-available. It ends the node's live migration, and never deletes a replica with data.
func unmakeAvailable(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	name := r.Param("resource")
	if _, defined := tx.Definitions.Get(name); !defined {
		return remove(tx, r)
	}
	res, exists := tx.Resources.Get(name, n.Name)
	if !exists {
		return []v1.ApiCallRc{
			apicall.Info(v1.InfoNoop, "Resource '"+name+"' has no replica on node '"+n.Name+"'."),
		}, nil
	}
	if replica.MayBeInUse(tx.World, res) {
		return nil, inUseError(res)
	}
	var out []v1.ApiCallRc
	if tx.EndLiveMigration(name, res.Node) {
		out = append(out, apicall.Info(v1.Modified, "The live migration of resource '"+name+"' has ended."))
	}
	hasDisk := res.Diskless == model.Diskful || res.Toggle != model.ToggleNone
	if hasDisk || res.Diskless == model.Tiebreaker {
		return append(out, noopRC(res, "The "+describe.ResourceName(res.Definition, res.Node)+
			" is kept, because it is diskful or a tiebreaker.")), nil
	}
	deleted, err := remove(tx, r)
	return append(out, deleted...), err
}
