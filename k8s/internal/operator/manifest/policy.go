package manifest

import (
	"encoding/json"
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// Network identifies how the network policies of a cluster select nodes.
type Network int

const (
	// ByAddress selects nodes by IP address, as standard Kubernetes does.
	ByAddress Network = iota
	// Cilium does not match nodes by address, and has its own policy kind that can select nodes.
	Cilium
	// ManagedCilium is Cilium without the kind CiliumNetworkPolicy, as on GKE. Any network policy would lock
	// out the nodes and block I/O.
	ManagedCilium
	// OpenShift treats nodes as a namespace with a special label.
	OpenShift
)

// nfsPolicies returns the manifests that block pods from reaching the NFS servers, and the patches that admit
// the nodes. They apply even if nfsServerName is disabled, because existing servers keep running.
func nfsPolicies(s Settings) (files []string, patches []v1.Patch, err error) {
	if s.Network == ManagedCilium {
		return nil, nil, nil
	}
	files = []string{"nfs-policy.yaml"}
	if s.Network == Cilium {
		files = append(files, "nfs-policy-cilium.yaml")
	}
	var steps []object
	admit := func(peer object) {
		steps = append(steps, object{"op": "add", "path": "/spec/ingress/0/from/-", "value": peer})
	}
	for _, prefix := range s.NodeSources {
		admit(object{"ipBlock": object{"cidr": prefix}})
	}
	if s.Network == OpenShift { // outside OpenShift, a tenant's namespace could carry this label
		admit(object{
			"namespaceSelector": object{"matchLabels": object{"policy-group.network.openshift.io/host-network": ""}},
		})
	}
	if len(steps) == 0 {
		return files, nil, nil
	}
	data, err := json.Marshal(steps)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot encode the node addresses: %w", err)
	}
	return files, []v1.Patch{{
		Patch:  string(data),
		Target: &v1.Selector{Kind: "NetworkPolicy", Name: nfsPolicyName},
	}}, nil
}

// nfsPolicyName is the name of the network policy. It must differ from nfsServerName, because a user's patch that
// selects that name without a kind would also match the policy.
const nfsPolicyName = "linstor-csi-nfs-nodes-only"
