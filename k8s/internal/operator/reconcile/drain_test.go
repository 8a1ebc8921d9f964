package reconcile

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
)

// drainFixture has three nodes with guards, and the volume "web" on all of them.
type drainFixture struct {
	*fixture
	drains *Drains
}

func newDrainFixture(t *testing.T) drainFixture {
	b := newFixture(t, "n1", "n2", "n3")
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}}`))
	b.create(parseYAML[v1.LinstorSatelliteConfiguration](t,
		`{metadata: {name: pools}, spec: {storagePools: [{name: pool1, fileThinPool: {directory: /pool}}]}}`))
	b.reconcileAll()
	b.spawn("web", "n1", "n2", "n3")
	d := drainFixture{b, newDrains(b.Common)}
	for _, n := range []string{"n1", "n2", "n3"} {
		d.await(n, "guard=true maintenance=false: the node has a drain guard")
	}
	return d
}

func (b *fixture) spawn(name string, nodes ...string) {
	b.sim.Must("POST", "/v1/resource-groups/DfltRscGrp/spawn", api.ResourceGroupSpawn{
		ResourceDefinitionName: name, VolumeSizes: []int64{4096},
		SelectFilter: &api.AutoSelectFilter{PlaceCount: new(api.FlexInt(len(nodes))), NodeNameList: nodes}})
}

func (b *fixture) changeNode(name string, change func(*corev1.Node)) {
	b.t.Helper()
	n := &corev1.Node{}
	b.get(name, n)
	change(n)
	if err := b.Update(b.t.Context(), n); err != nil {
		b.t.Fatal(err)
	}
}

func (b *fixture) condition(node, kind string) string {
	s := &v1.LinstorSatellite{}
	b.get(node, s)
	if c := meta.FindStatusCondition(s.Status.Conditions.Conditions, kind); c != nil {
		return c.Message
	}
	return ""
}

func (d drainFixture) cordon(node string, on bool) {
	d.changeNode(node, func(n *corev1.Node) { n.Spec.Unschedulable = on })
}

func (d drainFixture) powerOff(node string) {
	d.sim.Node(node).Stop()
	d.sim.Node(node).Machine.PowerLoss(0)
	d.changeNode(node, func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnreachable}} })
	kubetest.Eventually(d.t, "OFFLINE", func() string {
		n, _ := d.storage.Nodes.Get(d.t.Context(), node)
		return n.ConnectionStatus
	})
}

// pass reconciles a node once, starts its guard as a kubelet would, and describes the result.
func (d drainFixture) pass(node string) string {
	ctx := d.t.Context()
	_, _ = d.drains.Reconcile(ctx, request(node)) // the condition has the error
	pod, key := &corev1.Pod{}, client.ObjectKey{Namespace: ns, Name: manifest.DrainGuardMeta(ns, node).Name}
	hasGuard := d.Get(ctx, key, pod) == nil && d.Get(ctx, key, &policyv1.PodDisruptionBudget{}) == nil
	if hasGuard {
		pod.Status.Phase = corev1.PodRunning
		_ = d.Status().Update(ctx, pod)
	}
	n, _ := d.storage.Nodes.Get(ctx, node)
	return fmt.Sprintf("guard=%t maintenance=%t: %s", hasGuard, n.Maintenance, d.condition(node, drainCondition))
}

func (d drainFixture) await(node, want string) {
	d.t.Helper()
	kubetest.Eventually(d.t, want, func() string { return d.pass(node) })
}

const (
	released = "guard=false maintenance=true"
	blocked  = "guard=true maintenance=false: a drain waits"
)

func TestDrainsTakeTurns(t *testing.T) {
	d := newDrainFixture(t)
	d.spawn("single", "n1")
	d.cordon("n1", true)
	d.cordon("n2", true)
	d.await("n1", released)
	d.await("n2", blocked)
	events := &corev1.EventList{}
	_ = d.List(t.Context(), events)
	for _, want := range []string{"resource 'web' would", "n1 is cordoned", ignoreDrainAnnotation} {
		if !strings.Contains(fmt.Sprint(events.Items), want) {
			t.Errorf("no event says %q", want)
		}
	}
	d.powerOff("n1")
	d.cordon("n1", false)
	d.await("n1", "guard=true maintenance=false")
	if got := d.pass("n2"); !strings.Contains(got, blocked) {
		t.Fatalf("while n1 is down: %s", got)
	}
	d.sim.Node("n1").Start(slog.New(slog.DiscardHandler))
	d.await("n2", released)
	d.powerOff("n3")
	d.await("n2", "guard=true maintenance=true: a drain waits")
	d.changeNode("n2", func(n *corev1.Node) { n.Annotations = map[string]string{ignoreDrainAnnotation: "true"} })
	d.await("n2", "guard=false maintenance=false")
}

func TestDrainKeepsManualMaintenance(t *testing.T) {
	d := newDrainFixture(t)
	d.cordon("n1", true)
	d.await("n1", released)
	d.sim.Must("POST", "/v1/nodes/n1/maintenance/enter", nil)
	d.await("n1", released)
	d.cordon("n1", false)
	d.await("n1", "guard=true maintenance=true: the node has a drain guard")
}

func TestDrainOfDeadNodes(t *testing.T) {
	d := newDrainFixture(t)
	d.cordon("n1", true)
	d.await("n1", released)
	for _, n := range []string{"n1", "n2", "n3"} {
		d.powerOff(n)
	}
	d.cordon("n2", true)
	d.drains.now = func() time.Time { return time.Now().Add(time.Minute) }
	d.await("n2", "guard=false maintenance=false: the node is down")
	d.await("n1", released)
	d.drains.now = func() time.Time { return time.Now().Add(2 * time.Hour) }
	d.await("n1", "guard=false maintenance=false")
}

func TestDrainedNodeIsDeleted(t *testing.T) {
	d := newDrainFixture(t)
	d.cordon("n1", true)
	d.await("n1", released)
	d.powerOff("n1")
	if err := d.Delete(t.Context(), parseYAML[corev1.Node](t, `{metadata: {name: n1}}`)); err != nil {
		t.Fatal(err)
	}
	kubetest.Eventually(t, "maintenance=false evicted=true", func() string {
		d.reconcileAll()
		n, _ := d.storage.Nodes.Get(t.Context(), "n1")
		return fmt.Sprintf("maintenance=%t evicted=%t", n.Maintenance, slices.Contains(n.Flags, "EVICTED"))
	})
}

func TestDrainWithOtherController(t *testing.T) {
	d := newDrainFixture(t)
	d.cordon("n1", true)
	for _, c := range []struct {
		status int
		want   string
	}{{http.StatusInternalServerError, blocked}, {http.StatusOK, "guard=false maintenance=false: drains are not"}} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			fmt.Fprint(w, `{"version": "1.33.3"}`)
		}))
		defer server.Close()
		d.drains.NewStorageClient = func(string, string, *tls.Config) (*storage.Client, error) {
			return storage.New(storage.Config{Controllers: []string{server.URL}})
		}
		d.await("n1", c.want)
	}
}
