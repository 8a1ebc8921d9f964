package reconcile

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/holdfast-storage/holdfast/api/v1"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
)

func TestAbandonedVolumesAreReported(t *testing.T) {
	b := newFixture(t)
	b.create(&corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db", UID: "2222"}})
	// After a restore of the database, a volume that is in use can look incomplete.
	inUse := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "in-use"}}
	inUse.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: handle.Driver, VolumeHandle: "pvc-5555"}
	b.create(inUse)
	for name, v := range map[string]struct{ claim, ended string }{
		"pvc-0000": {claim: "deleted"},
		"pvc-1111": {claim: "db"}, // the name was reused
		"pvc-2222": {claim: "db"},
		"shop-db":  {claim: "db"},
		"pvc-3333": {claim: "retained", ended: record.PropCompleted},
		"pvc-4444": {claim: "only-snapshots", ended: record.PropDeleted},
		"pvc-5555": {claim: "renamed"},
	} {
		props := map[string]string{
			record.PropStarted: "test", api.PropClaimNamespace: "shop", api.PropClaimName: v.claim,
		}
		if v.ended != "" {
			props[v.ended] = "test"
		}
		_, err := b.storage.ResourceDefinitions.Create(t.Context(),
			api.ResourceDefinitionCreate{ResourceDefinition: &api.ResourceDefinition{Name: name, Props: props}})
		if err != nil {
			t.Fatal(err)
		}
	}
	c := &v1.LinstorCluster{}
	if err := (&Cluster{Common: b.Common}).checkVolumes(t.Context(), b.storage, c); err != nil {
		t.Fatal(err)
	}
	got := meta.FindStatusCondition(c.Status.Conditions.Conditions, "VolumesClaimed")
	if got.Status != metav1.ConditionFalse || !strings.Contains(got.Message, "2 volumes (pvc-0000, pvc-1111)") {
		t.Errorf("got %+v", got)
	}
}
