package updater

import (
	"context"
	"errors"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	clientgo "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

const volumeYAML = `
metadata: {name: pv, uid: old, finalizers: [kubernetes.io/pv-protection], annotations: {pv.kubernetes.io/provisioned-by: linstor.csi.linbit.com}}
spec:
  persistentVolumeReclaimPolicy: Delete
  claimRef: {namespace: shop, name: data, uid: claim}
  csi: {driver: linstor.csi.linbit.com, volumeHandle: web, volumeAttributes: {linstor.csi.linbit.com/remote-access-policy: "false"}}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: linbit.com/hostname, operator: In, values: [n1]}]}]}}
`

// movedVolume returns a cluster in which the volume "web" has its only replica on n2.
func movedVolume(t *testing.T) *storage.Client {
	c := cluster.New(t, nil)
	c.StartController()
	t.Cleanup(c.Close)
	for _, n := range []string{"n1", "n2"} {
		c.AddNode(n, 64<<20)
		c.Register(n)
	}
	c.Must("POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "web"}})
	c.Must("POST", "/v1/resource-definitions/web/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
	c.Must("POST", "/v1/resource-definitions/web/resources/n2", v1.ResourceCreate{LayerList: []v1.LayerType{"STORAGE"}})
	server := httptest.NewServer(c.Controller().API())
	t.Cleanup(server.Close)
	s, err := storage.New(storage.Config{Controllers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAttachedNodeStaysInAffinity(t *testing.T) {
	pv := &corev1.PersistentVolume{}
	if err := yaml.UnmarshalStrict([]byte(volumeYAML), pv); err != nil {
		t.Fatal(err)
	}
	attachment := &storagev1.VolumeAttachment{Spec: storagev1.VolumeAttachmentSpec{NodeName: "n1",
		Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: new("pv")}}}
	attachment.Name = "attachment"
	kube := fake.NewClientBuilder().WithScheme(clientgo.Scheme).WithObjects(pv, attachment).Build()
	ctl := New(Config{Kube: kubetest.EnforceRBAC(t, kube, "../../../deploy/base/affinity-rbac.yaml"),
		Storage: movedVolume(t), Log: slog.New(slog.DiscardHandler), TopologyPrefix: "Aux/topology", Resync: time.Hour})
	for _, wantNodes := range []int{2, 1} {
		err := errors.Join(ctl.Reconcile(t.Context(), time.Now()),
			kube.Get(t.Context(), client.ObjectKey{Name: "pv"}, pv))
		if err != nil || len(pv.Spec.NodeAffinity.Required.NodeSelectorTerms) != wantNodes {
			t.Fatalf("the affinity is %v, want %d nodes; %v", pv.Spec.NodeAffinity, wantNodes, err)
		}
		_ = kube.Delete(t.Context(), attachment) // it no longer exists in the second round
	}
}

// TestAffinityFollowsMovedReplica checks that a volume can be used on the new node of its replica, even if
// any one step of the replacement fails once.
func TestAffinityFollowsMovedReplica(t *testing.T) {
	s := movedVolume(t)
	for failingStep := range 6 {
		calls := 0
		injectFailure := func() error {
			if calls++; calls == failingStep {
				return errors.New("the API is unavailable")
			}
			return nil
		}
		pv := &corev1.PersistentVolume{}
		if err := yaml.UnmarshalStrict([]byte(volumeYAML), pv); err != nil {
			t.Fatal(err)
		}
		kube := fake.NewClientBuilder().WithScheme(clientgo.Scheme).WithObjects(pv).
			WithInterceptorFuncs(interceptor.Funcs{
				Create: func(ctx context.Context, c client.WithWatch, o client.Object,
					opts ...client.CreateOption) error {
					if err := injectFailure(); err != nil {
						return err
					}
					return c.Create(ctx, o, opts...)
				},
				Delete: func(ctx context.Context, c client.WithWatch, o client.Object,
					opts ...client.DeleteOption) error {
					if err := injectFailure(); err != nil {
						return err
					}
					return c.Delete(ctx, o, opts...)
				},
				Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch,
					opts ...client.PatchOption) error {
					if err := injectFailure(); err != nil {
						return err
					}
					return c.Patch(ctx, o, p, opts...)
				},
			}).Build()
		ctl := New(Config{
			Kube:           kubetest.EnforceRBAC(t, kube, "../../../deploy/base/affinity-rbac.yaml"),
			Storage:        s,
			Log:            slog.New(slog.DiscardHandler),
			TopologyPrefix: "Aux/topology",
			Resync:         time.Hour,
		})
		for range 2 {
			if err := ctl.Reconcile(t.Context(), time.Now()); err != nil && failingStep == 0 {
				t.Fatal(err)
			}
		}
		got := &corev1.PersistentVolume{}
		if err := kube.Get(t.Context(), client.ObjectKey{Name: "pv"}, got); err != nil {
			t.Fatalf("step %d failed once: %v", failingStep, err)
		}
		text, err := yaml.Marshal(got)
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range []string{"- n2\n", "uid: claim", "persistentVolumeReclaimPolicy: Delete",
			"kubernetes.io/pv-protection", "provisioned-by"} {
			if !strings.Contains(string(text), w) {
				t.Errorf("step %d failed once: %q is missing from\n%s", failingStep, w, text)
			}
		}
		d, err := s.VolumeDefinitions.Get(t.Context(), "web", 0)
		if err != nil || d.Props[savedVolumeProp] != "" {
			t.Errorf("step %d failed once: the saved persistent volume was not removed: %v, %v",
				failingStep, d.Props, err)
		}
	}
}
