package plan

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	api "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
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

// UnfinishedVolumes returns the definitions that the driver has begun to create for a claim, and that have no
// persistent volume.
func UnfinishedVolumes(volumes []corev1.PersistentVolume, all []api.ResourceDefinition) (out []api.ResourceDefinition) {
	for _, d := range all {
		isBegun := d.Props[record.PropStarted] != "" && api.ClaimOf(d.Props) != ""
		hasEnded := d.Props[record.PropCompleted] != "" || d.Props[record.PropDeleted] != "" ||
			slices.Contains(d.Flags, "DELETE")
		refersToIt := func(pv corev1.PersistentVolume) bool {
			return pv.Spec.CSI != nil && strings.EqualFold(handle.Resource(pv.Spec.CSI.VolumeHandle), d.Name)
		}
		if isBegun && !hasEnded && !slices.ContainsFunc(volumes, refersToIt) {
			out = append(out, d)
		}
	}
	return out
}

// IsAbandoned reports whether nothing will complete an unfinished volume. claimUID belongs to the claim that now has
// the recorded name, and is empty if there is none. A volume named after another UID was meant for an earlier claim.
func IsAbandoned(d api.ResourceDefinition, claimUID string) bool {
	uid, isNamedByUID := strings.CutPrefix(d.Name, "pvc-")
	return claimUID == "" || (isNamedByUID && len(uid) == len(claimUID) && uid != claimUID)
}

// CheckVolumesClaimed returns an error that names the abandoned volumes. The provisioner keeps no record of a request,
// so it forgets one if it is restarted and the claim is deleted.
func CheckVolumesClaimed(abandoned []string) error {
	if len(abandoned) == 0 {
		return nil
	}
	return fmt.Errorf("the claims of %d volumes (%s) were deleted before the volumes were complete; "+
		"if they are still listed after ten minutes, delete each with "+
		"'kubectl linstor resource-definition delete NAME'",
		len(abandoned), strings.Join(abandoned[:min(len(abandoned), maxNamedVolumes)], ", "))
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
