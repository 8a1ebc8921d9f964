package gateway

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Guard refuses a change, by whichever call, that takes a volume from below a target or lets two
// nodes serve a target at once. What was so before the change does not stand in its way.
func Guard(tx *model.Tx) error {
	for t := range tx.Targets.All {
		if t.Deleting != nil {
			continue
		}
		if why := unfenced(tx.World, t); why != "" && why != unfenced(tx.Base(), t) {
			return apierror.New(v1.FailInvalidRequest, "Two nodes could serve the %s at once.", Inline(t.Kind, t.ID)).
				Because("resource '%s' would have %s", t.Definition, why).
				Fix("Keep targets in a resource group with DRBD, quorum and a single Primary.").Ref("RscDfn", t.Definition)
		}
		for _, v := range t.Volumes {
			if volumeGoes(tx.World, t, v.Number) && !volumeGoes(tx.Base(), t, v.Number) {
				return apierror.New(v1.FailInUse, "Volume %d of resource '%s' belongs to a target.", v.Number, t.Definition).
					Because("the %s cannot start without it", Inline(t.Kind, t.ID)).
					Fix("Use 'delete-volume' of 'holdfast gateway'.").Ref("RscDfn", t.Definition)
			}
		}
	}
	return nil
}

func volumeGoes(w *model.World, t *model.Target, number int) bool {
	d, ok := w.Definitions.Get(t.Definition)
	if !ok {
		return false
	}
	v, _ := d.Volume(number)
	return v.Deleting != nil
}

// unfenced names the setting for which DRBD would not keep a second node from serving a target;
// empty for none.
func unfenced(w *model.World, t *model.Target) string {
	d, ok := w.Definitions.Get(t.Definition)
	if !ok {
		return ""
	}
	var nodes []string
	disks := 0
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD == nil {
			return "no layer DRBD"
		}
		nodes = append(nodes, r.Node)
		if !membership.IsDiskless(r) {
			disks++
		}
	}
	if twoPrimaries(w, d, nodes) {
		return "allow-two-primaries yes"
	}
	quorum, _ := prop.Get("DrbdOptions/Resource/quorum", w.Scope(d).DefinitionOptions()...)
	if n, err := strconv.Atoi(quorum); quorum == "" || quorum == "off" || err == nil && 2*n <= max(disks, 2) {
		return "quorum " + cmp.Or(quorum, "unset")
	}
	return ""
}

// twoPrimaries tells whether a definition, or a connection between two of its nodes, allows two Primaries.
func twoPrimaries(w *model.World, d *model.Definition, nodes []string) bool {
	allowed := func(a, b string) bool {
		scope := w.Scope(d)
		if c, ok := w.NodeConns.Get(a, b); ok {
			scope.NodeConnection.Props = c.Props
		}
		if c, ok := w.ResourceConns.Get(d.Name, a, b); ok {
			scope.ResourceConnection.Props = c.Props
		}
		both, _ := prop.Get("DrbdOptions/Net/allow-two-primaries", scope.ConnectionOptions()...)
		return strings.EqualFold(both, "yes")
	}
	for _, a := range nodes {
		if slices.ContainsFunc(nodes, func(b string) bool { return allowed(a, b) }) {
			return true
		}
	}
	return allowed("", "")
}
