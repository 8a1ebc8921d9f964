package scheduler

import (
	"testing"

	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func parseYAML[T any](t *testing.T, text string) T {
	t.Helper()
	var out T
	if err := yaml.UnmarshalStrict([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

// TestFilterAndScore uses a replicated volume that is UpToDate on n1 and Inconsistent on n2.
func TestFilterAndScore(t *testing.T) {
	c := Cluster{TopologyPrefix: "Aux/topology", DistanceKeys: []string{"zone"}, Nodes: parseYAML[[]v1.Node](t, `
- {name: n1, connection_status: ONLINE, props: {Aux/topology/zone: a}}
- {name: n2, connection_status: ONLINE, props: {Aux/topology/zone: b}}
- {name: n3, connection_status: ONLINE, props: {Aux/topology/zone: a}}
- {name: n4, connection_status: OFFLINE, connection_reason: no answer, props: {Aux/topology/zone: a}}`)}
	replicated := parseYAML[[]v1.ResourceWithVolumes](t, `
- {name: web, node_name: n1, layer_object: {drbd: {}}, volumes: [{state: {disk_state: UpToDate}}]}
- {name: web, node_name: n2, layer_object: {drbd: {}}, volumes: [{state: {disk_state: Inconsistent}}]}
- {name: web, node_name: n3, flags: [DISKLESS, TIE_BREAKER], layer_object: {drbd: {}}, volumes: [{state: {disk_state: Diskless}}]}`)
	local := parseYAML[[]v1.ResourceWithVolumes](t,
		`[{name: log, node_name: n2, layer_object: {storage: {}}, volumes: [{state: {disk_state: Created}}]}]`)
	for _, tt := range []struct {
		node    string
		volumes [][]v1.ResourceWithVolumes
		score   int64
		reason  string
	}{
		{"n1", [][]v1.ResourceWithVolumes{replicated}, 10, ""},
		{"n2", [][]v1.ResourceWithVolumes{replicated}, 0, ""},
		{"n3", [][]v1.ResourceWithVolumes{replicated}, 5, ""},
		{"n4", [][]v1.ResourceWithVolumes{replicated}, 5, "the node's satellite is OFFLINE: no answer"},
		{"n5", [][]v1.ResourceWithVolumes{replicated}, 0, "the node is not in the storage cluster"},
		{"n1", [][]v1.ResourceWithVolumes{replicated, local}, 5,
			"volume log is not replicated and its data is on node n2"},
		{"n2", [][]v1.ResourceWithVolumes{replicated, local}, 5, ""},
	} {
		c.Volumes = tt.volumes
		if got := c.Score(tt.node); got != tt.score {
			t.Errorf("%s scores %d, want %d", tt.node, got, tt.score)
		}
		if got := c.UnfitReason(tt.node); got != tt.reason {
			t.Errorf("%s: got %q, want %q", tt.node, got, tt.reason)
		}
	}
}
