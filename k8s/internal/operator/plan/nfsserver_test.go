package plan

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestNFSServerNode(t *testing.T) {
	for pods, want := range map[string]string{
		`[]`: "not been started",
		`[{spec: {nodeName: n1}, status: {conditions: [{type: Ready, status: ` +
			`"True"}]}}]`: "n1",
		`[{metadata: {deletionTimestamp: "2026-01-01T00:00:00Z"}, status: {conditions: [{type: Ready, status: ` +
			`"True"}]}}]`: "not been started",
		`[{status: {conditions: [{type: PodScheduled, status: "False", message: ` +
			`no room}]}}]`: "no node can run its server: no room",
		`[{metadata: {name: p, namespace: s}, spec: {nodeName: n2}, status: {containerStatuses: [{state: {waiting: ` +
			`{reason: Pulling}}}]}}]`: "on node n2 (Pulling); run 'kubectl -n s describe pod p'",
		`[{spec: {nodeName: n2}, status: {containerStatuses: [{lastState: {terminated: {exitCode: ` +
			`1}}}]}}]`: "exited with code 1",
	} {
		var list []corev1.Pod
		if err := yaml.UnmarshalStrict([]byte(pods), &list); err != nil {
			t.Fatal(err)
		}
		node, reason := NFSServerNode(list)
		if got := node + reason; !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", pods, got, want)
		}
	}
}
