package reconcile

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

const missingImage = "missing:2"

// TestUpgradeStopsAtFailure checks that no satellite is replaced while the new controller cannot start, and
// that the conditions name the cause.
func TestUpgradeStopsAtFailure(t *testing.T) {
	b := newFixture(t, "n1", "n2")
	b.Operator.Image = "holdfast-operator:1"
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}}`))
	for _, node := range []string{"n1", "n2"} { // the fake API server assigns no UIDs, which owner references need
		b.create(parseYAML[v1.LinstorSatellite](t, `{metadata: {name: `+node+`, uid: `+node+`}}`))
	}
	b.reconcileAll()
	satelliteImages := func() (images string) {
		for _, node := range []string{"n1", "n2"} {
			d := &appsv1.DaemonSet{}
			if err := b.Get(t.Context(), client.ObjectKey{
				Namespace: ns,
				Name:      "linstor-satellite." + node,
			}, d); err != nil {
				t.Fatal(err)
			}
			images += strings.TrimPrefix(d.Spec.Template.Spec.Containers[0].Image, "holdfast-satellite")
		}
		return images
	}
	b.Operator.Image, b.Images = "holdfast-operator:2", map[string]string{"holdfast-controller": missingImage}
	b.create(parseYAML[corev1.Pod](t, `{metadata: {name: new, namespace: `+ns+`, labels: {app.kubernetes.io/component: linstor-controller}},
  status: {containerStatuses: [{name: linstor-controller, state: {waiting: {reason: ErrImagePull, message: not found}}}]}}`))
	if _, err := (&Cluster{Common: b.Common}).Reconcile(t.Context(), request("linstorcluster")); err != nil {
		t.Fatal(err)
	}
	b.startPods()
	b.reconcileAll()
	c, s := &v1.LinstorCluster{}, &v1.LinstorSatellite{}
	b.get("linstorcluster", c)
	b.get("n1", s)
	for kind, conditions := range map[string]v1.Conditions{
		v1.Available: c.Status.Conditions,
		v1.Applied:   s.Status.Conditions,
	} {
		got := meta.FindStatusCondition(conditions.Conditions, kind)
		if got.Status != "False" || !strings.Contains(got.Message, "ErrImagePull: not found") {
			t.Errorf("condition %s: %+v", kind, got)
		}
	}
	if got := satelliteImages(); got != ":1:1" {
		t.Errorf("satellites have %s before the controller runs", got)
	}
	b.Images = nil
	b.reconcileAll()
	if got := satelliteImages(); got != ":2:2" {
		t.Errorf("satellites have %s after the upgrade", got)
	}
}
