package gateway

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// CheckChange rejects a change, through any endpoint, that deletes a volume of a target or would allow two
// nodes to serve a target at the same time. Conditions that existed before the change do not cause an error.
func CheckChange(tx *model.Tx) error {
	for t := range tx.Targets.All {
		if t.Deleting != nil {
			continue
		}
		if setting := unsafeSetting(tx.World, t); setting != "" && setting != unsafeSetting(tx.Base(), t) {
			return apierror.New(v1.FailInvalidRequest, "Two nodes could serve the %s at the same time.",
				DisplayName(t.Kind, t.ID)).
				Because("resource '%s' would have %s", t.Definition, setting).
				Fix("Keep targets in a resource group with DRBD, quorum and a single Primary.").
				Ref("RscDfn", t.Definition)
		}
		for _, v := range t.Volumes {
			if isVolumeDeleting(tx.World, t, v.Number) && !isVolumeDeleting(tx.Base(), t, v.Number) {
				return apierror.New(v1.FailInUse, "Volume %d of resource '%s' belongs to a gateway target.",
					v.Number, t.Definition).
					Because("the %s cannot start without it", DisplayName(t.Kind, t.ID)).
					Fix("Delete the volume with the 'delete-volume' subcommand of 'holdfast gateway'.").
					Ref("RscDfn", t.Definition)
			}
		}
	}
	return nil
}

func isVolumeDeleting(w *model.World, t *model.Target, number int) bool {
	d, ok := w.Definitions.Get(t.Definition)
	if !ok {
		return false
	}
	v, _ := d.Volume(number)
	return v.Deleting != nil
}

// unsafeSetting returns the DRBD setting that would allow a second node to serve a target, or "" if there is
// none.
func unsafeSetting(w *model.World, t *model.Target) string {
	d, ok := w.Definitions.Get(t.Definition)
	if !ok {
		return ""
	}
	var nodes []string
	disks := 0
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD == nil {
			return "no DRBD layer"
		}
		nodes = append(nodes, r.Node)
		if !membership.IsDiskless(r) {
			disks++
		}
	}
	if allowsTwoPrimaries(w, d, nodes) {
		return "allow-two-primaries yes"
	}
	quorum, _ := prop.Get("DrbdOptions/Resource/quorum", w.Scope(d).DefinitionOptions()...)
	n, err := strconv.Atoi(quorum)
	belowMajority := err == nil && 2*n <= max(disks, 2)
	if quorum == "" || quorum == "off" || belowMajority {
		return "quorum " + cmp.Or(quorum, "unset")
	}
	return ""
}

// allowsTwoPrimaries reports whether a resource definition, or a connection between two of its nodes, allows
// two Primaries.
func allowsTwoPrimaries(w *model.World, d *model.Definition, nodes []string) bool {
	allowed := func(a, b string) bool {
		scope := w.Scope(d)
		if c, ok := w.NodeConns.Get(a, b); ok {
			scope.NodeConnection.Props = c.Props
		}
		if c, ok := w.ResourceConns.Get(d.Name, a, b); ok {
			scope.ResourceConnection.Props = c.Props
		}
		value, _ := prop.Get("DrbdOptions/Net/allow-two-primaries", scope.ConnectionOptions()...)
		return strings.EqualFold(value, "yes")
	}
	for _, a := range nodes {
		if slices.ContainsFunc(nodes, func(b string) bool { return allowed(a, b) }) {
			return true
		}
	}
	return allowed("", "") || w.LiveMigration(d.Name) != nil
}
