package plan

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// NodeSources returns the source addresses with which nodes connect to pods, as sorted prefixes that contain
// no pod address. On an overlay network, a node's source address is that of its tunnel or bridge.
func NodeSources(nodes []corev1.Node) []string {
	var out []string
	for i := range nodes {
		for _, text := range slices.Concat(hostAddresses(&nodes[i]), calicoAddresses(&nodes[i]),
			kubeOVNAddresses(&nodes[i])) {
			host, _, _ := strings.Cut(text, "/")
			if a, err := netip.ParseAddr(host); err == nil && a.Zone() == "" {
				out = append(out, netip.PrefixFrom(a, a.BitLen()).String())
			}
		}
		out = append(out, gatewayPrefixes(&nodes[i])...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func hostAddresses(n *corev1.Node) (out []string) {
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeInternalIP || a.Type == corev1.NodeExternalIP {
			out = append(out, a.Address)
		}
	}
	return out
}

// calicoAddresses returns the addresses of the node and its tunnels, which Calico records in annotations such
// as IPv4Address, IPv4IPIPTunnelAddr and IPv6WireguardInterfaceAddr.
func calicoAddresses(n *corev1.Node) (out []string) {
	for key, value := range n.Annotations {
		if strings.HasPrefix(key, "projectcalico.org/IPv") && strings.Contains(key, "Addr") {
			out = append(out, value)
		}
	}
	return out
}

// kubeOVNAddresses returns the node's addresses in the join network, one per IP family.
func kubeOVNAddresses(n *corev1.Node) []string {
	return strings.Split(n.Annotations["ovn.kubernetes.io/ip_address"], ",")
}

// gatewayPrefixes returns the first two addresses of each of the node's pod networks, which Flannel, Antrea,
// kube-router and the bridge plugin reserve for the node. It returns nothing for Calico without Flannel,
// which may assign these addresses to pods.
func gatewayPrefixes(n *corev1.Node) (out []string) {
	if len(calicoAddresses(n)) > 0 && n.Annotations["flannel.alpha.coreos.com/backend-type"] == "" {
		return nil
	}
	for _, text := range n.Spec.PodCIDRs {
		if p, err := netip.ParsePrefix(text); err == nil {
			out = append(out, netip.PrefixFrom(p.Masked().Addr(), p.Addr().BitLen()-1).String())
		}
	}
	return out
}
