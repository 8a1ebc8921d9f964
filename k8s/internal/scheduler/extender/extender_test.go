package extender

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	clientgo "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

func object[T any](t *testing.T, text string) *T {
	t.Helper()
	out := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), out); err != nil {
		t.Fatal(err)
	}
	return out
}

// TestScheduler: what a scheduler sends and gets, for a pod with a volume on n1, for one
// without volumes, and while the storage controller is away.
func TestScheduler(t *testing.T) {
	c := cluster.New(t, nil)
	c.StartController()
	defer c.Close()
	for _, n := range []string{"n1", "n2"} {
		c.AddNode(n, 64<<20)
		c.Register(n)
	}
	c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "web"}})
	c.Must("POST", "/v1/resource-definitions/web/volume-definitions", v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
	c.Must("POST", "/v1/resource-definitions/web/resources/n1", v1.ResourceCreate{LayerList: []v1.LayerType{"STORAGE"}})
	api := httptest.NewServer(c.Controller().API())
	defer api.Close()
	kube := fake.NewClientBuilder().WithScheme(clientgo.Scheme).WithObjects([]client.Object{
		object[corev1.PersistentVolumeClaim](t, `{metadata: {name: data, namespace: shop}, spec: {volumeName: pv}}`),
		object[corev1.PersistentVolume](t, `{metadata: {name: pv}, spec: {csi: {driver: linstor.csi.linbit.com, volumeHandle: web}}}`),
		object[corev1.PersistentVolumeClaim](t, `{metadata: {name: shared, namespace: shop}, spec: {volumeName: nfs}}`),
		object[corev1.PersistentVolume](t, `{metadata: {name: nfs}, spec: {csi: {driver: linstor.csi.linbit.com, volumeHandle: web, volumeAttributes: {linstor.csi.linbit.com/nfs-export: "nfs://a.b/web"}}}}`),
	}...).Build()
	ask := func(path, pod, controller string) string {
		s, err := storage.New(storage.Config{Controllers: []string{controller}})
		if err != nil {
			t.Fatal(err)
		}
		h := (&Server{Kube: kube, Storage: s, Log: slog.New(slog.DiscardHandler), Namespace: "Aux/topology"}).Handler()
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, path, strings.NewReader(`{"Pod": `+pod+`, "NodeNames": ["n1", "n2"]}`)))
		var compact any
		if err := json.Unmarshal(w.Body.Bytes(), &compact); err != nil {
			t.Fatalf("%s answers %d %s", path, w.Code, w.Body)
		}
		out, err := json.Marshal(compact)
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	const with = `{"metadata": {"name": "p", "namespace": "shop"}, "spec": {"volumes": [{"name": "d", "persistentVolumeClaim": {"claimName": "data"}}]}}`
	const without = `{"metadata": {"name": "p", "namespace": "shop"}}`
	const away = "http://127.0.0.1:1"
	for _, tt := range []struct{ path, pod, controller, want string }{
		{"/filter", with, api.URL, `"NodeNames":["n1"]`},
		{"/filter", with, api.URL, `"n2":"volume web is not replicated and its data is on node n1"`},
		{"/prioritize", with, api.URL, `[{"Host":"n1","Score":10},{"Host":"n2","Score":0}]`},
		{"/filter", without, api.URL, `"NodeNames":["n1","n2"]`},
		{"/filter", strings.Replace(with, `"data"`, `"shared"`, 1), api.URL, `"NodeNames":["n1","n2"]`},
		{"/filter", with, away, `"NodeNames":["n1","n2"]`},
		{"/prioritize", with, away, `[{"Host":"n1","Score":0},{"Host":"n2","Score":0}]`},
	} {
		if got := ask(tt.path, tt.pod, tt.controller); !strings.Contains(got, tt.want) {
			t.Errorf("%s answers %s, want %s", tt.path, got, tt.want)
		}
	}
}
