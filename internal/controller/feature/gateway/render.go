package gateway

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Render converts a target to its API representation. For a broken target, it returns the parts that exist.
func Render(w *model.World, t *model.Target) v1.GatewayTarget {
	out := v1.GatewayTarget{
		Username:       t.Username,
		Implementation: t.Implementation,
		Volumes:        []v1.GatewayVolume{},
		Status:         renderStatus(w, t),
	}
	switch t.Kind {
	case model.TargetISCSI:
		out.IQN, out.ServiceIPs, out.AllowedInitiators = t.ID, t.Addresses, t.Allowed
	case model.TargetNVMe:
		out.NQN, out.AllowedInitiators, out.AllowedIPs = t.ID, t.Allowed, t.Networks
	case model.TargetNFS:
		out.Name, out.AllowedIPs = t.ID, t.Allowed
	}
	if t.Kind != model.TargetISCSI && len(t.Addresses) > 0 {
		out.ServiceIP = t.Addresses[0]
	}
	if len(t.Addresses) > 1 {
		out.ServiceIPs = t.Addresses
	}
	d, _ := w.Definitions.Get(t.Definition)
	if d != nil {
		out.ResourceGroup = d.Group
	}
	for _, v := range t.Volumes {
		volume := v1.GatewayVolume{Number: v.Number, FileSystem: v.FileSystem, ExportPath: v.Path}
		if d != nil {
			vd, _ := d.Volume(v.Number)
			volume.SizeKiB = vd.SizeKiB
			out.GrossSize = out.GrossSize || vd.Gross
		}
		out.Volumes = append(out.Volumes, volume)
	}
	return out
}

// States of targets and volumes.
const (
	stateOK       = "OK"
	stateDegraded = "Degraded"
	stateBad      = "Bad"
	stateUnknown  = "Unknown"
)

func renderStatus(w *model.World, t *model.Target) *v1.GatewayStatus {
	out := &v1.GatewayStatus{
		State:   stateUnknown,
		Service: "Stopped",
		Nodes:   []string{},
		Volumes: []v1.GatewayVolumeState{},
		Primary: ActiveNode(w, t),
	}
	for r := range w.Resources.Under(t.Definition) {
		out.Nodes = append(out.Nodes, r.Node)
	}
	// An offline node that has the resource open knows nothing of a stop.
	if out.Primary != "" && (t.ShouldRun() || !w.Online(out.Primary)) {
		out.Service = "Started"
	}
	bySeverity := []string{stateOK, stateUnknown, stateDegraded, stateBad}
	worst := -1
	for _, v := range t.Volumes {
		s := volumeState(w, t, v.Number)
		out.Volumes = append(out.Volumes, v1.GatewayVolumeState{Number: v.Number, State: s})
		worst = max(worst, slices.Index(bySeverity, s))
	}
	if worst >= 0 {
		out.State = bySeverity[worst]
	}
	return out
}

func volumeState(w *model.World, t *model.Target, number int) string {
	upToDate, notUpToDate, known := 0, 0, false
	for r := range w.Resources.Under(t.Definition) {
		if membership.IsDiskless(r) {
			continue
		}
		st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
		vs, reported := st.Volume(number)
		online := w.Online(r.Node)
		if ok && reported && online {
			known = true
		}
		if online && vs.DiskState == drbd.DiskUpToDate {
			upToDate++
		} else {
			notUpToDate++
		}
	}
	required := 1
	if d, ok := w.Definitions.Get(t.Definition); ok {
		if g, ok := w.Groups.Get(d.Group); ok {
			required = max(1, g.PlaceCount())
		}
	}
	switch {
	case !known:
		return stateUnknown
	case upToDate == 0:
		return stateBad
	case notUpToDate > 0 || upToDate < required:
		return stateDegraded
	}
	return stateOK
}
