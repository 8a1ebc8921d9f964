package render

import (
	"maps"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Node renders a node with its connection state.
func Node(w *model.World, n *model.Node) v1.Node {
	out := v1.Node{
		Name:     n.Name,
		Type:     string(n.Type),
		Props:    Props(NodeProps(n)),
		UUID:     n.UUID,
		Flags:    nodeFlags(n),
		Platform: "LINUX",
	}
	for _, i := range n.Interfaces {
		out.NetInterfaces = append(out.NetInterfaces, Interface(n, i))
	}
	st, ok := w.NodeStatus.Get(n.Name)
	out.ConnectionStatus = string(connectionState(n, st, ok))
	if n.Maintenance != nil {
		out.Maintenance, out.MaintenanceOwner = true, n.Maintenance.Owner
	}
	out.Quarantined = ok && st.State == model.ConnQuarantined
	if ok && st.Host != nil {
		out.StorageProviders, out.ResourceLayers = st.Host.Providers, st.Host.Layers
		out.UnsupportedProviders, out.UnsupportedLayers = st.Host.UnsupportedProviders, st.Host.UnsupportedLayers
		out.OsVariant, out.Warnings = st.Host.OS, st.Host.Warnings
		out.Unauthenticated = st.Host.Plaintext
		out.Versions = withProp(st.Host.Versions, "satellite", st.Host.Version)
	}
	out.APIUnauthenticated = w.ControllerStatus().Unauthenticated
	if a := w.ClusterCA(); a != nil && n.Identity != "" {
		out.Identity = n.Identity
		if !n.TrustsOldCA && !w.IsRevoked(n.Identity) {
			out.Cluster = a.Cluster
		}
	}
	if at, scheduled := replica.EvictionTime(w, n); scheduled {
		out.EvictionTimestamp = at.UnixMilli()
	}
	if ok && st.State != model.ConnOnline {
		since := st.Since.UnixMilli()
		out.ConnectionReason, out.ConnectionSince = st.Reason, &since
	} else if ok {
		since := st.Since.UnixMilli()
		out.ConnectionSince = &since
	}
	return out
}

// KeyActiveInterface is the property that names the interface through which a satellite is reached.
const KeyActiveInterface = "CurStltConnName"

// NodeProps returns the properties of a node, including the property that is derived from its active
// interface.
func NodeProps(n *model.Node) map[string]string {
	return withProp(n.Props, KeyActiveInterface, n.ActiveInterface)
}

// withProp returns props with one additional property. An empty value adds nothing.
func withProp(props map[string]string, key, value string) map[string]string {
	if value == "" {
		return props
	}
	out := make(map[string]string, len(props)+1)
	maps.Copy(out, props)
	out[key] = value
	return out
}

func connectionState(n *model.Node, st *model.NodeStatus, known bool) model.ConnState {
	switch {
	case !n.Type.HasSatellite():
		// Clients expect a node without a satellite to be shown as online.
		return model.ConnOnline
	case n.ActiveInterface == "":
		return model.ConnNoSatellite
	case !known, st.State == model.ConnQuarantined:
		return model.ConnOffline
	}
	return st.State
}

func nodeFlags(n *model.Node) []string {
	var flags []string
	if n.Deleting != nil || n.Evicted {
		flags = append(flags, "DELETE")
	}
	if n.Evicted {
		flags = append(flags, "EVICTED")
	}
	if n.Evacuating {
		flags = append(flags, "EVACUATE")
	}
	return flags
}

// Interface renders a network interface.
func Interface(n *model.Node, i model.NetInterface) v1.NetInterface {
	active := model.Key(n.ActiveInterface) == model.Key(i.Name)
	out := v1.NetInterface{
		Name:                    i.Name,
		Address:                 i.Address,
		UUID:                    i.UUID,
		SatelliteEncryptionType: i.Encryption,
		IsActive:                &active,
	}
	if i.Port != 0 {
		p := v1.FlexInt(i.Port)
		out.SatellitePort = &p
	}
	return out
}
