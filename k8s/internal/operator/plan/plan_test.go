package plan

import (
	"reflect"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	api "github.com/holdfast-storage/holdfast/api/v1"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

func node(labels map[string]string, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "n1", Labels: labels},
		Spec:       corev1.NodeSpec{Taints: taints},
	}
}

func parseYAML[T any](t *testing.T, text string) T {
	t.Helper()
	var out T
	if err := yaml.UnmarshalStrict([]byte(text), &out); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return out
}

func TestIsEligible(t *testing.T) {
	for name, tt := range map[string]struct {
		spec string
		node *corev1.Node
		want bool
	}{
		"no restrictions": {`{}`, node(nil), true},
		"selector":        {`{nodeSelector: {disk: fast}}`, node(map[string]string{"disk": "slow"}), false},
		"affinity": {`{nodeAffinity: {nodeSelectorTerms: [{matchExpressions: [{key: control, operator: ` +
			`DoesNotExist}]}]}}`,
			node(map[string]string{"control": ""}), false},
		"control plane": {`{}`, node(nil, corev1.Taint{
			Key:    "node-role.kubernetes.io/control-plane",
			Effect: "NoSchedule",
		}), false},
		"tolerated control plane": {`{tolerations: [{operator: Exists}]}`, node(nil, corev1.Taint{
			Key:    "node-role.kubernetes.io/control-plane",
			Effect: "NoSchedule",
		}), true},
		"unreachable node": {`{}`, node(nil, corev1.Taint{
			Key:    "node.kubernetes.io/unreachable",
			Effect: "NoExecute",
		}), true},
		"existing satellite, NoSchedule": {`{}`, node(nil, corev1.Taint{Key: "team", Effect: "NoSchedule"}), true},
		"existing satellite, NoExecute":  {`{}`, node(nil, corev1.Taint{Key: "team", Effect: "NoExecute"}), false},
		"cordoned": {`{}`, node(nil, corev1.Taint{
			Key:    "node.kubernetes.io/unschedulable",
			Effect: "NoSchedule",
		}), true},
	} {
		spec := parseYAML[v1.LinstorClusterSpec](t, tt.spec)
		if got, err := IsEligible(&spec, tt.node, strings.HasPrefix(name, "existing")); err != nil || got != tt.want {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, tt.want)
		}
	}
}

// TestSatelliteFor checks that later configurations win for equal names, and that patches keep their order.
func TestSatelliteFor(t *testing.T) {
	configs := []v1.LinstorSatelliteConfiguration{
		parseYAML[v1.LinstorSatelliteConfiguration](t,
			`{metadata: {name: b}, spec: {deletionPolicy: Evacuate, properties: [{name: x, value: "2"}, {name: z, `+
				`value: "2"}], podTemplate: {spec: {hostPID: true}}, patches: [{patch: second}]}}`),
		parseYAML[v1.LinstorSatelliteConfiguration](t,
			`{metadata: {name: a}, spec: {properties: [{name: x, value: "1"}], storagePools: [{name: pool1, `+
				`fileThinPool: {}}], patches: [{patch: first}]}}`),
		parseYAML[v1.LinstorSatelliteConfiguration](t,
			`{metadata: {name: c}, spec: {nodeSelector: {other: node}, deletionPolicy: Delete}}`),
	}
	got, err := SatelliteFor(&v1.LinstorCluster{ObjectMeta: metav1.ObjectMeta{Name: "c"}}, configs, node(nil))
	if err != nil {
		t.Fatal(err)
	}
	s := got.Spec
	if !reflect.DeepEqual(got.AppliedConfigs, []string{"a", "b"}) || s.DeletionPolicy != "Evacuate" ||
		len(s.StoragePools) != 1 {
		t.Errorf("got merged satellite %+v", got)
	}
	if want := []v1.NodeProperty{{
		Name:  "x",
		Value: "2",
	}, {Name: "z", Value: "2"}}; !reflect.DeepEqual(s.Properties, want) {
		t.Errorf("got properties %+v, want %+v", s.Properties, want)
	}
	if len(s.Patches) != 3 {
		t.Fatalf("got patches %v, want three", s.Patches)
	}
	if s.Patches[0].Patch != "first" || !strings.Contains(s.Patches[1].Patch, `"hostPID":true`) ||
		s.Patches[2].Patch != "second" {
		t.Errorf("patches are in the wrong order: %v", s.Patches)
	}
}

func TestResolveProps(t *testing.T) {
	n := node(map[string]string{"topology/rack": "r1", "topology/row": "5", "zone": "z"})
	for text, want := range map[string]map[string]string{
		`[{name: a, value: b}]`: {"a": "b"},
		`[{name: a, valueFrom: {nodeFieldRef: ` +
			`"metadata.labels['zone']"}}]`: {"a": "z"},
		`[{name: a, valueFrom: {nodeFieldRef: ` +
			`metadata.name}}]`: {"a": "n1"},
		`[{name: a, valueFrom: {nodeFieldRef: "metadata.annotations['none']"}, ` +
			`optional: true}]`: {},
		`[{name: Aux/, expandFrom: {nodeFieldRef: "metadata.labels['topology/*']", ` +
			`nameTemplate: "$1"}}]`: {"Aux/rack": "r1", "Aux/row": "5"},
		`[{name: a, expandFrom: {nodeFieldRef: "metadata.labels['topology/*']", valueTemplate: "$1=$2", ` +
			`delimiter: ","}}]`: {"a": "rack=r1,row=5"},
	} {
		got, err := ResolveProps(parseYAML[[]v1.NodeProperty](t, text), n)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, bad := range []string{
		`[{name: a, valueFrom: {nodeFieldRef: status.phase}}]`,
		`[{name: a, expandFrom: {nodeFieldRef: "metadata.labels['zone']"}}]`,
		`[{name: a, expandFrom: {nodeFieldRef: "metadata.labels['*']", nameTemplate: x, delimiter: y}}]`,
	} {
		if got, err := ResolveProps(parseYAML[[]v1.NodeProperty](t, bad), n); err == nil ||
			!strings.Contains(err.Error(), "property a") {
			t.Errorf("%s: got %v, %v; want an error that names the property", bad, got, err)
		}
	}
}

func TestPools(t *testing.T) {
	for text, want := range map[string]Pool{
		`{name: pool1, fileThinPool: {}}`: {
			Provider: "FILE_THIN",
			Backing:  "/var/lib/linstor-pools/pool1",
		},
		`{name: pool1, filePool: {directory: /data/x}}`: {
			Provider: "FILE",
			Backing:  "/data/x",
		},
		`{name: pool1, lvmPool: {}}`: {
			Provider: "LVM",
			Backing:  "pool1",
		},
		`{name: pool1, lvmThinPool: {}}`: {
			Provider: "LVM_THIN",
			Backing:  "linstor_pool1/pool1",
		},
		`{name: pool1, lvmThinPool: {volumeGroup: vg, thinPool: thin}}`: {
			Provider: "LVM_THIN",
			Backing:  "vg/thin",
		},
		`{name: pool1, zfsThinPool: {zPool: tank}, source: {hostDevices: [/dev/vdb]}}`: {
			Provider: "ZFS_THIN",
			Backing:  "tank",
			Devices:  []string{"/dev/vdb"},
		},
	} {
		want.Name, want.Props = "pool1", map[string]string{}
		got, err := Pools([]v1.StoragePool{parseYAML[v1.StoragePool](t, text)}, node(nil))
		if err != nil || !reflect.DeepEqual(got, []Pool{want}) {
			t.Errorf("%s: got %+v, %v; want %+v", text, got, err, want)
		}
	}
	for _, bad := range []string{`{name: pool1}`, `{name: pool1, lvmPool: {}, zfsPool: {}}`,
		`{name: pool1, filePool: {directory: ../x}}`, `{name: pool1, filePool: {directory: /}}`} {
		if got, err := Pools([]v1.StoragePool{parseYAML[v1.StoragePool](t, bad)}, node(nil)); err == nil {
			t.Errorf("%s: got %+v, want an error", bad, got)
		}
	}
}

// TestConnectionProps uses asynchronous replication between zones, and a dedicated path for all pairs.
func TestConnectionProps(t *testing.T) {
	all := []v1.LinstorNodeConnection{
		parseYAML[v1.LinstorNodeConnection](t, `{spec: {selector: [{matchLabels: [{key: zone, op: NotSame}]}], `+
			`properties: [{name: DrbdOptions/Net/protocol, value: A}]}}`),
		parseYAML[v1.LinstorNodeConnection](t, `{spec: {paths: [{name: fast, interface: data}]}}`),
	}
	zone1, zone2 := map[string]string{"zone": "1"}, map[string]string{"zone": "2"}
	paths := map[string]string{"Paths/fast/a": "data", "Paths/fast/b": "data"}
	if got := ConnectionProps(all, "a", "b", zone1, zone1); !reflect.DeepEqual(got, paths) {
		t.Errorf("in a zone: %v", got)
	}
	if got := ConnectionProps(all, "a", "b", zone1, zone2); got["DrbdOptions/Net/protocol"] != "A" || len(got) != 3 {
		t.Errorf("between zones: %v", got)
	}
	for text, want := range map[string][2]bool{ // results for two nodes in zone 1, and for nodes in zones 1 and 2
		`{key: zone}`:                           {true, true},
		`{key: none, op: Exists}`:               {false, false},
		`{key: none, op: DoesNotExist}`:         {true, true},
		`{key: zone, op: In, values: ["1"]}`:    {true, false},
		`{key: zone, op: NotIn, values: ["2"]}`: {true, false},
		`{key: zone, op: Same}`:                 {true, false},
		`{key: none, op: Same}`:                 {true, true},
		`{key: zone, op: NotSame}`:              {false, true},
	} {
		r := parseYAML[v1.PairRequirement](t, text)
		if got := [2]bool{matchesRequirement(r, zone1, zone1), matchesRequirement(r, zone1, zone2)}; got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

// TestNodesQueuedAhead checks that nodes are evacuated in the order of their deletion, and no more at a time than
// allowed.
func TestNodesQueuedAhead(t *testing.T) {
	all := []v1.LinstorSatellite{
		parseYAML[v1.LinstorSatellite](t, `{metadata: {name: c, deletionTimestamp: "2030-01-01T00:00:02Z"}, spec: `+
			`{clusterRef: {name: x}, deletionPolicy: Evacuate}}`),
		parseYAML[v1.LinstorSatellite](t, `{metadata: {name: a, deletionTimestamp: "2030-01-01T00:00:03Z"}, spec: `+
			`{clusterRef: {name: x}, deletionPolicy: Evacuate}}`),
		parseYAML[v1.LinstorSatellite](t, `{metadata: {name: b, deletionTimestamp: "2030-01-01T00:00:01Z"}, spec: `+
			`{clusterRef: {name: x}, deletionPolicy: Evacuate}}`),
		parseYAML[v1.LinstorSatellite](t, `{metadata: {name: kept, deletionTimestamp: "2030-01-01T00:00:00Z"}, spec: `+
			`{clusterRef: {name: x}, deletionPolicy: Retain}}`),
		parseYAML[v1.LinstorSatellite](t,
			`{metadata: {name: stays}, spec: {clusterRef: {name: x}, deletionPolicy: Evacuate}}`),
	}
	for _, tt := range []struct {
		node  string
		limit int32
		want  []string
	}{{"a", 0, nil}, {"b", 1, nil}, {"c", 1, []string{"b"}}, {"a", 1, []string{"b", "c"}}, {"a", 2, []string{"b"}},
		{"c", 2, nil}} {
		if got := NodesQueuedAhead(all, tt.node, tt.limit); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s with limit %d waits for %v, want %v", tt.node, tt.limit, got, tt.want)
		}
	}
}

// TestEvacuationBlocker checks that an evacuation waits for the pods on the node, and for unused volumes only
// if the strategy says so.
func TestEvacuationBlocker(t *testing.T) {
	replica := func(name, node string, used bool) api.ResourceWithVolumes {
		return api.ResourceWithVolumes{Resource: api.Resource{
			Name:     name,
			NodeName: node,
			State:    &api.ResourceState{InUse: &used},
		}}
	}
	for name, tt := range map[string]struct {
		replicas []api.ResourceWithVolumes
		strategy string
		elapsed  time.Duration
		want     string
	}{
		"in use on the node": {[]api.ResourceWithVolumes{replica("web", "n2", false), replica("web", "n1", true)},
			``, time.Minute, "such as web; its replicas are moved once the pods have left, or in 4m0s"},
		"timeout expired": {[]api.ResourceWithVolumes{replica("web", "n1", true)}, ``, 5 * time.Minute, ""},
		"zero timeout": {[]api.ResourceWithVolumes{replica("web", "n1", true)},
			`{attachedVolumeReattachTimeout: 0s}`, 0, ""},
		"in use elsewhere": {[]api.ResourceWithVolumes{replica("web", "n2", true), replica("web", "n1", false)},
			`{unattachedVolumeAttachTimeout: 1m}`, 0, ""},
		"unused": {[]api.ResourceWithVolumes{replica("web", "n1", false), replica("web", "n2", false)},
			``, 0, ""},
		"unused, with a timeout": {[]api.ResourceWithVolumes{replica("web", "n1", false)},
			`{unattachedVolumeAttachTimeout: 1m}`, 0, "not in use yet, such as web"},
	} {
		var s *v1.EvacuationStrategy
		if tt.strategy != "" {
			strategy := parseYAML[v1.EvacuationStrategy](t, tt.strategy)
			s = &strategy
		}
		if got := EvacuationBlocker(tt.replicas, "n1", s, tt.elapsed); (got == "") != (tt.want == "") ||
			!strings.Contains(got, tt.want) {
			t.Errorf("%s: waits for %q, want %q", name, got, tt.want)
		}
	}
}
