package plan

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestNodeSources(t *testing.T) {
	const addresses = `status: {addresses: [{type: InternalIP, address: 10.0.0.1}, {type: Hostname, address: n1}]}`
	for name, tt := range map[string]struct{ node, want string }{
		"pods in the nodes' network": {`{` + addresses + `}`, "10.0.0.1/32"},
		"bridge, two families": {`{spec: {podCIDRs: [10.42.3.0/24, "fd00:3::/64"]}, ` + addresses + `}`,
			"10.0.0.1/32 10.42.3.0/31 fd00:3::/127"},
		"Calico": {`{metadata: {annotations: {projectcalico.org/IPv4Address: 10.0.0.1/24, projectcalico.org/IPv4VXLANTunnelAddr: 10.42.9.64}},
			spec: {podCIDRs: [10.42.3.0/24]}, ` + addresses + `}`, "10.0.0.1/32 10.42.9.64/32"},
		"Calico on Flannel": {`{metadata: {annotations: {projectcalico.org/IPv4Address: 10.0.0.1/24, flannel.alpha.coreos.com/backend-type: vxlan}},
			spec: {podCIDRs: [10.42.3.0/24]}}`, "10.0.0.1/32 10.42.3.0/31"},
		"Kube-OVN": {`{metadata: {annotations: {ovn.kubernetes.io/ip_address: "100.64.0.2,fd00:100::2"}}}`,
			"100.64.0.2/32 fd00:100::2/128"},
		"no addresses": {`{metadata: {annotations: {projectcalico.org/IPv4Address: any}}, spec: {podCIDRs: [none]}}`,
			""},
	} {
		var n corev1.Node
		if err := yaml.UnmarshalStrict([]byte(strings.ReplaceAll(tt.node, "\t", " ")), &n); err != nil {
			t.Fatal(name, err)
		}
		if got := strings.Join(NodeSources([]corev1.Node{n}), " "); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}
