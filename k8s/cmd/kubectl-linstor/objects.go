package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/affinity"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
)

// parseRecord returns the persistent volume of an entry of the trash, for the claim newName if that is set.
func parseRecord(e v1.TrashEntry, newName string) (*record.Volume, error) {
	pv := &record.Volume{}
	if json.Unmarshal([]byte(e.AuxProps[record.PropVolume]), pv) != nil {
		return nil, fmt.Errorf("the trash has no record of the persistent volume of resource %s; restore it with "+
			"'kubectl linstor trash restore %s', and create a persistent volume with that volumeHandle",
			e.ResourceName, e.ResourceName)
	}
	// The record is not trusted to choose the driver, the data or the namespace.
	pv.Spec.CSI.Driver, pv.Spec.CSI.Handle = handle.Driver, e.ResourceName
	namespace, name, _ := strings.Cut(v1.ClaimOf(e.AuxProps), "/")
	pv.Spec.ClaimRef.Namespace, pv.Spec.ClaimRef.Name = namespace, cmp.Or(newName, name)
	return pv, nil
}

// volumeObject returns a persistent volume that is reserved for its claim, and that the driver deletes with it.
func volumeObject(from *record.Volume, replicas []access.Segments) (*corev1.PersistentVolume, error) {
	pv := &corev1.PersistentVolume{}
	text, err := json.Marshal(from)
	if err := cmp.Or(err, json.Unmarshal(text, pv)); err != nil {
		return nil, fmt.Errorf("the record of persistent volume %s is invalid: %w", from.Metadata.Name, err)
	}
	pv.APIVersion, pv.Kind = "v1", "PersistentVolume"
	pv.Annotations = map[string]string{"pv.kubernetes.io/provisioned-by": handle.Driver}
	pv.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimDelete
	// The affinity controller widens the fallback according to the storage class.
	policy, err := affinity.Policy(pv, func() (access.Policy, error) { return access.Local(), nil })
	if err != nil {
		return nil, err
	}
	pv.Spec.NodeAffinity = affinity.Desired(policy, replicas)
	return pv, nil
}

func claimObject(pv *record.Volume) map[string]any {
	return map[string]any{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": pv.Spec.ClaimRef,
		"spec": map[string]any{
			"volumeName":                pv.Metadata.Name,
			"storageClassName":          pv.Spec.StorageClass,
			"volumeAttributesClassName": pv.Spec.AttributesClass,
			"volumeMode":                pv.Spec.VolumeMode,
			"accessModes":               pv.Spec.AccessModes,
			"resources":                 map[string]any{"requests": pv.Spec.Capacity},
		}}
}
