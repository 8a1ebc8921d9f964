package agent

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientgo "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/evict"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// inProcessTransport calls the controller without a network, so that time can be simulated.
type inProcessTransport struct{ c *cluster.Cluster }

func (d inProcessTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	in, out := io.Pipe()
	w := &pipeResponseWriter{
		out: out,
		res: &http.Response{
			Header:        http.Header{},
			Body:          in,
			Request:       r,
			Proto:         "HTTP/1.1",
			ProtoMajor:    1,
			ProtoMinor:    1,
			ContentLength: -1,
		},
		started: make(chan struct{}),
	}
	if r.Body == nil {
		r.Body = http.NoBody
	}
	r.RequestURI = r.URL.RequestURI()
	go func() {
		d.c.Controller().API().ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		_ = out.Close()
	}()
	<-w.started
	return w.res, nil
}

type pipeResponseWriter struct {
	out     *io.PipeWriter
	res     *http.Response
	started chan struct{}
}

func (a *pipeResponseWriter) Header() http.Header { return a.res.Header }
func (a *pipeResponseWriter) Flush()              {}
func (a *pipeResponseWriter) WriteHeader(code int) {
	if a.res.StatusCode == 0 {
		a.res.StatusCode = code
		close(a.started)
	}
}

func (a *pipeResponseWriter) Write(b []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	return a.out.Write(b)
}

// fixture is a storage cluster of three nodes and a fake Kubernetes API without controllers.
type fixture struct {
	t       *testing.T
	storage *cluster.Cluster
	kube    client.WithWatch
}

func newFixture(t *testing.T) *fixture {
	c := cluster.New(t, nil)
	c.Network = simhost.NewNetwork()
	c.StartController()
	nodes := []string{"n1", "n2", "n3"}
	b := &fixture{
		t:       t,
		storage: c,
		kube: fake.NewClientBuilder().WithScheme(clientgo.Scheme).
			WithIndex(&corev1.Pod{}, "spec.nodeName", func(o client.Object) []string {
				return []string{o.(*corev1.Pod).Spec.NodeName}
			}).Build(),
	}
	for _, n := range nodes {
		c.AddNode(n, 64<<20)
		c.Register(n)
		b.create(&corev1.Node{}, `{metadata: {name: `+n+`}, status: {conditions: [{type: Ready, status: "True"}]}}`)
	}
	return b
}

func (b *fixture) create(into client.Object, text string) {
	b.t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), into); err != nil {
		b.t.Fatal(err)
	}
	if err := b.kube.Create(b.t.Context(), into); err != nil {
		b.t.Fatal(err)
	}
}

// createVolume creates a volume with replicas on n1 and n2, and a pod on n1 that uses it.
func (b *fixture) createVolume(name string) {
	b.storage.Must("POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: name}})
	b.storage.Must("POST", "/v1/resource-definitions/"+name+"/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 1 << 20}})
	for _, n := range []string{"n1", "n2"} {
		b.storage.Must("POST", "/v1/resource-definitions/"+name+"/resources/"+n+"/make-available",
			v1.ResourceMakeAvailable{Diskful: true})
	}
	time.Sleep(time.Minute) // simulated time
	if err := b.storage.Node("n1").Machine.Mount("/dev/drbd1000", "/mnt"); err != nil {
		b.t.Fatal(err)
	}
	b.create(&corev1.PersistentVolume{}, `{metadata: {name: pv}, spec: {claimRef: {namespace: shop, name: data}, `+
		`csi: {driver: linstor.csi.linbit.com, volumeHandle: `+name+`}}}`)
	b.create(&storagev1.VolumeAttachment{}, `{metadata: {name: csi-1}, spec: {attacher: linstor.csi.linbit.com, `+
		`nodeName: n1, source: {persistentVolumeName: pv}}}`)
	b.create(&corev1.Pod{}, `{metadata: {name: db-0, namespace: shop, uid: "1", ownerReferences: [{controller: true, kind: StatefulSet, name: db, apiVersion: apps/v1, uid: "2"}]},
		spec: {nodeName: n1, containers: [], volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}, status: {phase: Running}}`)
}

// runAgent runs the agent of a node until the returned function is called.
func (b *fixture) runAgent(node string) (stop func()) {
	s, err := storage.New(storage.Config{Transport: inProcessTransport{b.storage}})
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(b.t.Context())
	a := New(Config{
		Kube:            kubetest.EnforceRBAC(b.t, b.kube, "../../../deploy/base/ha-rbac.yaml"),
		Storage:         s,
		Log:             slog.New(slog.NewTextHandler(b.t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})),
		Node:            node,
		FailoverTimeout: 5 * time.Second,
		Resync:          15 * time.Second,
		Pods:            evict.Options{Grace: 10 * time.Second},
	})
	done := make(chan struct{})
	go func() { a.Run(ctx); close(done) }()
	return func() { cancel(); <-done }
}

// podExists reports whether the pod exists.
func (b *fixture) podExists() bool {
	b.t.Helper()
	err := b.kube.Get(b.t.Context(), client.ObjectKey{Namespace: "shop", Name: "db-0"}, &corev1.Pod{})
	if client.IgnoreNotFound(err) != nil {
		b.t.Fatal(err)
	}
	return !apierrors.IsNotFound(err)
}

// events returns the events that the agents have recorded.
func (b *fixture) events() string {
	all := &corev1.EventList{}
	if err := b.kube.List(b.t.Context(), all); err != nil {
		b.t.Fatal(err)
	}
	out := "events:"
	for _, e := range all.Items {
		out += "\n" + e.InvolvedObject.Name + ": " + e.Message
	}
	return out
}

func (b *fixture) taints(node string) []string {
	b.t.Helper()
	n := &corev1.Node{}
	if err := b.kube.Get(b.t.Context(), client.ObjectKey{Name: node}, n); err != nil {
		b.t.Fatal(err)
	}
	var out []string
	for _, t := range n.Spec.Taints {
		out = append(out, t.Key)
	}
	return out
}

// TestNodeFails checks that a pod is evicted from a failed node within seconds and that its volume is
// detached. When the node returns, its taints are removed.
func TestNodeFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture(t)
		defer b.storage.Close()
		b.createVolume("pvc-1")
		stop1, stop2, stop3 := b.runAgent("n1"), b.runAgent("n2"), b.runAgent("n3")
		defer stop3()
		defer stop2()
		time.Sleep(5 * time.Minute) // simulated time
		if !b.podExists() || len(b.taints("n1")) > 0 {
			t.Fatalf("in a healthy cluster: pod exists: %v; taints %v", b.podExists(), b.taints("n1"))
		}
		stop1()
		b.storage.Node("n1").Machine.PowerLoss(0)
		time.Sleep(15 * time.Second) // simulated time
		if b.podExists() {
			t.Fatalf("the pod is still on the failed node; %s", b.events())
		}
		if got := b.taints("n1"); !slices.Equal(got, []string{taintLostQuorum, corev1.TaintNodeOutOfService}) {
			t.Errorf("the failed node has the taints %v", got)
		}
		// Kubernetes detaches the volume.
		if err := b.kube.Delete(t.Context(),
			&storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: "csi-1"}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second) // simulated time
		if got := b.taints("n1"); !slices.Equal(got, []string{taintLostQuorum}) {
			t.Errorf("after its volumes were detached, the node has the taints %v", got)
		}
		b.storage.Node("n1").Stop()
		b.storage.Node("n1").Start(slog.New(slog.DiscardHandler))
		defer b.runAgent("n1")()
		time.Sleep(2 * time.Minute) // simulated time
		if got := b.taints("n1"); len(got) > 0 {
			t.Errorf("the recovered node has the taints %v", got)
		}
	})
}

// TestStorageNetworkFails checks that pods are evicted from a node that is still reachable but has lost its
// volumes.
func TestStorageNetworkFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture(t)
		defer b.storage.Close()
		b.createVolume("pvc-1")
		for _, n := range []string{"n1", "n2", "n3"} {
			defer b.runAgent(n)()
		}
		time.Sleep(time.Minute) // simulated time
		b.storage.Network.Cut("n1", "n3")
		b.storage.Network.Cut("n1", "n2")
		time.Sleep(15 * time.Second) // simulated time
		if b.podExists() || !slices.Contains(b.taints("n1"), taintLostQuorum) {
			t.Errorf("pod exists: %v; taints %v; %s", b.podExists(), b.taints("n1"), b.events())
		}
	})
}

// TestNoFailover checks that a pod is not evicted if its volume has no quorum on other nodes, or if only the
// controller has lost contact with the node.
func TestNoFailover(t *testing.T) {
	for name, injectFault := range map[string]func(*cluster.Cluster){
		"only the controller has lost the node": func(c *cluster.Cluster) { c.Node("n1").Disconnect() },
		"all nodes are isolated": func(c *cluster.Cluster) {
			for _, n := range []string{"n1", "n2", "n3"} {
				c.Network.Isolate(n)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newFixture(t)
				defer b.storage.Close()
				b.createVolume("pvc-1")
				for _, n := range []string{"n1", "n2", "n3"} {
					defer b.runAgent(n)()
				}
				injectFault(b.storage)
				time.Sleep(3 * time.Minute) // simulated time
				if !b.podExists() || len(b.taints("n1")) > 0 {
					t.Errorf("pod exists: %v; taints %v", b.podExists(), b.taints("n1"))
				}
			})
		})
	}
}
