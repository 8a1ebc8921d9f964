package plan

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	api "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// maxNamedVolumes limits the length of the condition's message.
const maxNamedVolumes = 10

// CheckVolumesKnown returns an error that names the driver's bound persistent volumes without a resource
// definition. This can happen after an older database is restored.
func CheckVolumesKnown(volumes []corev1.PersistentVolume, definitions []api.ResourceDefinition) error {
	known := map[string]bool{}
	for _, d := range definitions {
		known[strings.ToLower(d.Name)] = true
	}
	var unknown []string
	for _, pv := range volumes {
		csi := pv.Spec.CSI
		if csi == nil || csi.Driver != handle.Driver || pv.Status.Phase != corev1.VolumeBound {
			continue
		}
		if !known[strings.ToLower(handle.Resource(csi.VolumeHandle))] {
			unknown = append(unknown, pv.Name)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	slices.Sort(unknown)
	return fmt.Errorf("the controller's database has no definition for %d persistent volumes (%s), "+
		"so they cannot be attached again; "+
		"run 'kubectl linstor recover', import a newer database backup, "+
		"or copy the data out of the pods that still have them mounted",
		len(unknown), strings.Join(unknown[:min(len(unknown), maxNamedVolumes)], ", "))
}

// CheckSnapshotsIntact returns an error that names the snapshots whose data is missing on all of their nodes.
func CheckSnapshotsIntact(snapshots []api.Snapshot) error {
	var lost []string
	for _, s := range snapshots {
		if slices.Contains(s.Flags, "FAILED_DEPLOYMENT") && !slices.Contains(s.Flags, "DELETE") {
			lost = append(lost, s.Name+" of "+s.ResourceName)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	slices.Sort(lost)
	return fmt.Errorf("the data of %d snapshots is missing from the nodes (%s), although Kubernetes shows them as "+
		"ready; restore their storage, or delete the VolumeSnapshots whose UIDs are in these names",
		len(lost), strings.Join(lost[:min(len(lost), maxNamedVolumes)], ", "))
}
