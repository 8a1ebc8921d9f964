package request

import (
	"cmp"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/destruction"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/quota"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// authorizeChange validates the result of a transaction. Regardless of what the request names, every changed
// object must be in the caller's resource groups both before and after the change. In addition, no caller may
// exceed the quota of a group or break a gateway target.
func authorizeChange(r *route.Request, tx *model.Tx) error {
	var groups []string
	for _, name := range tx.Touched().Definitions {
		for _, w := range []*model.World{tx.Base(), tx.World} {
			if d, ok := w.Definitions.Get(name); ok {
				groups = append(groups, d.Group)
			}
		}
	}
	if err := authz.Authorize(r.Caller, r.Route.Rule(), groups...); err != nil {
		return err
	}
	if changesExternalFile(r, tx) || quota.IsChanged(tx, r.Param("resource_group")) {
		if err := authz.Authorize(r.Caller, authz.Rule{Access: authz.Administrators}); err != nil {
			return err
		}
	}
	if r.Caller.IsLimited() {
		if err := cmp.Or(drbdalloc.CheckPortsInRange(tx), destruction.CheckTenant(tx)); err != nil {
			return err
		}
	}
	if err := cmp.Or(netoptions.CheckActivityLogs(tx), replica.CheckFileSystems(tx)); err != nil {
		return err
	}
	if err := checkSupport(r, tx); err != nil {
		return err
	}
	if strings.HasPrefix(r.Route.Path(), "/v1/nodes/") {
		// Replicas that replace those of a node must not be blocked by the quota of a tenant.
		return cmp.Or(destruction.Approve(tx), gateway.CheckChange(tx))
	}
	if err := ValidateChange(tx); err != nil {
		return err
	}
	_, err := preparedChange(r, tx)
	return err
}

// checkSupport rejects settings that a node cannot apply. Restoring data and vacating a node matter more, and the user
// may be unable to change the settings that come with the data. They raise an alert instead.
func checkSupport(r *route.Request, tx *model.Tx) error {
	isUnder := func(prefix string) bool { return strings.HasPrefix(r.Route.Path(), prefix) }
	switch {
	case r.Param("snapshot") != "", isUnder("/v1/trash/"), isUnder("/v1/remotes/"), isUnder("/v1/internal/backups/"):
		return nil
	case isUnder("/v1/nodes/"):
		return netoptions.CheckSettings(tx)
	}
	return cmp.Or(netoptions.CheckSettings(tx), netoptions.CheckNewReplicas(tx))
}

// preparedChange checks and returns a trial of route.Spec.Prepares, or nil if the route has none.
func preparedChange(r *route.Request, tx *model.Tx) (*model.Tx, error) {
	if r.Route.Prepares == nil {
		return nil, nil
	}
	trial := tx.Trial()
	if _, err := r.Route.Prepares(trial, r); err != nil {
		return nil, err
	}
	return trial, ValidateChange(trial)
}

// ValidateChange rejects a transaction that fails the destruction gate, breaks a gateway target or exceeds the
// quota of a group.
func ValidateChange(tx *model.Tx) error {
	if err := cmp.Or(destruction.Approve(tx), gateway.CheckChange(tx)); err != nil {
		return err
	}
	return quota.Check(tx)
}

// changesExternalFile reports whether a change deploys or removes an external file through a property of a resource
// definition. Properties inherited from a snapshot or a clone source do not count, nor does the file of a gateway
// target, nor the deletion of the definition.
func changesExternalFile(r *route.Request, tx *model.Tx) bool {
	if r.Param("snapshot") != "" || r.Route.IsGateway() {
		return false
	}
	props := func(w *model.World, definition string) map[string]string {
		if d, ok := w.Definitions.Get(definition); ok {
			return d.Props
		}
		return nil
	}
	original := props(tx.Base(), r.Param("resource"))
	for _, name := range tx.Touched().Definitions {
		for key, value := range props(tx.World, name) {
			if strings.HasPrefix(key, "files/") && value != original[key] && value != props(tx.Base(), name)[key] {
				return true
			}
		}
		d, exists := tx.Definitions.Get(name)
		for key := range props(tx.Base(), name) {
			if exists && strings.HasPrefix(key, "files/") && d.Props[key] == "" {
				return true
			}
		}
	}
	return false
}
