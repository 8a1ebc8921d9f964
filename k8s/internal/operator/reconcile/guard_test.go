package reconcile

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http/httptest"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

func TestTrashPreventsUninstalling(t *testing.T) {
	b := newFixture(t)
	b.sim.AddNode("n1", 100<<20)
	b.sim.Register("n1")
	b.create(&v1.LinstorCluster{ObjectMeta: metav1.ObjectMeta{Name: "linstorcluster"}})
	b.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: adminTokenSecret, Namespace: ns}})
	guard := &UninstallGuard{Common: b.Common, APIReader: b.Client}
	expect := func(want string) {
		t.Helper()
		_, err := guard.Reconcile(t.Context(), ctrl.Request{})
		if c, _ := b.activeCluster(t.Context()); err != nil || c.Annotations[hasVolumesAnnotation] != want {
			t.Fatalf("got %v, %v; want %s", c.Annotations, err, want)
		}
	}
	expect("false")
	b.sim.Must("POST", "/v1/controller/properties",
		api.ControllerPropsModify{OverrideProps: map[string]string{"Holdfast/TrashRetentionHours": "24"}})
	b.sim.Must("POST", "/v1/resource-groups/DfltRscGrp/spawn", map[string]any{"resource_definition_name": "db",
		"volume_sizes": []int{8192}, "select_filter": map[string]any{"place_count": 1}})
	b.sim.Must("POST", "/v1/resource-definitions/db/snapshots", api.Snapshot{Name: "monday"})
	expect(onlySnapshots)
	b.sim.Must("DELETE", "/v1/resource-definitions/db/snapshots/monday", nil)
	b.sim.Must("DELETE", "/v1/resource-definitions/db", nil)
	expect(onlyTrash)
	b.sim.Must("DELETE", "/v1/trash/db", nil)
	guard.NewStorageClient = func(string, string, *tls.Config) (*storage.Client, error) {
		return nil, errors.New("unreachable")
	}
	expect(onlyTrash)
	guard.NewStorageClient = b.NewStorageClient
	expect("false")
}

// bindingChecker refuses to change a binding whose policy is missing, as Kubernetes 1.34 does for the operator's role.
type bindingChecker struct{ client.Client }

func (c bindingChecker) Patch(ctx context.Context, o client.Object, p client.Patch, opts ...client.PatchOption) error {
	_, isBinding := o.(*admissionv1.ValidatingAdmissionPolicyBinding)
	if isBinding && c.Get(ctx, client.ObjectKey{Name: guardName}, &admissionv1.ValidatingAdmissionPolicy{}) != nil {
		return errors.New("unable to get policy")
	}
	return c.Client.Patch(ctx, o, p, opts...)
}

func TestDeletedPolicyLeavesNoBinding(t *testing.T) {
	b := newFixture(t)
	guard := &UninstallGuard{Common: b.Common, APIReader: b.Client}
	guard.Client = bindingChecker{b.Client}
	meta := metav1.ObjectMeta{Name: guardName, Finalizers: []string{guardFinalizer}}
	objects := []client.Object{&admissionv1.ValidatingAdmissionPolicy{ObjectMeta: meta},
		&admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: meta}}
	for _, o := range objects {
		b.create(o)
		if err := b.Delete(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := guard.Reconcile(t.Context(), ctrl.Request{}); err != nil {
		t.Fatal(err)
	}
	for _, o := range objects {
		if err := b.Get(t.Context(), client.ObjectKey{Name: guardName}, o); !apierrors.IsNotFound(err) {
			t.Errorf("%T still exists: %v", o, err)
		}
	}
}

func TestLockedControllerGetsThePassphrase(t *testing.T) {
	b := newFixture(t)
	b.sim.Must("POST", "/v1/encryption/passphrase", api.PassPhraseCreate{NewPassphrase: "hush"})
	b.sim.StopController()
	b.sim.StartController()
	server := httptest.NewServer(b.sim.Controller().API())
	defer server.Close()
	s, err := storage.New(storage.Config{Controllers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	b.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "passphrase", Namespace: ns},
		Data: map[string][]byte{"MASTER_PASSPHRASE": []byte("hush")}})
	c := &v1.LinstorCluster{}
	c.Spec.LinstorPassphraseSecret = "passphrase"
	err = (&Cluster{Common: b.Common}).ensurePassphrase(t.Context(), s, c)
	if _, isUnlocked := b.sim.World().MasterKey(); err != nil || !isUnlocked {
		t.Errorf("the controller is still locked: %v", err)
	}
}
