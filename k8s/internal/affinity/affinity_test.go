package affinity

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
)

func parseYAML[T any](t *testing.T, text string) *T {
	t.Helper()
	out := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), out); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return out
}

// TestDesired checks that the affinity matches what the CSI provisioner writes for a new volume.
func TestDesired(t *testing.T) {
	a := access.Segments{access.HostnameKey: "a", "zone": "1"}
	b := access.Segments{access.HostnameKey: "b", "zone": "1"}
	for policy, want := range map[string]string{
		"true": `null`,
		"false": `{required: {nodeSelectorTerms: [{matchExpressions: [{key: linbit.com/hostname, ` +
			`operator: In, values: [b]}]}, {matchExpressions: [{key: linbit.com/hostname, operator: In, ` +
			`values: [a]}]}]}}`,
		"- fromSame: [zone]": `{required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, ` +
			`values: ["1"]}]}]}}`,
	} {
		p, err := access.Parse(policy)
		if err != nil {
			t.Fatal(err)
		}
		got := Desired(p, []access.Segments{a, b})
		if w := parseYAML[corev1.VolumeNodeAffinity](t, want); !Equal(got, w) {
			t.Errorf("%s: got %+v, want %+v", policy, got, w)
		}
	}
	if Equal(Desired(access.Local(), []access.Segments{a}), Desired(access.Local(), []access.Segments{b})) {
		t.Error("the affinities for two different nodes are equal")
	}
}

func TestPolicy(t *testing.T) {
	fromClass := func() (access.Policy, error) { return access.Local(), nil }
	for text, want := range map[string]string{
		`{spec: {csi: {volumeAttributes: {linstor.csi.linbit.com/remote-access-policy: ` +
			`"true"}}}}`: "true",
		`{spec: {csi: {volumeAttributes: {linstor.csi.linbit.com/remote-access-policy: "- fromSame: ` +
			`[zone]"}}}}`: "- fromSame:\n    - zone\n",
		`{spec: {csi: {}}}`: "false",
		`{metadata: {annotations: {override.piraeus.io/n1: "true"}}, spec: {csi: {volumeAttributes: ` +
			`{linstor.csi.linbit.com/remote-access-policy: "false"}}}}`: "true",
	} {
		p, err := Policy(parseYAML[corev1.PersistentVolume](t, text), fromClass)
		if err != nil || p.String() != want {
			t.Errorf("%s: got %s, %v; want %s", text, p, err, want)
		}
	}
	if _, err := Policy(parseYAML[corev1.PersistentVolume](t, `{spec: {csi: {}}}`), func() (access.Policy, error) {
		return nil, errors.New("no class")
	}); err == nil {
		t.Error("Policy succeeded for a volume with an unknown policy")
	}
}
