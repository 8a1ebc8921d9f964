package drbd

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// reportBuilder builds the layer's report for a resource that should be up.
type reportBuilder struct {
	in layer.Input
	w  *DesiredState
	o  *ObservedState
	// failedDisks contains the volumes with a disk failure that has not been handled yet.
	failedDisks map[int]bool
}

// output combines the plan with the current state of the resource.
func (v reportBuilder) output(plan Outcome) layer.Output {
	me, _ := v.w.Resource.localNode()
	out := layer.Output{
		Steps:       layerSteps(*v.w, plan.Steps),
		Waiting:     plan.Waiting,
		RescanAfter: plan.RescanAfter,
		InUse:       inUse(*v.o),
		DRBD:        v.report(plan),
		Goals:       v.keepDiskGoals(plan),
		Devices:     map[int]layer.Device{},
		Volumes:     map[int]link.LayerReport{},
		Released:    map[int]bool{},
		Created:     map[int]bool{},
		DRBDVolumes: map[int]*link.DRBDVolumeReport{},
	}
	for _, vol := range v.w.Resource.volumes() {
		n := vol.Number
		d, running := v.device(n)
		metaReady := !me.Diskless && v.isMetadataReady(n)
		out.Devices[n] = v.upperDevice(vol, d, running)
		out.Volumes[n] = v.layerReport(vol, d, running)
		rep := &link.DRBDVolumeReport{
			Minor:     vol.Minor,
			Quorum:    d.Quorum.Pointer(),
			Open:      d.Open.Pointer(),
			MetaReady: metaReady,
			Grown:     plan.CompletedGrowSteps[n],
		}
		if meta := v.o.Lower[n].Meta; meta.Found {
			rep.CurrentUUID = meta.Current.String()
			rep.NeverSynced = meta.wasNeverSynced(v.w.Resource.Nodes)
		}
		out.DRBDVolumes[n] = rep
		if metaReady {
			out.Created[n] = true
		}
		settled := len(plan.Steps) == 0 && len(plan.KeptDisks) == 0
		if me.Diskless && settled && IsReleased(*v.o, n) {
			out.Released[n] = true
		}
	}
	return out
}

// keepDiskGoals requests GoalKeepDisk for the volumes whose disks must stay attached, if the instruction
// contains enough information to use those disks.
func (v reportBuilder) keepDiskGoals(plan Outcome) layer.Goals {
	if !v.in.Resource.DRBD.MayKeepDisk || len(plan.KeptDisks) == 0 {
		return nil
	}
	out := layer.Goals{}
	for _, n := range plan.KeptDisks {
		out[n] = layer.GoalKeepDisk
	}
	return out
}

// device returns the kernel's state of a volume, if the volume exists there.
func (v reportBuilder) device(number int) (Device, bool) {
	if v.o.State == nil {
		return Device{}, false
	}
	d, ok := v.o.State.Devices[number]
	return d, ok
}

// isMetadataReady reports whether the volume's metadata has been in use, so that no grant to create it is
// needed anymore.
func (v reportBuilder) isMetadataReady(number int) bool {
	if d, ok := v.device(number); ok && d.Disk != drbd.DiskDiskless {
		return true
	}
	lower := v.o.Lower[number]
	if c := v.w.Meta[number].Create; c != nil && (c.Reinitialize || c.KeepsData) {
		// The existing metadata may be left over from the removed disk, or may have been restored with the
		// data.
		me, _ := v.w.Resource.localNode()
		wasAttached := lower.Meta.Found && lower.Meta.NodeID >= 0
		return lower.hasOwnMetadata(me) || (wasAttached && listsDisk(v.o.File, me.Uname, number))
	}
	return lower.Meta.Found && lower.Meta.NodeID >= 0
}

// upperDevice returns the device that is provided to the layer above.
func (v reportBuilder) upperDevice(vol Volume, d Device, running bool) layer.Device {
	lower := v.in.Lower[vol.Number]
	out := layer.Device{
		Path:         devicePath(vol.Minor),
		SizeKiB:      d.SizeKiB,
		Present:      running && d.SizeKiB > 0,
		Thin:         lower.Thin,
		ZeroFilled:   lower.ZeroFilled,
		AllocatedKiB: lower.AllocatedKiB,
		NotReady:     running && (d.Disk != drbd.DiskUpToDate || d.Quorum == drbd.No),
		Open:         d.Open == drbd.Yes || (running && v.o.State.Role == drbd.RolePrimary),
	}
	if !out.Present && v.in.Preview {
		out.Planned, out.NotReady = true, false
		if i := slices.IndexFunc(v.in.Volumes, func(o link.Volume) bool {
			return o.Number == vol.Number
		}); i >= 0 && !v.in.Volumes[i].Gross {
			out.SizeKiB = v.in.Volumes[i].SizeKiB
		}
	}
	return out
}

func (v reportBuilder) layerReport(vol Volume, d Device, running bool) link.LayerReport {
	rep := link.LayerReport{
		Layer:        v1.LayerTypeDrbd,
		AllocatedKiB: v.in.Lower[vol.Number].SizeKiB,
		BackingPath:  v.in.Lower[vol.Number].Path,
	}
	if running {
		rep.DevicePath, rep.UsableKiB, rep.DiskState = devicePath(vol.Minor), d.SizeKiB, d.Disk
		if slices.Contains(v.failedVolumes(), vol.Number) {
			rep.DiskState = drbd.DiskFailed
		}
	}
	return rep
}

// report returns the resource-level state.
func (v reportBuilder) report(plan Outcome) *link.DRBDReport {
	rep := &link.DRBDReport{
		Warnings:         plan.Warnings,
		Unapplied:        plan.Unapplied,
		ClearText:        plan.ClearText,
		StillEncrypted:   plan.StillEncrypted,
		FailedHandshakes: plan.FailedHandshakes,
		TLSBlocker:       plan.TLSBlocker,
		ConfigApplied:    plan.ConfigApplied,
		Adjusting:        plan.Adjusts,
		Stalled:          plan.Stalled,
		AwaitsPeer:       plan.AwaitsPeer,
		Separation:       plan.Separation,
		StaleClients:     plan.StaleClients,
		CutOffDisks:      plan.CutOffDisks,
		Forgotten:        completedForgetRequests(v.in.Resource, v.o, v.w),
	}
	if plan.ConfigApplied {
		rep.Withdrawn = v.w.Withdrawn
	}
	s := v.o.State
	if s == nil {
		return rep
	}
	rep.Role, rep.MayPromote, rep.PromotionScore = s.Role, s.MayPromote.Pointer(), s.PromotionScore
	rep.Suspended = s.Suspended.reasons()
	for _, id := range slices.Sorted(maps.Keys(s.Connections)) {
		rep.Links = append(rep.Links, v.linkReport(id, s.Connections[id], plan))
	}
	return rep
}

func (v reportBuilder) linkReport(id int, l Link, plan Outcome) link.DRBDLink {
	out := link.DRBDLink{Peer: l.Name, NodeID: id, State: l.Connection, Role: l.PeerRole}
	if i := slices.IndexFunc(v.w.Resource.Nodes, func(n Node) bool { return n.NodeID == id }); i >= 0 {
		out.Peer = v.w.Resource.Nodes[i].Name
	}
	out.TLS = v.o.RunningTLS[id] && !slices.Contains(plan.ClearText, out.Peer)
	if out.Peer == "" {
		out.Peer = fmt.Sprintf("node id %d", id)
	}
	for _, n := range slices.Sorted(maps.Keys(l.Volumes)) {
		p := l.Volumes[n]
		out.Volumes = append(out.Volumes, link.DRBDPeerVolume{Number: n, Replication: p.Replication, Disk: p.Disk,
			DonePercent: p.DonePercent, OutOfSyncKiB: max(0, p.OutOfSyncKiB),
			MarkState: plan.Marks[peerVolume{id, n}]})
	}
	return out
}

// reasons returns the reasons why I/O is suspended.
func (s SuspendReasons) reasons() []string {
	var out []string
	for _, w := range []struct {
		on   bool
		word string
	}{{s.User, "user"}, {s.NoData, "no-data"}, {s.Fencing, drbd.SuspendedForFencing}, {s.Quorum, "quorum"}} {
		if w.on {
			out = append(out, w.word)
		}
	}
	return out
}
