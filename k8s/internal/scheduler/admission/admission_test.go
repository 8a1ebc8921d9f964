package admission

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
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
	return fake.NewClientBuilder().WithObjects(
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

// TestPublish checks that the shipped configuration trusts the certificate afterwards, and never blocks a pod.
func TestPublish(t *testing.T) {
	kube, cert := newKube(), must(NewCertificate("storage"))
	if err := Publish(t.Context(), kube, cert); err != nil {
		t.Errorf("without the webhook: %v", err)
	}
	first, _, _ := strings.Cut(string(must(os.ReadFile("../../../deploy/scheduler/admission.yaml"))), "\n---\n")
	config := parse[registrationv1.MutatingWebhookConfiguration](first)
	if err := errors.Join(kube.Create(t.Context(), config), Publish(t.Context(), kube, cert),
		kube.Get(t.Context(), client.ObjectKeyFromObject(config), config)); err != nil {
		t.Fatal(err)
	}
	hook, roots := config.Webhooks[0], x509.NewCertPool()
	if *hook.FailurePolicy != registrationv1.Ignore {
		t.Errorf("the failure policy is %s", *hook.FailurePolicy)
	}
	roots.AppendCertsFromPEM(hook.ClientConfig.CABundle)
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	server.StartTLS()
	defer server.Close()
	host := hook.ClientConfig.Service.Name + ".storage.svc"
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: roots, ServerName: host}}
	_ = must(dialer.DialContext(t.Context(), "tcp", server.Listener.Addr().String())).Close()
}
