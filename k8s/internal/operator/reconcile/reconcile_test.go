package reconcile

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/managedfields"
	clientgo "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/yaml"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const ns = "piraeus-datastore"

// fixture is a fake Kubernetes API without controllers, and a simulated storage cluster.
type fixture struct {
	t *testing.T
	Common
	storage *storage.Client
	sim     *cluster.Cluster
}

func newFixture(t *testing.T, nodes ...string) *fixture {
	t.Helper()
	s := runtime.NewScheme()
	if err := clientgo.AddToScheme(s); err != nil {
		t.Fatal(err)
	}
	if err := v1.AddToScheme(s); err != nil {
		t.Fatal(err)
	}
	c := cluster.New(t, nil)
	c.Network = simhost.NewNetwork()
	c.StartController()
	t.Cleanup(c.Close)
	server := httptest.NewServer(c.Controller().API())
	t.Cleanup(server.Close)
	storageClient, err := storage.New(storage.Config{Controllers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	// The fake client's typed converter fails on NetworkPolicies.
	kube := fake.NewClientBuilder().WithScheme(s).WithTypeConverters(managedfields.NewDeducedTypeConverter())
	// Without UIDs, every owner would prune the objects of the others.
	kube = kube.WithInterceptorFuncs(interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if o.GetUID() == "" {
				o.SetUID(types.UID(rand.Text()))
			}
			return c.Create(ctx, o, opts...)
		}})
	b := &fixture{t: t, storage: storageClient, sim: c, Common: Common{
		Namespace:   ns,
		RenderCache: &manifest.Cache{},
		Client: kube.WithStatusSubresource(&v1.LinstorCluster{}, &v1.LinstorSatellite{},
			&v1.LinstorSatelliteConfiguration{}, &v1.LinstorNodeConnection{}).Build(),
		NewStorageClient: func(string, string, *tls.Config) (*storage.Client, error) {
			return storage.New(storage.Config{Controllers: []string{server.URL}})
		},
	}}
	for _, n := range nodes {
		c.AddNode(n, 100<<20)
		b.create(&corev1.Node{ObjectMeta: metav1.ObjectMeta{
			Name:   n,
			Labels: map[string]string{"topology.kubernetes.io/zone": "zone-" + n},
		}})
		b.create(&corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Name:      "satellite-" + n,
				Namespace: ns,
				Labels:    map[string]string{manifest.NodeLabel: n},
			},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: c.Node(n).Address}}},
		})
	}
	return b
}

func (b *fixture) create(o client.Object) {
	b.t.Helper()
	if err := b.Create(b.t.Context(), o); err != nil {
		b.t.Fatal(err)
	}
}

func parseYAML[T any](t *testing.T, text string) *T {
	t.Helper()
	out := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), out); err != nil {
		t.Fatal(err)
	}
	return out
}

// reconcileAll runs every reconciler for every object, often enough for the state to converge.
func (b *fixture) reconcileAll() {
	b.t.Helper()
	run := func(r reconcile.Reconciler, name string) {
		if _, err := r.Reconcile(b.t.Context(), request(name)); err != nil {
			b.t.Fatalf("%T of %s: %v", r, name, err)
		}
	}
	for range 3 {
		run(&Cluster{Common: b.Common}, "linstorcluster")
		all := &v1.LinstorSatelliteList{}
		if err := b.List(b.t.Context(), all); err != nil {
			b.t.Fatal(err)
		}
		for _, s := range all.Items {
			run(&Satellite{b.Common}, s.Name)
		}
		run(&Connections{b.Common}, "any")
		b.startPods()
	}
}

// startPods reports every Deployment as ready, unless it uses missingImage.
func (b *fixture) startPods() {
	b.t.Helper()
	all := &appsv1.DeploymentList{}
	if err := b.List(b.t.Context(), all); err != nil {
		b.t.Fatal(err)
	}
	for _, d := range all.Items {
		d.Status = appsv1.DeploymentStatus{
			ObservedGeneration: d.Generation,
			Replicas:           1,
			UpdatedReplicas:    1,
			AvailableReplicas:  1,
		}
		if d.Spec.Template.Spec.Containers[0].Image == missingImage {
			d.Status.Replicas = 2 // the old pod is still ready
		}
		if err := b.Status().Update(b.t.Context(), &d); err != nil {
			b.t.Fatal(err)
		}
	}
}

func request(name string) ctrl.Request {
	return ctrl.Request{NamespacedName: types.NamespacedName{Name: name}}
}

func (b *fixture) get(name string, into client.Object) {
	b.t.Helper()
	if err := b.Get(b.t.Context(), client.ObjectKey{Name: name}, into); err != nil {
		b.t.Fatal(err)
	}
}

// TestCluster checks that a minimal LinstorCluster and one configuration result in nodes with pools.
func TestCluster(t *testing.T) {
	b := newFixture(t, "n1", "n2")
	b.create(parseYAML[v1.LinstorCluster](t,
		`{metadata: {name: linstorcluster}, spec: {properties: [{name: Aux/a, value: b}]}}`))
	b.create(parseYAML[v1.LinstorSatelliteConfiguration](t,
		`{metadata: {name: pools}, spec: {storagePools: [{name: pool1, fileThinPool: {directory: /pool}}]}}`))
	b.create(parseYAML[v1.LinstorNodeConnection](t, `{metadata: {name: wan}, spec: {selector: [{matchLabels: [{key: `+
		`topology.kubernetes.io/zone, op: NotSame}]}], properties: [{name: DrbdOptions/Net/protocol, value: A}]}}`))
	b.reconcileAll()

	c := &v1.LinstorCluster{}
	b.get("linstorcluster", c)
	for _, kind := range []string{v1.Applied, v1.Available, v1.Configured} {
		if !meta.IsStatusConditionTrue(c.Status.Conditions.Conditions, kind) {
			t.Errorf("condition %s: %+v", kind, meta.FindStatusCondition(c.Status.Conditions.Conditions, kind))
		}
	}
	if c.Status.Satellites != "2/2" || c.Status.Capacity != "0/200GiB" {
		t.Errorf("status is %+v", c.Status)
	}
	n, err := b.storage.Nodes.Get(t.Context(), "n1")
	online := err == nil && n.ConnectionStatus == "ONLINE"
	if !online || n.Props["Aux/topology/topology.kubernetes.io/zone"] != "zone-n1" ||
		n.NetInterfaces[0].Name != "default-ipv4" {
		t.Errorf("the node is %+v, %v", n, err)
	}
	p, err := b.storage.StoragePools.Get(t.Context(), "n2", "pool1")
	if err != nil || p.FreeCapacity == nil || *p.FreeCapacity == 0 {
		t.Errorf("the pool is %+v, %v", p, err)
	}
	props, err := b.storage.Controller.Properties(t.Context())
	if err != nil || props["Aux/a"] != "b" || props["DrbdOptions/auto-quorum"] != "suspend-io" {
		t.Errorf("the controller's properties are %v, %v", props, err)
	}
	links, err := b.storage.Connections.Nodes(t.Context())
	if err != nil || len(links) != 1 || links[0].Props["DrbdOptions/Net/protocol"] != "A" {
		t.Errorf("connections are %v, %v", links, err)
	}
}

// TestFingerprintIsPublished checks that the fingerprint is published while the satellite's pod cannot start
// yet, and that it replaces an old fingerprint.
func TestFingerprintIsPublished(t *testing.T) {
	b := newFixture(t)
	b.create(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}})
	configMap := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: clusterConfigMap, Namespace: ns},
		Data:       map[string]string{"fingerprint": "old"},
	}
	b.create(configMap)
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}}`))
	b.reconcileAll()
	if err := b.Get(t.Context(), client.ObjectKeyFromObject(configMap), configMap); err != nil {
		t.Fatal(err)
	}
	version, err := b.storage.Controller.Version(t.Context())
	if err != nil || len(version.Cluster) != 32 || configMap.Data["fingerprint"] != version.Cluster {
		t.Errorf("the ConfigMap has %v; the controller reports %+v, %v", configMap.Data, version, err)
	}
}

// TestNoSatelliteWithoutFingerprint checks that a satellite's DaemonSet is not applied until the fingerprint
// is known, because its pod could not start.
func TestNoSatelliteWithoutFingerprint(t *testing.T) {
	b := newFixture(t, "n1")
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	b.NewStorageClient = func(string, string, *tls.Config) (*storage.Client, error) {
		return storage.New(storage.Config{Controllers: []string{broken.URL}})
	}
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}}`))
	b.reconcileAll()
	err := b.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "linstor-satellite.n1"}, &appsv1.DaemonSet{})
	if !apierrors.IsNotFound(err) {
		t.Errorf("the satellite's DaemonSet exists before the fingerprint: %v", err)
	}
}

// TestOptionalKindsArePruned checks that the last object of an optional kind is also pruned.
func TestOptionalKindsArePruned(t *testing.T) {
	b := newFixture(t)
	owner := parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster, uid: one}}`)
	policy := parseYAML[unstructured.Unstructured](t, `{apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p, namespace: `+ns+`,
  labels: {app.kubernetes.io/managed-by: piraeus-operator, app.kubernetes.io/instance: linstorcluster}}}`)
	for _, want := range [][]*unstructured.Unstructured{{policy}, nil} {
		if err := b.applyAndPrune(t.Context(), owner, owner.Name, clusterKinds(), want); err != nil {
			t.Fatal(err)
		}
		if err := b.Get(t.Context(), client.ObjectKeyFromObject(policy),
			policy.DeepCopy()); (err == nil) != (want != nil) {
			t.Errorf("with %d desired objects, getting the policy returned %v", len(want), err)
		}
	}
}

// TestRemovedSettingsAreReverted checks that settings made by the operator are removed with the objects that
// specified them, and that other settings are kept.
func TestRemovedSettingsAreReverted(t *testing.T) {
	b := newFixture(t, "n1")
	b.create(parseYAML[v1.LinstorCluster](t,
		`{metadata: {name: linstorcluster}, spec: {properties: [{name: Aux/a, value: b}]}}`))
	b.create(parseYAML[v1.LinstorSatelliteConfiguration](t,
		`{metadata: {name: pools}, spec: {storagePools: [{name: pool1, fileThinPool: {directory: /pool}}]}}`))
	b.reconcileAll()
	if _, err := b.storage.Controller.Modify(t.Context(),
		api.ControllerPropsModify{OverrideProps: map[string]string{"Aux/other": "1"}}); err != nil {
		t.Fatal(err)
	}
	c := &v1.LinstorCluster{}
	b.get("linstorcluster", c)
	c.Spec.Properties = nil
	if err := b.Update(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	if err := b.Delete(t.Context(),
		parseYAML[v1.LinstorSatelliteConfiguration](t, `{metadata: {name: pools}}`)); err != nil {
		t.Fatal(err)
	}
	b.reconcileAll()
	props, err := b.storage.Controller.Properties(t.Context())
	if err != nil || props["Aux/a"] != "" || props["Aux/other"] != "1" {
		t.Errorf("the controller's properties are %v, %v", props, err)
	}
	if _, err := b.storage.StoragePools.Get(t.Context(), "n1", "pool1"); !storage.IsNotFound(err) {
		t.Errorf("getting the removed pool returned %v, want not found", err)
	}
}

// TestEvacuation checks that a node that leaves with the policy Evacuate is deleted once its data is on other
// nodes.
func TestEvacuation(t *testing.T) {
	b := newFixture(t, "n1", "n2", "n3")
	b.create(parseYAML[v1.LinstorCluster](t,
		`{metadata: {name: linstorcluster}, spec: {nodeAffinity: {nodeSelectorTerms: [{matchExpressions: [{key: `+
			`leave, operator: DoesNotExist}]}]}}}`))
	b.create(parseYAML[v1.LinstorSatelliteConfiguration](t,
		`{metadata: {name: pools}, spec: {deletionPolicy: Evacuate, storagePools: [{name: pool1, fileThinPool: `+
			`{directory: /pool}}]}}`))
	b.reconcileAll()
	if _, err := b.storage.ResourceDefinitions.Create(t.Context(),
		api.ResourceDefinitionCreate{ResourceDefinition: &api.ResourceDefinition{Name: "web"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := b.storage.VolumeDefinitions.Create(t.Context(), "web",
		api.VolumeDefinitionCreate{VolumeDefinition: &api.VolumeDefinition{SizeKiB: 10240}}); err != nil {
		t.Fatal(err)
	}
	for _, n := range []string{"n1", "n2"} {
		if _, err := b.storage.Resources.MakeAvailable(t.Context(), "web", n,
			api.ResourceMakeAvailable{Diskful: true}); err != nil {
			t.Fatal(err)
		}
	}
	n := &corev1.Node{}
	b.get("n1", n)
	n.Labels["leave"] = ""
	if err := b.Update(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for ctx.Err() == nil {
		b.reconcileAll()
		if err := b.Get(ctx, client.ObjectKey{Name: "n1"}, &v1.LinstorSatellite{}); apierrors.IsNotFound(err) {
			break
		}
	}
	if _, err := b.storage.Nodes.Get(ctx, "n1"); !storage.IsNotFound(err) {
		t.Errorf("getting the evacuated node returned %v, want not found", err)
	}
	replicas, err := b.storage.Resources.List(ctx, "web")
	if err != nil {
		t.Fatal(err)
	}
	var diskful []string
	for _, r := range replicas {
		if !strings.Contains(strings.Join(r.Flags, " "), "DISKLESS") {
			diskful = append(diskful, r.NodeName)
		}
	}
	if strings.Join(diskful, " ") != "n2 n3" {
		t.Errorf("the data is on %v, want n2 and n3", diskful)
	}
}

// TestEvacuationCanceled checks that a node whose label was changed by mistake is restored when the label is
// corrected.
func TestEvacuationCanceled(t *testing.T) {
	b := newFixture(t, "n1")
	b.create(parseYAML[v1.LinstorCluster](t,
		`{metadata: {name: linstorcluster}, spec: {nodeSelector: {topology.kubernetes.io/zone: zone-n1}}}`))
	b.create(parseYAML[v1.LinstorSatelliteConfiguration](t,
		`{metadata: {name: pools}, spec: {deletionPolicy: Evacuate, storagePools: [{name: pool1, fileThinPool: `+
			`{directory: /pool}}]}}`))
	b.reconcileAll()
	b.sim.Must("POST", "/v1/resource-groups/DfltRscGrp/spawn", api.ResourceGroupSpawn{
		ResourceDefinitionName: "web",
		VolumeSizes:            []int64{4096},
		SelectFilter:           &api.AutoSelectFilter{PlaceCount: new(api.FlexInt(1))},
	})
	for _, zone := range []string{"typo", "zone-n1"} {
		n := &corev1.Node{}
		b.get("n1", n)
		n.Labels["topology.kubernetes.io/zone"] = zone
		if err := b.Update(t.Context(), n); err != nil {
			t.Fatal(err)
		}
		b.reconcileAll()
		if got, err := b.storage.Nodes.Get(t.Context(), "n1"); err != nil ||
			slices.Contains(got.Flags, "EVACUATE") != (zone == "typo") {
			t.Errorf("in zone %s the node has the flags %v, %v", zone, got.Flags, err)
		}
	}
}

// TestDeletionKeepsLastReplica checks that a wrong label with the policy Delete does not discard the only
// replica of a volume.
func TestDeletionKeepsLastReplica(t *testing.T) {
	b := newFixture(t, "n1")
	b.create(parseYAML[v1.LinstorCluster](t,
		`{metadata: {name: linstorcluster}, spec: {nodeSelector: {topology.kubernetes.io/zone: zone-n1}}}`))
	b.create(parseYAML[v1.LinstorSatelliteConfiguration](t,
		`{metadata: {name: pools}, spec: {deletionPolicy: Delete, storagePools: [{name: pool1, fileThinPool: `+
			`{directory: /pool}}]}}`))
	b.reconcileAll()
	b.sim.Must("POST", "/v1/resource-groups/DfltRscGrp/spawn", api.ResourceGroupSpawn{
		ResourceDefinitionName: "web",
		VolumeSizes:            []int64{4096},
		SelectFilter:           &api.AutoSelectFilter{PlaceCount: new(api.FlexInt(1))},
	})
	n := &corev1.Node{}
	b.get("n1", n)
	n.Labels["topology.kubernetes.io/zone"] = "typo"
	if err := b.Update(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	expectWaiting := func(want string) {
		t.Helper()
		b.reconcileAll()
		s := &v1.LinstorSatellite{}
		b.get("n1", s)
		if c := meta.FindStatusCondition(s.Status.Conditions.Conditions, v1.SatelliteDeleted); c == nil ||
			!strings.Contains(c.Message, want) {
			t.Errorf("the condition is %+v, want %q", c, want)
		}
	}
	expectWaiting("the only copy of the newest data of volume web")
	b.sim.Must("DELETE", "/v1/resource-definitions/web", nil)
	expectWaiting("the satellite is being stopped")
}
