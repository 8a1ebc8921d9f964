package reconcile

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/holdfast-storage/holdfast/api/v1"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
)

const sharedVolume = `
metadata: {name: pvc-1, uid: one}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteMany]
  claimRef: {namespace: shop, name: pictures, uid: two}
  csi:
    driver: linstor.csi.linbit.com
    volumeHandle: pvc-1
    fsType: xfs
    volumeAttributes:
      linstor.csi.linbit.com/nfs-export: nfs://linstor-csi-nfs.piraeus-datastore.svc:1002/pvc-1
      linstor.csi.linbit.com/nfs-squash: root_squash
      linstor.csi.linbit.com/mount-options: noatime
status: {phase: Bound}
`

// TestSharedVolume checks that a volume gets its own server with the cluster's settings, that its claim gets
// an event with the server's node, and that the server is deleted before the volume.
func TestSharedVolume(t *testing.T) {
	b := newFixture(t, "n1")
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}, spec: {nodeSelector: {disk: fast}, `+
		`nfsServer: {podTemplate: {spec: {containers: [{name: nfs-server, env: [{name: A, value: mine}]}]}}}}}`))
	b.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: adminTokenSecret, Namespace: ns}})
	if _, err := b.storage.ResourceDefinitions.Create(t.Context(),
		api.ResourceDefinitionCreate{ResourceDefinition: &api.ResourceDefinition{Name: "pvc-1"}}); err != nil {
		t.Fatal(err)
	}
	b.create(parseYAML[corev1.PersistentVolume](t, sharedVolume))
	b.create(parseYAML[corev1.PersistentVolume](t,
		`{metadata: {name: other}, spec: {csi: {driver: linstor.csi.linbit.com, volumeHandle: other}}}`))
	r := &Shares{Common: b.Common, APIReader: b.Client}
	reconcileShares := func() {
		t.Helper()
		for _, name := range []string{"pvc-1", "other", "gone"} {
			if _, err := r.Reconcile(t.Context(), request(name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	reconcileShares()
	server := client.ObjectKey{Namespace: ns, Name: "nfs-pvc-1"}
	all := ""
	for _, o := range []client.Object{&appsv1.Deployment{}, &corev1.Service{}, &corev1.PersistentVolumeClaim{},
		&corev1.PersistentVolume{}} {
		key := server
		if _, clusterScoped := o.(*corev1.PersistentVolume); clusterScoped {
			key.Namespace = ""
		}
		if err := b.Get(t.Context(), key, o); err != nil {
			t.Fatal(err)
		}
		text, err := yaml.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "uid: one") {
			t.Errorf("object is not owned by the volume:\n%s", text)
		}
		all += string(text)
	}
	for _, want := range []string{"--volume=pvc-1", "--squash=root_squash", "disk: fast", "value: mine",
		"mountPath: /srv/exports/pvc-1", "type: Recreate",
		"volumeHandle: pvc-1/nfs", "- ReadWriteOncePod", "mount-options: noatime", "fsType: xfs", "storage: 1Gi",
		"port: 12049", manifest.NoDRBDLabel} {
		if !strings.Contains(all, want) {
			t.Errorf("%q is missing from\n%s", want, all)
		}
	}
	if strings.Contains(all, "nfs-export") {
		t.Errorf("the server's volume has the export attribute of a client volume:\n%s", all)
	}

	pod := parseYAML[corev1.Pod](t, `{metadata: {name: p, namespace: piraeus-datastore, labels: {`+manifest.ShareLabel+
		`: nfs-pvc-1}}, spec: {nodeName: n1}, status: {conditions: [{type: Ready, status: "True"}]}}`)
	b.create(pod)
	reconcileShares()
	reconcileShares()
	events := &corev1.EventList{}
	if err := b.List(t.Context(), events, client.InNamespace("shop")); err != nil {
		t.Fatal(err)
	}
	if len(events.Items) != 1 || events.Items[0].Message != "the volume is exported over NFS on node n1" ||
		events.Items[0].InvolvedObject.Name != "pictures" {
		t.Errorf("unexpected events on the claim: %v", events.Items)
	}

	pv := &corev1.PersistentVolume{}
	b.get("pvc-1", pv)
	pv.Status.Phase = corev1.VolumeReleased
	if err := b.Status().Update(t.Context(), pv); err != nil {
		t.Fatal(err)
	}
	reconcileShares()
	if err := b.Get(t.Context(), server, &appsv1.Deployment{}); !apierrors.IsNotFound(err) {
		t.Errorf("the server of a released volume still exists: %v", err)
	}
}
