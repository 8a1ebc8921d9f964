package plan

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	api "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

func TestCheckVolumesKnown(t *testing.T) {
	var volumes []corev1.PersistentVolume
	for _, v := range [][3]string{
		{"known", handle.Driver, "Bound"}, {"known/nfs", handle.Driver, "Bound"}, {"known/1", handle.Driver, "Bound"},
		{"released", handle.Driver, "Released"}, {"foreign", "ebs.csi.aws.com", "Bound"},
		{"lost", handle.Driver, "Bound"},
	} {
		var pv corev1.PersistentVolume
		pv.Name, pv.Status.Phase = v[0], corev1.PersistentVolumePhase(v[2])
		pv.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: v[1], VolumeHandle: v[0]}
		volumes = append(volumes, pv)
	}
	if err := CheckVolumesKnown(volumes, []api.ResourceDefinition{{Name: "KNOWN"}}); err == nil ||
		!strings.Contains(err.Error(), "(lost)") {
		t.Errorf(`got %v, want an error that names only the volume "lost"`, err)
	}
}

func TestCheckSnapshotsIntact(t *testing.T) {
	err := CheckSnapshotsIntact([]api.Snapshot{
		{Name: "good", ResourceName: "db", Flags: []string{"SUCCESSFUL"}},
		{Name: "deleted", ResourceName: "db", Flags: []string{"FAILED_DEPLOYMENT", "DELETE"}},
		{Name: "lost", ResourceName: "db", Flags: []string{"FAILED_DEPLOYMENT"}},
	})
	if err == nil || !strings.Contains(err.Error(), "(lost of db)") {
		t.Errorf(`got %v, want an error that names only the snapshot "lost"`, err)
	}
}
