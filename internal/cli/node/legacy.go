package node

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// legacyNode is a node in the v0 output format.
type legacyNode struct {
	Name                 string              `json:"name"`
	Type                 string              `json:"type"`
	UUID                 string              `json:"uuid"`
	ConnectionStatus     int                 `json:"connection_status"`
	Props                []cli.LegacyProp    `json:"props,omitempty"`
	NetInterfaces        []legacyInterface   `json:"net_interfaces,omitempty"`
	Flags                []string            `json:"flags,omitempty"`
	Providers            []v1.ProviderKind   `json:"storage_providers,omitempty"`
	Layers               []v1.LayerType      `json:"resource_layers,omitempty"`
	UnsupportedProviders map[string][]string `json:"unsupported_providers,omitempty"`
	UnsupportedLayers    map[string][]string `json:"unsupported_layers,omitempty"`
	Eviction             int64               `json:"eviction_timestamp,omitempty"`
}

type legacyInterface struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	// StltPort and EncryptionType are null if the interface carries only replication traffic.
	StltPort       *v1.FlexInt `json:"stlt_port"`
	EncryptionType *string     `json:"stlt_encryption_type"`
}

// legacyStatus returns the number that LINSTOR's pre-REST protocol used for a connection status.
func legacyStatus(status string) int {
	for i, s := range []string{"OFFLINE", "CONNECTED", "ONLINE", "VERSION_MISMATCH", "FULL_SYNC_FAILED",
		"AUTHENTICATION_ERROR", "UNKNOWN", "HOSTNAME_MISMATCH", "OTHER_CONTROLLER", "AUTHENTICATED", "NO_STLT_CONN"} {
		if strings.EqualFold(s, status) {
			return i
		}
	}
	return 6 // UNKNOWN
}

func toLegacy(nodes []v1.Node) any {
	out := []legacyNode{}
	for _, n := range nodes {
		l := legacyNode{
			Name:                 n.Name,
			Type:                 n.Type,
			UUID:                 n.UUID,
			ConnectionStatus:     legacyStatus(n.ConnectionStatus),
			Props:                cli.LegacyProps(n.Props),
			Flags:                n.Flags,
			Providers:            n.StorageProviders,
			Layers:               n.ResourceLayers,
			UnsupportedProviders: n.UnsupportedProviders,
			UnsupportedLayers:    n.UnsupportedLayers,
			Eviction:             n.EvictionTimestamp,
		}
		for _, i := range n.NetInterfaces {
			li := legacyInterface{Name: i.Name, Address: i.Address, StltPort: i.SatellitePort}
			if i.SatelliteEncryptionType != "" {
				li.EncryptionType = &i.SatelliteEncryptionType
			}
			l.NetInterfaces = append(l.NetInterfaces, li)
		}
		out = append(out, l)
	}
	return map[string]any{"nodes": out}
}
