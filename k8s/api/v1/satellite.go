package v1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// LinstorSatelliteConfiguration says what satellites on some nodes shall be like.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:printcolumn:name="Selector",type="string",JSONPath=".spec.nodeSelector"
// +kubebuilder:printcolumn:name="Applied",type="string",JSONPath=".status.conditions[?(@.type=='Applied')].status"
// +kubebuilder:printcolumn:name="Matched",type="integer",JSONPath=".status.matched"
// +kubebuilder:printcolumn:name="Satellites",type="string",JSONPath=".status.appliedTo",priority=10
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp"
type LinstorSatelliteConfiguration struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// Spec is what is wanted.
	// +optional
	Spec LinstorSatelliteConfigurationSpec `json:"spec,omitempty"`
	// Status is what there is.
	// +optional
	Status LinstorSatelliteConfigurationStatus `json:"status,omitempty"`
}

// LinstorSatelliteConfigurationList is a list of configurations.
//
// +kubebuilder:object:root=true
type LinstorSatelliteConfigurationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LinstorSatelliteConfiguration `json:"items"`
}

// LinstorSatelliteConfigurationSpec selects nodes and says what their satellites are like.
type LinstorSatelliteConfigurationSpec struct {
	// NodeSelector selects the nodes.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// NodeAffinity selects among them.
	// +optional
	NodeAffinity *corev1.NodeSelector `json:"nodeAffinity,omitempty"`

	SatelliteSettings `json:",inline"`
	// PodTemplate is merged over that of the satellite.
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	// +optional
	PodTemplate *runtime.RawExtension `json:"podTemplate,omitempty"`
}

// SatelliteSettings are what configurations and satellites have in common.
type SatelliteSettings struct {
	// Properties of the node in the storage cluster.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=256
	// +optional
	Properties []NodeProperty `json:"properties,omitempty"`
	// StoragePools of the node.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=64
	// +optional
	StoragePools []StoragePool `json:"storagePools,omitempty"`
	// Patches of the objects that the operator makes for the satellite.
	// +optional
	Patches []Patch `json:"patches,omitempty"`
	// InternalTLS protects the link to the controller with certificates of your own.
	// +nullable
	// +optional
	InternalTLS *InternalTLS `json:"internalTLS,omitempty"`
	// IPFamilies are those that replication uses.
	// +kubebuilder:validation:items:Enum=IPv4;IPv6
	// +optional
	IPFamilies []corev1.IPFamily `json:"ipFamilies,omitempty"`
	// DeletionPolicy says what becomes of the node in the storage cluster when the satellite
	// goes: Retain keeps it, Evacuate moves its replicas away first, Delete forgets it.
	// +kubebuilder:validation:Enum=Evacuate;Retain;Delete
	// +optional
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
	// EvacuationStrategy says how long to wait for pods to move before the replicas do.
	// +optional
	EvacuationStrategy *EvacuationStrategy `json:"evacuationStrategy,omitempty"`
	// ResourceNameSuffixSeparator stands between the satellite's name and those of its objects.
	// +optional
	ResourceNameSuffixSeparator string `json:"resourceNameSuffixSeparator,omitempty"`
}

// EvacuationStrategy are times; 0 skips the step.
type EvacuationStrategy struct {
	// AttachedVolumeReattachTimeout is for volumes that are in use.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="give a duration such as 5m"
	// +optional
	AttachedVolumeReattachTimeout *metav1.Duration `json:"attachedVolumeReattachTimeout,omitempty"`
	// UnattachedVolumeAttachTimeout is for the others.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="give a duration such as 5m"
	// +optional
	UnattachedVolumeAttachTimeout *metav1.Duration `json:"unattachedVolumeAttachTimeout,omitempty"`
}

// StoragePool is a place for volumes. Exactly one kind is set.
//
// +kubebuilder:validation:XValidation:rule="[has(self.lvmPool), has(self.lvmThinPool), has(self.filePool), has(self.fileThinPool), has(self.zfsPool), has(self.zfsThinPool)].exists_one(set, set)",message="set exactly one of lvmPool, lvmThinPool, filePool, fileThinPool, zfsPool, zfsThinPool"
// +kubebuilder:validation:XValidation:rule="!has(self.source) || !(has(self.filePool) || has(self.fileThinPool))",message="a pool of files is not made from devices; remove source"
// +kubebuilder:validation:XValidation:rule="has(self.lvmPool) == has(oldSelf.lvmPool) && has(self.lvmThinPool) == has(oldSelf.lvmThinPool) && has(self.filePool) == has(oldSelf.filePool) && has(self.fileThinPool) == has(oldSelf.fileThinPool) && has(self.zfsPool) == has(oldSelf.zfsPool) && has(self.zfsThinPool) == has(oldSelf.zfsThinPool)",message="the kind cannot be changed, since volumes may be in the pool; add a pool with a new name"
type StoragePool struct {
	// Name of the pool.
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9][A-Za-z0-9_-]{1,46}[A-Za-z0-9]$`
	Name string `json:"name"`
	// Properties of the pool.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=256
	// +optional
	Properties []NodeProperty `json:"properties,omitempty"`
	// Source is what the pool is made from if it is not there.
	// +optional
	Source *PoolSource `json:"source,omitempty"`
	// LvmPool is a volume group.
	// +optional
	LvmPool *LvmPool `json:"lvmPool,omitempty"`
	// LvmThinPool is a thin pool in a volume group.
	// +optional
	LvmThinPool *LvmThinPool `json:"lvmThinPool,omitempty"`
	// FilePool is a directory with files of full size.
	// +optional
	FilePool *FilePool `json:"filePool,omitempty"`
	// FileThinPool is a directory with files that take what is written.
	// +optional
	FileThinPool *FilePool `json:"fileThinPool,omitempty"`
	// ZfsPool is a zpool.
	// +optional
	ZfsPool *ZfsPool `json:"zfsPool,omitempty"`
	// ZfsThinPool is a zpool whose volumes take what is written.
	// +optional
	ZfsThinPool *ZfsPool `json:"zfsThinPool,omitempty"`
}

// PoolSource are devices without content.
type PoolSource struct {
	// HostDevices are paths below /dev.
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=255
	// +kubebuilder:validation:items:Pattern=`^/dev(/[^/.\s][^/\s]*)+$`
	// +listType=set
	// +optional
	HostDevices []string `json:"hostDevices,omitempty"`
}

// LvmPool names a volume group.
//
// +kubebuilder:validation:XValidation:rule="has(self.volumeGroup) ? has(oldSelf.volumeGroup) && self.volumeGroup == oldSelf.volumeGroup : !has(oldSelf.volumeGroup)",message="volumeGroup cannot be changed, since volumes may be in the pool; add a pool with a new name"
type LvmPool struct {
	// VolumeGroup is the pool's name if it is not set.
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$`
	// +optional
	VolumeGroup string `json:"volumeGroup,omitempty"`

	VolumeGroupArguments `json:",inline"`
}

// VolumeGroupArguments are options for making a volume group.
type VolumeGroupArguments struct {
	// PhysicalVolumeCreateArguments are given to pvcreate when the pool is made from devices.
	// +optional
	PhysicalVolumeCreateArguments []string `json:"physicalVolumeCreateArguments,omitempty"`
	// VolumeGroupCreateArguments are given to vgcreate when the pool is made from devices.
	// +optional
	VolumeGroupCreateArguments []string `json:"volumeGroupCreateArguments,omitempty"`
}

// LvmThinPool names a thin pool.
//
// +kubebuilder:validation:XValidation:rule="has(self.volumeGroup) ? has(oldSelf.volumeGroup) && self.volumeGroup == oldSelf.volumeGroup : !has(oldSelf.volumeGroup)",message="volumeGroup cannot be changed, since volumes may be in the pool; add a pool with a new name"
// +kubebuilder:validation:XValidation:rule="has(self.thinPool) ? has(oldSelf.thinPool) && self.thinPool == oldSelf.thinPool : !has(oldSelf.thinPool)",message="thinPool cannot be changed, since volumes may be in the pool; add a pool with a new name"
type LvmThinPool struct {
	// VolumeGroup is linstor_ and the thin pool's name if it is not set.
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$`
	// +optional
	VolumeGroup string `json:"volumeGroup,omitempty"`
	// ThinPool is the pool's name if it is not set.
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$`
	// +optional
	ThinPool string `json:"thinPool,omitempty"`
	// LogicalVolumeCreateArguments are given to lvcreate when the pool is made from devices.
	// +optional
	LogicalVolumeCreateArguments []string `json:"logicalVolumeCreateArguments,omitempty"`

	VolumeGroupArguments `json:",inline"`
}

// FilePool names a directory.
//
// +kubebuilder:validation:XValidation:rule="has(self.directory) ? has(oldSelf.directory) && self.directory == oldSelf.directory : !has(oldSelf.directory)",message="directory cannot be changed, since volumes may be in the pool; add a pool with a new name"
type FilePool struct {
	// Directory is /var/lib/linstor-pools/NAME if it is not set.
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="self == '' || self.matches('^(/[^/]+)+$') && !self.matches('/[.][.]?(/|$)')",message="give an absolute path without . and .., such as /var/lib/linstor-pools/pool1"
	// +optional
	Directory string `json:"directory,omitempty"`
}

// ZfsPool names a zpool.
//
// +kubebuilder:validation:XValidation:rule="has(self.zPool) ? has(oldSelf.zPool) && self.zPool == oldSelf.zPool : !has(oldSelf.zPool)",message="zPool cannot be changed, since volumes may be in the pool; add a pool with a new name"
type ZfsPool struct {
	// ZPool is the pool's name if it is not set.
	// +kubebuilder:validation:MaxLength=255
	// +optional
	ZPool string `json:"zPool,omitempty"`
	// ZpoolCreateArguments are given to zpool create when the pool is made from devices.
	// +optional
	ZpoolCreateArguments []string `json:"zpoolCreateArguments,omitempty"`
}

// LinstorSatelliteConfigurationStatus tells where a configuration holds.
type LinstorSatelliteConfigurationStatus struct {
	Conditions `json:",inline"`
	// Matched is the number of satellites.
	// +optional
	Matched int64 `json:"matched,omitempty"`
	// AppliedTo are their names.
	// +optional
	AppliedTo []string `json:"appliedTo,omitempty"`
}

// LinstorSatellite is the storage of a node. The operator makes it.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:printcolumn:name="Connected",type="string",JSONPath=".status.conditions[?(@.type=='Available')].status"
// +kubebuilder:printcolumn:name="Configured",type="string",JSONPath=".status.conditions[?(@.type=='Configured')].status"
// +kubebuilder:printcolumn:name="Applied Configurations",type="string",JSONPath=".metadata.annotations.piraeus\\.io/applied-configurations",priority=10
// +kubebuilder:printcolumn:name="Deletion Policy",type="string",JSONPath=".spec.deletionPolicy"
// +kubebuilder:printcolumn:name="Used Capacity",type="string",JSONPath=".status.capacity"
// +kubebuilder:printcolumn:name="Volumes",type="integer",JSONPath=".status.numberOfVolumes"
// +kubebuilder:printcolumn:name="Snapshots",type="integer",JSONPath=".status.numberOfSnapshots"
// +kubebuilder:printcolumn:name="Storage Providers",type="string",JSONPath=".status.storageProviders",priority=10
// +kubebuilder:printcolumn:name="Device Layers",type="string",JSONPath=".status.deviceLayers",priority=10
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp"
type LinstorSatellite struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// Spec is what is wanted.
	// +optional
	Spec LinstorSatelliteSpec `json:"spec,omitempty"`
	// Status is what there is.
	// +optional
	Status LinstorSatelliteStatus `json:"status,omitempty"`
}

// LinstorSatelliteList is a list of satellites.
//
// +kubebuilder:object:root=true
type LinstorSatelliteList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LinstorSatellite `json:"items"`
}

// LinstorSatelliteSpec is what all configurations of a node say together.
type LinstorSatelliteSpec struct {
	// ClusterRef is the cluster that the satellite is part of.
	ClusterRef ClusterReference `json:"clusterRef"`
	// Repository is where images come from, instead of the usual one.
	// +optional
	Repository string `json:"repository,omitempty"`

	SatelliteSettings `json:",inline"`
}

// ClusterReference names a cluster and how its controller is reached.
type ClusterReference struct {
	// Name of the LinstorCluster.
	// +optional
	Name string `json:"name,omitempty"`
	// ClientSecretName is the secret with the certificate for the API.
	// +optional
	ClientSecretName string `json:"clientSecretName,omitempty"`
	// CAReference is the authority of the API's certificate.
	// +optional
	CAReference *CAReference `json:"caReference,omitempty"`
	// ExternalController is used instead of one in the cluster.
	// +optional
	ExternalController *ExternalController `json:"externalController,omitempty"`
}

// LinstorSatelliteStatus is what there is on the node.
type LinstorSatelliteStatus struct {
	Conditions `json:",inline"`
	Usage      `json:",inline"`
	// StorageProviders that the node supports.
	// +optional
	StorageProviders []string `json:"storageProviders,omitempty"`
	// DeviceLayers that the node supports.
	// +optional
	DeviceLayers []string `json:"deviceLayers,omitempty"`
}
