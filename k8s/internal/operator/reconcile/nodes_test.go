package reconcile

import (
	"crypto/tls"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
)

func TestNodeComponentsFollowTheSatellite(t *testing.T) {
	b := newFixture(t, "n1", "n2")
	taint := func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{{Key: "a", Effect: corev1.TaintEffectNoSchedule}} }
	b.changeNode("n2", taint)
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}}`))
	b.reconcileAll()
	b.changeNode("n1", taint)
	b.reconcileAll()
	for _, name := range []string{"linstor-csi-node", "ha-controller"} {
		d := &appsv1.DaemonSet{}
		if err := b.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: name}, d); err != nil {
			t.Fatal(err)
		}
		pod := d.Spec.Template.Spec
		for node, want := range map[string]bool{"n1": true, "n2": false} {
			n := &corev1.Node{}
			b.get(node, n)
			runs := labels.SelectorFromSet(pod.NodeSelector).Matches(labels.Set(n.Labels)) &&
				slices.Contains(pod.Tolerations, corev1.Toleration{Operator: corev1.TolerationOpExists})
			if runs != want {
				t.Errorf("%s runs on %s: %t", name, node, runs)
			}
		}
	}
}

// TestEvacuationKeepsSnapshots checks a snapshot that follows its replica, and one that the other nodes have already.
func TestEvacuationKeepsSnapshots(t *testing.T) {
	b := newFixture(t, "n1", "n2", "n3")
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}, spec: {nodeAffinity: `+
		`{nodeSelectorTerms: [{matchExpressions: [{key: leave, operator: DoesNotExist}]}]}}}`))
	b.create(parseYAML[v1.LinstorSatelliteConfiguration](t, `{metadata: {name: pools}, spec: {deletionPolicy: `+
		`Evacuate, storagePools: [{name: pool1, fileThinPool: {directory: /pool}}]}}`))
	b.reconcileAll()
	b.spawn("follows", "n1", "n2")
	b.spawn("spare", "n1", "n2", "n3")
	for _, name := range []string{"follows", "spare"} {
		b.sim.Must("POST", "/v1/resource-definitions/"+name+"/snapshots", api.Snapshot{Name: "monday"})
	}
	b.sim.Must("DELETE", "/v1/resource-definitions/spare/resources/n1", nil)
	b.changeNode("n1", func(n *corev1.Node) { n.Labels["leave"] = "" })
	kubetest.Eventually(t, "2 nodes: follows [n2 n3] spare [n2 n3]", func() string {
		b.reconcileAll()
		nodes, _ := b.storage.Nodes.List(t.Context())
		snapshots, _ := b.storage.Snapshots.View(t.Context())
		out := fmt.Sprint(len(nodes), " nodes:")
		for _, s := range snapshots {
			out += fmt.Sprint(" ", s.ResourceName, " ", slices.Sorted(slices.Values(s.Nodes)))
		}
		return out
	})
}

func (l liveFixture) testExtension() {
	l.sim.Node("n3").Machine.AddDisk("/dev/nvme2n1", "second", 10<<30)
	setDevices := func(devices string) {
		l.check(l.apply(`{kind: LinstorSatelliteConfiguration, metadata: {name: more}, spec: {nodeAffinity: ` +
			`{nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [n3]}]}]}, ` +
			`storagePools: [{name: lvm-thin, lvmThinPool: {volumeGroup: drbdpool, thinPool: thinpool}, ` +
			`source: {hostDevices: [` + devices + `]}}]}}`))
	}
	setDevices("/dev/nvme2n1")
	l.waitFor(piraeusAPI+"linstorsatellites/n3", "unlisted devices /dev/nvme1n1")
	setDevices("/dev/nvme1n1, /dev/nvme2n1")
	kubetest.Eventually(l.t, "/dev/nvme1n1 /dev/nvme2n1", func() string {
		p, err := l.storage.StoragePools.Get(l.t.Context(), "n3", "lvm-thin")
		l.check(err)
		return p.Props[propDevices]
	})
	l.waitFor(eventsByReason+"StoragePoolExtensionPlanned", "/dev/nvme2n1")
	if unused, err := l.storage.PhysicalStorage.ListNode(l.t.Context(), "n3"); err != nil || len(unused) > 0 {
		l.t.Errorf("the unused devices are %v, %v", unused, err)
	}
}

func (l liveFixture) testDrain() {
	const guard = "/api/v1/namespaces/" + ns + "/pods/linstor-drain-guard.n2"
	l.waitFor(guard, `"controller":true`)
	l.waitFor("/apis/policy/v1/namespaces/"+ns+"/poddisruptionbudgets/linstor-drain-guard.n2", `"minAvailable":1`)
	l.check(l.apply(`{apiVersion: v1, kind: Node, metadata: {name: n2}, spec: {unschedulable: true}}`))
	l.waitFor(guard, "NotFound")
	l.waitFor(eventsByReason+"DrainAllowed", "maintenance mode")
	l.check(l.apply(`{apiVersion: v1, kind: Node, metadata: {name: n2}, spec: {unschedulable: false}}`))
	l.waitFor(guard, `"controller":true`)
	pod := &corev1.Pod{}
	l.check(l.Get(l.t.Context(), client.ObjectKey{Namespace: ns, Name: "linstor-drain-guard.n2"}, pod))
	pod.Status.Phase = corev1.PodRunning
	l.check(l.Status().Update(l.t.Context(), pod))
	l.waitFor(piraeusAPI+"linstorsatellites/n2", "the node has a drain guard")
}

func (l liveFixture) testControllerReplicas() {
	for _, step := range [][2]string{{"2", `"maxUnavailable":0`}, {"1", `"strategy":{"type":"Recreate"}`}} {
		l.check(l.apply(`{kind: LinstorCluster, metadata: {name: linstor-op}, spec: {controller: {replicas: ` +
			step[0] + `}}}`))
		l.waitFor(appsAPI+"deployments/linstor-controller", step[1])
	}
}

func (l liveFixture) testLongNodeName() {
	name := strings.Repeat(strings.Repeat("a", 45)+".", 5) + strings.Repeat("z", 23)
	l.addNode(name)
	l.waitFor(piraeusAPI+"linstorsatellites/"+name, `"status":"True","type":"Configured"`)
	l.waitFor("/api/v1/namespaces/"+ns+"/pods/linstor-drain-guard."+nodename.Short(name), `"nodeName":"`+name)
}

// newStuckEvacuation returns a cluster whose only node is being removed, and has a volume that cannot move.
func newStuckEvacuation(t *testing.T) *fixture {
	b := newFixture(t, "n1")
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}, spec: {nodeAffinity: `+
		`{nodeSelectorTerms: [{matchExpressions: [{key: leave, operator: DoesNotExist}]}]}}}`))
	b.create(parseYAML[v1.LinstorSatelliteConfiguration](t, `{metadata: {name: pools}, spec: {deletionPolicy: `+
		`Evacuate, storagePools: [{name: pool1, fileThinPool: {directory: /pool}}]}}`))
	b.reconcileAll()
	b.spawn("only", "n1")
	b.reconcileAll()
	b.changeNode("n1", func(n *corev1.Node) { n.Labels["leave"] = "" })
	b.reconcileAll()
	return b
}

func TestConditionsFollowDepartingNode(t *testing.T) {
	b, s := newStuckEvacuation(t), &v1.LinstorSatellite{}
	b.get("n1", s)
	for _, condition := range []string{v1.Available, v1.Configured} {
		setCondition(&s.Status.Conditions, s.Generation, condition, waitingError{"outdated"}, "")
	}
	if err := b.Status().Update(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	b.reconcileAll()
	b.get("n1", s)
	if got := fmt.Sprint(s.Status.Conditions); strings.Contains(got, "outdated") || !strings.Contains(got, "ONLINE") {
		t.Errorf("the conditions are %s", got)
	}
}

func TestEvacuationWaitsForRecovery(t *testing.T) {
	b := newStuckEvacuation(t)
	b.sim.LoseDatabase()
	server := httptest.NewServer(b.sim.Controller().API())
	defer server.Close()
	b.NewStorageClient = func(string, string, *tls.Config) (*storage.Client, error) {
		return storage.New(storage.Config{Controllers: []string{server.URL}})
	}
	for range 3 {
		b.reconcileAll()
		b.get("n1", &v1.LinstorSatellite{})
	}
	if _, isRegistered := b.sim.World().Nodes.Get("n1"); !isRegistered {
		t.Error("the recovery cannot reach the node")
	}
}
