package manifest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

func testSettings() Settings {
	return Settings{
		Namespace: "ns",
		Instance:  "linstorcluster",
		Images:    map[string]string{"holdfast-csi": "localhost/holdfast-csi:1"},
	}
}

func toYAML(t *testing.T, all []*unstructured.Unstructured, err error) string {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for _, u := range all {
		data, err := yaml.Marshal(u.Object)
		if err != nil {
			t.Fatal(err)
		}
		out.Write(data)
		out.WriteString("---\n")
	}
	return out.String()
}

func parseSpec(t *testing.T, s string) *v1.LinstorClusterSpec {
	t.Helper()
	out := &v1.LinstorClusterSpec{}
	if err := yaml.UnmarshalStrict([]byte(s), out); err != nil {
		t.Fatal(err)
	}
	return out
}

// TestCluster checks that the user's settings appear in the rendered objects, and that nothing else changes.
func TestCluster(t *testing.T) {
	for name, tt := range map[string]struct {
		spec       string
		has, omits []string
	}{
		"all": {
			`{}`, []string{"name: linstor-controller\n", "name: linstor-csi-controller\n", "name: linstor-csi-node\n",
				"name: ha-controller\n", "name: linstor-affinity-controller\n", "localhost/holdfast-csi:1",
				"namespace: ns", "kind: CSIDriver"}, []string{"namespace: holdfast"},
		},
		"external controller": {`{externalController: {url: "http://a:3370"}}`, []string{"value: http://a:3370"},
			[]string{"image: holdfast-controller", "http://linstor-controller"}},
		"tolerations": {`{tolerations: [{key: team, operator: Exists}]}`,
			[]string{"key: team", "key: drbd.linbit.com/lost-quorum"}, nil},
		"disabled component": {`{csiNode: {enabled: false}}`, nil, []string{"name: linstor-csi-node"}},
		"pod template": {
			`{csiNode: {podTemplate: {spec: {containers: [{name: linstor-csi, resources: {limits: {memory: ` +
				`50Mi}}}]}}}}`, []string{"memory: 50Mi"}, nil,
		},
		"patch": {
			`{patches: [{target: {kind: Deployment, name: linstor-controller}, patch: "- {op: add, path: ` +
				`/metadata/annotations, value: {a: b}}"}]}`, []string{"a: b"}, nil,
		},
		"repository": {
			`{repository: registry.example/x}`, []string{"registry.example/x/holdfast-controller:dev",
				"registry.example/x/csi-attacher:"}, []string{"registry.k8s.io"},
		},
		"passphrase": {`{linstorPassphraseSecret: words}`, []string{"key: MASTER_PASSPHRASE"}, nil},
		"certificates": {
			`{apiTLS: {apiSecretName: mine}}`,
			[]string{"name: mine", "value: https://linstor-controller:3371", "name: linstor-csi-node-tls",
				"name: HOLDFAST_HTTPS_CA", "name: linstor-client-config"}, []string{"kind: Certificate"},
		},
		"cert-manager": {`{apiTLS: {certManager: {name: ca}, caReference: {name: trust, kind: ConfigMap}}}`,
			[]string{"kind: Certificate", "- linstor-controller.ns.svc", "secretName: linstor-affinity-controller-tls",
				"name: trust"}, nil},
		"database server": {`{controller: {podTemplate: {spec: {containers: [{name: linstor-controller, env: [{name: ` +
			`HOLDFAST_DB_CONNECTION_URL, value: 'etcd://x'}]}]}}}}`,
			[]string{"value: etcd://x"}, []string{"holdfast.storage/controller", "value: k8s"}},
		"link certificate": {`{internalTLS: {certManager: {name: ca}}}`,
			[]string{"name: HOLDFAST_SATELLITES_CA", "name: linstor-controller-internal-tls", "- client auth"}, nil},
		"default internal TLS": {`{internalTLS: {}}`, nil, []string{"HOLDFAST_SATELLITES_CA"}},
		"nodes":                {`{nodeSelector: {disk: fast}}`, []string{"disk: fast"}, nil},
	} {
		all, err := RenderCluster(testSettings(), parseSpec(t, tt.spec))
		got := toYAML(t, all, err)
		for _, w := range tt.has {
			if !strings.Contains(got, w) {
				t.Errorf("%s: %q is missing from\n%s", name, w, got)
			}
		}
		for _, w := range tt.omits {
			if strings.Contains(got, w) {
				t.Errorf("%s: unexpected %q in\n%s", name, w, got)
			}
		}
	}
}

// TestLocalDatabase checks that the controller is pinned to the node whose disk holds its database.
func TestLocalDatabase(t *testing.T) {
	s := testSettings()
	s.LocalDatabase = true
	all, err := RenderCluster(s, parseSpec(t, `{}`))
	got := toYAML(t, all, err)
	for want, present := range map[string]bool{
		`holdfast.storage/controller: "true"`: true,
		"path: /var/lib/holdfast\n":           true,
		"HOLDFAST_DB_CONNECTION_URL":          false,
	} {
		if strings.Contains(got, want) != present {
			t.Errorf("%q is present: %v\n%s", want, !present, got)
		}
	}
}

// TestOnlyNodesReachNFSServers checks that the network policy is rendered even if NFS servers are disabled,
// unless a patch deletes it.
func TestOnlyNodesReachNFSServers(t *testing.T) {
	s := testSettings()
	s.NodeSources = []string{"10.0.0.1/32", "fd00::/127"}
	const policy, address, cilium, openShift = "kind: NetworkPolicy", "cidr: fd00::/127", "- remote-node",
		"openshift.io/host-network"
	for _, tt := range []struct {
		network Network
		spec    string
		has     []string
	}{
		{ByAddress, `{}`, []string{policy, address}},
		{ByAddress, `{nfsServer: {enabled: false}}`, []string{policy, address}},
		{Cilium, `{}`, []string{policy, address, cilium}},
		{OpenShift, `{}`, []string{policy, address, openShift}},
		{ManagedCilium, `{}`, nil},
		{
			Cilium, `{patches: [{target: {name: linstor-csi-nfs-nodes-only}, patch: "{$patch: delete, kind: any, ` +
				`metadata: {name: any}}"}]}`, nil,
		},
	} {
		s.Network = tt.network
		all, err := RenderCluster(s, parseSpec(t, tt.spec))
		got := toYAML(t, all, err)
		for _, part := range []string{policy, address, cilium, openShift} {
			if present := strings.Contains(got, part); present != slices.Contains(tt.has, part) {
				t.Errorf("network %d, %s: %q is present: %v", tt.network, tt.spec, part, present)
			}
		}
	}
}

func TestSnapshots(t *testing.T) {
	s := testSettings()
	s.HasSnapshotCRDs = true
	all, err := RenderCluster(s, parseSpec(t, `{}`))
	if got := toYAML(t, all, err); !strings.Contains(got, "name: csi-snapshotter") ||
		strings.Contains(got, "namespace: holdfast") {
		t.Errorf("unexpected objects:\n%s", got)
	}
}

// TestSnapshotSecrets checks that, outside its namespace, the CSI controller can read only the secrets of the
// snapshot classes.
func TestSnapshotSecrets(t *testing.T) {
	for want, names := range map[string][]string{"[]": nil, "[[s3]]": {"s3"}} {
		s := testSettings()
		s.HasSnapshotCRDs, s.SnapshotSecrets = true, names
		all, err := RenderCluster(s, parseSpec(t, `{}`))
		if err != nil {
			t.Fatal(err)
		}
		var granted []any
		for _, u := range all {
			rules, _ := u.Object["rules"].([]any)
			for _, r := range rules {
				if rule := r.(object); u.GetKind() == "ClusterRole" && strings.Contains(fmt.Sprint(rule["resources"]),
					"secrets") {
					granted = append(granted, rule["resourceNames"])
				}
			}
		}
		if got := fmt.Sprint(granted); got != want {
			t.Errorf("the rules for secrets name %s, want %s", got, want)
		}
	}
}

func TestBadPatch(t *testing.T) {
	_, err := RenderCluster(testSettings(),
		parseSpec(t, `{patches: [{patch: "{apiVersion: v1, kind: Pod, metadata: {name: none}}"}]}`))
	if err == nil || !strings.Contains(err.Error(), "none") {
		t.Errorf("patching a missing object returned %v", err)
	}
}

// TestSatellitePatches checks that existing patches, which target the pod that older operators created, are
// applied to the pod template.
func TestSatellitePatches(t *testing.T) {
	for name, tt := range map[string]struct {
		patch      string
		has, omits string
	}{
		"none": {``, "drbd-module-loader", "hostPID"},
		"module loader off": {`
target: {kind: Pod, name: satellite}
patch: |
  apiVersion: v1
  kind: Pod
  metadata:
    name: satellite
  spec:
    initContainers:
    - name: drbd-module-loader
      $patch: delete`, "name: linstor-satellite", "drbd-module-loader"},
		"environment": {`
target: {kind: Pod, name: satellite}
patch: |
  apiVersion: v1
  kind: Pod
  metadata:
    name: satellite
  spec:
    initContainers:
    - name: drbd-module-loader
      env:
      - name: LB_HOW
        value: compile`, "value: compile", "hostPID"},
		"steps": {`
target: {kind: Pod, name: satellite}
patch: |
  - op: add
    path: /spec/hostPID
    value: true`, "hostPID: true", "nothing"},
		"DaemonSet patch": {`
patch: |
  apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: linstor-satellite}
  spec: {template: {spec: {hostPID: true}}}`, "hostPID: true", "nothing"},
	} {
		s := &v1.LinstorSatelliteSpec{}
		if tt.patch != "" {
			s.Patches = make([]v1.Patch, 1)
			if err := yaml.UnmarshalStrict([]byte(tt.patch), &s.Patches[0]); err != nil {
				t.Fatal(err)
			}
		}
		all, err := RenderSatellite(testSettings(), "n1", s, []string{"/pools/a"})
		got := toYAML(t, all, err)
		for _, w := range []string{tt.has, "name: linstor-satellite.n1\n", "path: /pools/a", "mountPath: /pools/a",
			"hostNetwork: true"} {
			if !strings.Contains(got, w) {
				t.Errorf("%s: %q is missing from\n%s", name, w, got)
			}
		}
		if strings.Contains(got, tt.omits) {
			t.Errorf("%s: unexpected %q in\n%s", name, tt.omits, got)
		}
	}
}
