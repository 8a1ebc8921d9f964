package scheduler

import (
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/api/v1"
)

func read[T any](t *testing.T, text string) T {
	t.Helper()
	var out T
	if err := yaml.UnmarshalStrict([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

// TestNodes: a replicated volume is on n1, and on n2 where it is not up to date yet.
func TestNodes(t *testing.T) {
	c := Cluster{Namespace: "Aux/topology", Keys: []string{"zone"}, Nodes: read[[]v1.Node](t, `
- {name: n1, connection_status: ONLINE, props: {Aux/topology/zone: a}}
- {name: n2, connection_status: ONLINE, props: {Aux/topology/zone: b}}
- {name: n3, connection_status: ONLINE, props: {Aux/topology/zone: a}}
- {name: n4, connection_status: OFFLINE, connection_reason: no answer, props: {Aux/topology/zone: a}}`)}
	replicated := read[[]v1.ResourceWithVolumes](t, `
- {name: web, node_name: n1, layer_object: {drbd: {}}, volumes: [{state: {disk_state: UpToDate}}]}
- {name: web, node_name: n2, layer_object: {drbd: {}}, volumes: [{state: {disk_state: Inconsistent}}]}
- {name: web, node_name: n3, flags: [DISKLESS, TIE_BREAKER], layer_object: {drbd: {}}, volumes: [{state: {disk_state: Diskless}}]}`)
	local := read[[]v1.ResourceWithVolumes](t, `[{name: log, node_name: n2, layer_object: {storage: {}}, volumes: [{state: {disk_state: Created}}]}]`)
	for _, tt := range []struct {
		node    string
		volumes [][]v1.ResourceWithVolumes
		score   int64
		why     string
	}{
		{"n1", [][]v1.ResourceWithVolumes{replicated}, 10, ""},
		{"n2", [][]v1.ResourceWithVolumes{replicated}, 0, ""},
		{"n3", [][]v1.ResourceWithVolumes{replicated}, 5, ""},
		{"n4", [][]v1.ResourceWithVolumes{replicated}, 5, "the node's satellite is OFFLINE: no answer"},
		{"n5", [][]v1.ResourceWithVolumes{replicated}, 0, "the node is not in the storage cluster"},
		{"n1", [][]v1.ResourceWithVolumes{replicated, local}, 5, "volume log is not replicated and its data is on node n2"},
		{"n2", [][]v1.ResourceWithVolumes{replicated, local}, 5, ""},
	} {
		c.Volumes = tt.volumes
		if got := c.Score(tt.node); got != tt.score {
			t.Errorf("%s scores %d, want %d", tt.node, got, tt.score)
		}
		if got := c.Why(tt.node); got != tt.why {
			t.Errorf("%s: %q, want %q", tt.node, got, tt.why)
		}
	}
}
