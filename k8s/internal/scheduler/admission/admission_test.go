package admission

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func parse[T any](text string) *T {
	out := new(T)
	return must(out, yaml.UnmarshalStrict([]byte(text), out))
}

func newKube() client.Client {
	claim := func(name, spec string) client.Object {
		return parse[corev1.PersistentVolumeClaim](
			`{metadata: {namespace: shop, name: ` + name + `}, spec: ` + spec + `}`)
	}
	scheduler := func(namespace, ready string) client.Object {
		return parse[appsv1.Deployment](`{metadata: {namespace: ` + namespace + `, name: linstor-scheduler},
			status: {readyReplicas: ` + ready + `}}`)
	}
	return fake.NewClientBuilder().WithObjects(
		scheduler("storage", "1"), scheduler("shop", "1"), scheduler("down", "0"),
		claim("bound", `{volumeName: ours}`), claim("foreign", `{volumeName: theirs, storageClassName: ours}`),
		claim("pending", `{storageClassName: ours}`), claim("other", `{storageClassName: theirs}`),
		parse[corev1.PersistentVolume](`{metadata: {name: ours}, spec: {csi: {driver: linstor.csi.linbit.com}}}`),
		parse[corev1.PersistentVolume](`{metadata: {name: theirs}}`),
		parse[storagev1.StorageClass](`{provisioner: linstor.csi.linbit.com,
			metadata: {name: ours, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}`),
		parse[storagev1.StorageClass](`{provisioner: other.example, metadata: {name: theirs}}`),
	).WithInterceptorFuncs(interceptor.Funcs{Get: func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, _ ...client.GetOption,
	) error {
		if key.Name == "unreadable" {
			return errors.New("injected")
		}
		return c.Get(ctx, key, obj)
	}}).Build()
}

func TestWebhook(t *testing.T) {
	uses := func(claims ...string) (out string) {
		for _, c := range claims {
			out += `{persistentVolumeClaim: {claimName: ` + c + `}},`
		}
		return `volumes: [` + out + `]`
	}
	const byDefault = "schedulerName: default-scheduler, "
	for _, tt := range []struct {
		spec, ownNamespace string
		assigned           bool
	}{
		{byDefault + uses("bound"), "storage", true},
		{byDefault + uses("missing", "other", "pending"), "storage", true},
		{byDefault + `volumes: [{ephemeral: {volumeClaimTemplate: {spec: {}}}}]`, "storage", true},
		{byDefault + uses("foreign", "other", "missing"), "storage", false},
		{byDefault + uses("unreadable"), "storage", false},
		{byDefault + uses("bound"), "shop", false},
		{byDefault + uses("bound"), "down", false},
		{byDefault + uses("bound"), "absent", false},
		{byDefault + "nodeName: n1, " + uses("bound"), "storage", false},
		{"schedulerName: mine, " + uses("bound"), "storage", false},
	} {
		body := must(yaml.YAMLToJSON([]byte(`{request: {uid: u, namespace: shop, object: {spec: {` + tt.spec + `}}}}`)))
		w := httptest.NewRecorder()
		h := &Webhook{Kube: newKube(), Log: slog.New(slog.DiscardHandler), Namespace: tt.ownNamespace}
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", strings.NewReader(string(body))))
		var review admissionv1.AdmissionReview
		if err := json.Unmarshal(w.Body.Bytes(), &review); err != nil {
			t.Fatalf("%s: %s", tt.spec, w.Body)
		}
		if r := review.Response; !r.Allowed || r.UID != "u" || (r.Patch != nil) != tt.assigned {
			t.Errorf("%s: got %s", tt.spec, w.Body)
		}
	}
}

func TestNotInstalled(t *testing.T) {
	if cert, err := (&Webhook{Kube: newKube(), Namespace: "storage"}).publish(t.Context()); cert != nil || err != nil {
		t.Errorf("got a certificate or the error %v", err)
	}
}
