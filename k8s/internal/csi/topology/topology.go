// Package topology derives the Kubernetes topology of a storage node.
//
// The package performs no I/O.
package topology

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
)

// Of returns the topology of a node: its name, its properties whose keys start with prefix, and its pools.
func Of(n v1.Node, prefix string, pools []string) access.Segments {
	out := access.Segments{}
	for key, value := range n.Props {
		if name, ok := strings.CutPrefix(key, prefix+"/"); ok && name != "" {
			out[name] = value
		}
	}
	for _, p := range pools {
		out["linbit.com/sp-"+p] = "true"
	}
	out[access.HostnameKey] = nodename.Short(n.Name)
	return out
}

// PoolsByNode returns the names of the diskful storage pools by lower-case node name.
func PoolsByNode(all []v1.StoragePool) map[string][]string {
	out := map[string][]string{}
	for _, p := range all {
		if p.ProviderKind != v1.ProviderKindDiskless {
			key := strings.ToLower(p.NodeName)
			out[key] = append(out[key], p.StoragePoolName)
		}
	}
	return out
}

// HasDisk reports whether a replica is diskful and is not being deleted.
func HasDisk(r v1.Resource) bool {
	for _, f := range r.Flags {
		switch f {
		case "DISKLESS", "DRBD_DISKLESS", "NVME_INITIATOR", "TIE_BREAKER", "DELETE", "DRBD_DELETE":
			return false
		}
	}
	return true
}
