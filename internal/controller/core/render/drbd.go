package render

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// defaultTransport is the DRBD transport that is used if none is configured.
const defaultTransport = "IP"

func drbdDefinition(w *model.World, d *model.Definition) *v1.DrbdResourceDefinitionLayer {
	port := int32(-1)
	if d.DRBD.Port > 0 {
		port = int32(d.DRBD.Port)
	}
	return &v1.DrbdResourceDefinitionLayer{
		PeerSlots:       int32(drbdalloc.PeerSlots(w, d, nil)),
		AlStripes:       drbd.DefaultALStripes,
		AlStripeSizeKiB: drbd.DefaultALStripeSizeKiB,
		Port:            port,
		TransportType:   cmp.Or(d.DRBD.Transport, defaultTransport),
	}
}

// drbdResource renders the DRBD layer of a replica with the state that its satellite reported.
func drbdResource(w *model.World, d *model.Definition, r *model.Resource, st *model.ResourceStatus) *v1.DrbdResource {
	def := drbdDefinition(w, d)
	out := &v1.DrbdResource{
		DRBDResourceDefinition: def,
		PeerSlots:              def.PeerSlots,
		AlStripes:              drbd.DefaultALStripes,
		AlSize:                 drbd.DefaultALStripeSizeKiB,
		Flags:                  drbdFlags(d, r),
	}
	if r.DRBD != nil {
		out.NodeID, out.PeerSlots = int32(r.DRBD.NodeID), int32(r.DRBD.PeerSlots)
		for _, p := range r.DRBD.Ports {
			out.TCPPorts = append(out.TCPPorts, int32(p))
		}
	}
	for _, v := range r.Volumes {
		vs, _ := st.Volume(v.Number)
		out.DRBDVolumes = append(out.DRBDVolumes, drbdVolume(d, v, vs))
	}
	if _, isLive := replica.LiveDRBDStatus(w, r.Definition, r.Node); !isLive {
		return out
	}
	out.PromotionScore, out.MayPromote = int32(st.DRBD.PromotionScore), st.DRBD.MayPromote
	for _, l := range st.DRBD.Links {
		if out.Connections == nil {
			out.Connections = map[string]v1.DrbdConnection{}
		}
		out.Connections[l.Peer] = v1.DrbdConnection{
			TLS:       l.TLS,
			Connected: l.State == drbd.Connected,
			Message:   connectionMessage(l.State),
		}
	}
	return out
}

// connectionMessage maps a connection state to a value that clients recognize.
func connectionMessage(state string) string {
	if slices.Contains(drbd.ConnectionStates(), state) {
		return state
	}
	return "Unknown"
}

func drbdFlags(d *model.Definition, r *model.Resource) []string {
	var out []string
	if r.Deleting != nil {
		out = append(out, "DELETE")
	}
	if membership.IsDiskless(r) {
		out = append(out, "DISKLESS")
	}
	out = append(out, toggleFlags(r.Toggle)...)
	if len(r.Volumes) > 0 && !membership.IsDiskless(r) && !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, ok := d.Volume(v.Number)
		return ok && !vd.Initialized
	}) {
		out = append(out, "INITIALIZED")
	}
	if r.DRBD != nil && r.DRBD.Client {
		out = append(out, "CLIENT")
	}
	return out
}

// toggleFlags returns the flags that show the phase of a toggle between diskful and diskless.
func toggleFlags(t model.Toggle) []string {
	switch t {
	case model.ToggleNone:
		return nil
	case model.ToggleAdding:
		return []string{string(model.ToggleAddRequested), string(t)}
	case model.ToggleRemoving:
		return []string{string(model.ToggleRemoveRequested), string(t)}
	}
	return []string{string(t)}
}

func drbdVolume(d *model.Definition, v model.Volume, vs model.VolumeStatus) v1.DrbdVolume {
	ls := layerStatus(vs, v1.LayerTypeDrbd, "")
	out := v1.DrbdVolume{DevicePath: ls.DevicePath, BackingDevice: ls.BackingPath,
		AllocatedSizeKiB: ls.AllocatedKiB, UsableSizeKiB: ls.UsableKiB, DiskState: ls.DiskState}
	if p := findPart(v, capability.DRBDMetaSuffix); p != nil {
		out.ExtMetaStorPool = p.Pool
		out.MetaDisk = layerStatus(vs, v1.LayerTypeStorage, capability.DRBDMetaSuffix).DevicePath
	} else if ls.BackingPath != "" {
		out.MetaDisk = "internal"
	}
	if vd, ok := d.Volume(v.Number); ok {
		out.DRBDVolumeDefinition = &v1.DrbdVolumeDefinition{VolumeNumber: int32(v.Number), MinorNumber: int32(vd.Minor)}
	}
	return out
}

// replicationStates returns the replication state of a volume toward each peer.
func replicationStates(report *link.DRBDReport, number int) map[string]*v1.ReplicationState {
	if report == nil {
		return nil
	}
	var out map[string]*v1.ReplicationState
	for _, l := range report.Links {
		for _, v := range l.Volumes {
			if v.Number != number {
				continue
			}
			if out == nil {
				out = map[string]*v1.ReplicationState{}
			}
			state := &v1.ReplicationState{ReplicationState: v.Replication}
			if v.DonePercent >= 0 {
				done := v.DonePercent
				state.DonePercentage = &done
			}
			out[l.Peer] = state
		}
	}
	return out
}

// volumeFlags returns the flags of one volume of a replica.
func volumeFlags(d *model.Definition, r *model.Resource, v model.Volume, vs model.VolumeStatus) []string {
	vd, ok := d.Volume(v.Number)
	if !ok {
		return nil
	}
	var out []string
	if vd.Deleting != nil {
		out = append(out, "DELETE")
	}
	if r.Deleting != nil || (membership.IsDiskless(r) && model.HasLayer(r.Stack, v1.LayerTypeDrbd)) {
		return out
	}
	tooSmall := !vd.Gross && vs.UsableKiB > 0 && vs.UsableKiB < vd.SizeKiB
	if vd.Resize != nil || tooSmall {
		out = append(out, "RESIZE")
	}
	if vd.Resize != nil && vd.Resize.Coordinator != "" && model.Key(vd.Resize.Coordinator) == model.Key(r.Node) {
		out = append(out, "DRBD_RESIZE")
	}
	return out
}
