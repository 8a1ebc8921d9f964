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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

func parseYAML[T any](t *testing.T, text string) *T {
	t.Helper()
	out := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), out); err != nil {
		t.Fatal(err)
	}
	return out
}

// TestExtender checks the responses for a pod with a volume on n1, for a pod without volumes, and while the
// storage controller is unreachable.
func TestExtender(t *testing.T) {
	c := cluster.New(t, nil)
	c.StartController()
	defer c.Close()
	for _, n := range []string{"n1", "n2"} {
		c.AddNode(n, 64<<20)
		c.Register(n)
	}
	c.Must("POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "web"}})
	c.Must("POST", "/v1/resource-definitions/web/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
	c.Must("POST", "/v1/resource-definitions/web/resources/n1", v1.ResourceCreate{LayerList: []v1.LayerType{"STORAGE"}})
	api := httptest.NewServer(c.Controller().API())
	defer api.Close()
	kube := fake.NewClientBuilder().WithScheme(clientgo.Scheme).WithObjects([]client.Object{
		parseYAML[corev1.PersistentVolumeClaim](t, `{metadata: {name: data, namespace: shop}, spec: {volumeName: pv}}`),
		parseYAML[corev1.PersistentVolume](t,
			`{metadata: {name: pv}, spec: {csi: {driver: linstor.csi.linbit.com, volumeHandle: web}}}`),
		parseYAML[corev1.PersistentVolumeClaim](t,
			`{metadata: {name: shared, namespace: shop}, spec: {volumeName: nfs}}`),
		parseYAML[corev1.PersistentVolume](t, `{metadata: {name: nfs}, spec: {csi: {driver: linstor.csi.linbit.com, `+
			`volumeHandle: web, volumeAttributes: {linstor.csi.linbit.com/nfs-export: "nfs://a.b/web"}}}}`),
	}...).Build()
	post := func(path, pod, controller string) string {
		s, err := storage.New(storage.Config{Controllers: []string{controller}})
		if err != nil {
			t.Fatal(err)
		}
		h := (&Server{
			Kube:           kube,
			Storage:        s,
			Log:            slog.New(slog.DiscardHandler),
			TopologyPrefix: "Aux/topology",
		}).Handler()
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, path,
			strings.NewReader(`{"Pod": `+pod+`, "NodeNames": ["n1", "n2"]}`)))
		var compact any
		if err := json.Unmarshal(w.Body.Bytes(), &compact); err != nil {
			t.Fatalf("%s returned %d %s", path, w.Code, w.Body)
		}
		out, err := json.Marshal(compact)
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	const podWithVolume = `{"metadata": {"name": "p", "namespace": "shop"}, "spec": {"volumes": [{"name": "d", ` +
		`"persistentVolumeClaim": {"claimName": "data"}}]}}`
	const podWithoutVolume = `{"metadata": {"name": "p", "namespace": "shop"}}`
	const unreachable = "http://127.0.0.1:1"
	for _, tt := range []struct{ path, pod, controller, want string }{
		{"/filter", podWithVolume, api.URL, `"NodeNames":["n1"]`},
		{"/filter", podWithVolume, api.URL, `"n2":"volume web is not replicated and its data is on node n1"`},
		{"/prioritize", podWithVolume, api.URL, `[{"Host":"n1","Score":10},{"Host":"n2","Score":0}]`},
		{"/filter", podWithoutVolume, api.URL, `"NodeNames":["n1","n2"]`},
		{"/filter", strings.Replace(podWithVolume, `"data"`, `"shared"`, 1), api.URL, `"NodeNames":["n1","n2"]`},
		{"/filter", podWithVolume, unreachable, `"NodeNames":["n1","n2"]`},
		{"/prioritize", podWithVolume, unreachable, `[{"Host":"n1","Score":0},{"Host":"n2","Score":0}]`},
	} {
		if got := post(tt.path, tt.pod, tt.controller); !strings.Contains(got, tt.want) {
			t.Errorf("%s returned %s, want %s", tt.path, got, tt.want)
		}
	}
}
