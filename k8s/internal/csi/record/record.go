// Package record defines what the driver stores in the properties of a resource definition, so that a claim can be
// restored from the trash.
//
// The package performs no I/O.
package record

// Properties of a resource definition.
const (
	// PropStarted is set on volumes that the driver is creating or has created.
	PropStarted = "Aux/csi-provisioning-begun-by"
	// PropCompleted is set on volumes that are complete and have been returned to Kubernetes.
	PropCompleted = "Aux/csi-provisioning-completed-by"
	// PropDeleted is set on deleted volumes of which only snapshots remain.
	PropDeleted = "Aux/csi-volume-deleted"
	// PropVolume holds a Volume in JSON, from the deletion of a persistent volume until its restore is complete.
	PropVolume = "Aux/csi-persistent-volume"
)

// Volume holds the parts of a persistent volume that are restored, in the structure of the original. Users without
// any permission in Kubernetes may be able to write the property, so it has no other volume sources and no secrets.
type Volume struct {
	Metadata struct {
		Name string `json:"name"`
	} `json:"metadata"`
	Spec struct {
		AccessModes     []string          `json:"accessModes"`
		Capacity        map[string]string `json:"capacity"`
		StorageClass    string            `json:"storageClassName"`
		AttributesClass *string           `json:"volumeAttributesClassName,omitempty"`
		VolumeMode      *string           `json:"volumeMode,omitempty"`
		MountOptions    []string          `json:"mountOptions,omitempty"`
		ClaimRef        struct {
			Namespace string `json:"namespace"`
			Name      string `json:"name"`
		} `json:"claimRef"`
		CSI struct {
			Driver     string            `json:"driver"`
			Handle     string            `json:"volumeHandle"`
			FSType     string            `json:"fsType,omitempty"`
			Attributes map[string]string `json:"volumeAttributes,omitempty"`
		} `json:"csi"`
	} `json:"spec"`
}
