package v1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// LinstorSatelliteConfiguration configures the satellites on a set of nodes.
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

	// Spec is the desired configuration.
	// +optional
	Spec LinstorSatelliteConfigurationSpec `json:"spec,omitempty"`
	// Status is the observed state of the configuration.
	// +optional
	Status LinstorSatelliteConfigurationStatus `json:"status,omitempty"`
}

// LinstorSatelliteConfigurationList is a list of LinstorSatelliteConfiguration objects.
//
// +kubebuilder:object:root=true
type LinstorSatelliteConfigurationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LinstorSatelliteConfiguration `json:"items"`
}

// LinstorSatelliteConfigurationSpec selects nodes and holds the settings for their satellites.
type LinstorSatelliteConfigurationSpec struct {
	// NodeSelector selects the nodes to which the configuration applies.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// NodeAffinity further restricts the nodes that nodeSelector selects.
	// +optional
	NodeAffinity *corev1.NodeSelector `json:"nodeAffinity,omitempty"`

	SatelliteSettings `json:",inline"`
	// PodTemplate is merged into the pod template of the satellite.
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	// +optional
	PodTemplate *runtime.RawExtension `json:"podTemplate,omitempty"`
}

// SatelliteSettings holds the fields that LinstorSatelliteConfiguration and LinstorSatellite have in common.
type SatelliteSettings struct {
	// Properties are set on the node in the storage cluster.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=256
	// +optional
	Properties []NodeProperty `json:"properties,omitempty"`
	// StoragePools are the storage pools of the node.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=64
	// +optional
	StoragePools []StoragePool `json:"storagePools,omitempty"`
	// Patches are applied to the objects that the operator creates for the satellite.
	// +optional
	Patches []Patch `json:"patches,omitempty"`
	// InternalTLS secures the connection to the controller with user-provided certificates.
	// +nullable
	// +optional
	InternalTLS *InternalTLS `json:"internalTLS,omitempty"`
	// IPFamilies lists the IP families used for replication.
	// +kubebuilder:validation:items:Enum=IPv4;IPv6
	// +optional
	IPFamilies []corev1.IPFamily `json:"ipFamilies,omitempty"`
	// DeletionPolicy determines what happens to the node in the storage cluster when the satellite is
	// deleted. Retain keeps the node, Evacuate moves its replicas to other nodes first, and Delete removes it
	// without an evacuation.
	// +kubebuilder:validation:Enum=Evacuate;Retain;Delete
	// +optional
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
	// EvacuationStrategy sets how long an evacuation waits for pods to move before it moves the replicas.
	// +optional
	EvacuationStrategy *EvacuationStrategy `json:"evacuationStrategy,omitempty"`
	// ResourceNameSuffixSeparator separates the name of each generated object from the satellite's name,
	// which is its suffix.
	// +optional
	ResourceNameSuffixSeparator string `json:"resourceNameSuffixSeparator,omitempty"`
}

// EvacuationStrategy holds the timeouts of an evacuation. A timeout of 0 skips the step.
type EvacuationStrategy struct {
	// AttachedVolumeReattachTimeout is how long to wait for a volume that is in use to be attached on another
	// node.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="specify a duration such as 5m"
	// +optional
	AttachedVolumeReattachTimeout *metav1.Duration `json:"attachedVolumeReattachTimeout,omitempty"`
	// UnattachedVolumeAttachTimeout is how long to wait for a volume that is not in use to be attached on
	// another node.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="specify a duration such as 5m"
	// +optional
	UnattachedVolumeAttachTimeout *metav1.Duration `json:"unattachedVolumeAttachTimeout,omitempty"`
}

// StoragePool describes a storage pool. Exactly one pool type must be set.
//
// +kubebuilder:validation:XValidation:rule="[has(self.lvmPool), has(self.lvmThinPool), has(self.filePool), has(self.fileThinPool), has(self.zfsPool), has(self.zfsThinPool)].exists_one(set, set)",message="set exactly one of lvmPool, lvmThinPool, filePool, fileThinPool, zfsPool, zfsThinPool"
// +kubebuilder:validation:XValidation:rule="!has(self.source) || !(has(self.filePool) || has(self.fileThinPool))",message="a file pool cannot be created from devices; remove source"
// +kubebuilder:validation:XValidation:rule="has(self.lvmPool) == has(oldSelf.lvmPool) && has(self.lvmThinPool) == has(oldSelf.lvmThinPool) && has(self.filePool) == has(oldSelf.filePool) && has(self.fileThinPool) == has(oldSelf.fileThinPool) && has(self.zfsPool) == has(oldSelf.zfsPool) && has(self.zfsThinPool) == has(oldSelf.zfsThinPool)",message="the pool type cannot be changed, because the pool may contain volumes; add a pool with a new name"
type StoragePool struct {
	// Name is the name of the storage pool.
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9][A-Za-z0-9_-]{1,46}[A-Za-z0-9]$`
	Name string `json:"name"`
	// Properties are set on the storage pool.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=256
	// +optional
	Properties []NodeProperty `json:"properties,omitempty"`
	// Source lists the devices from which the pool is created if it does not exist.
	// +optional
	Source *PoolSource `json:"source,omitempty"`
	// LvmPool configures a pool on an LVM volume group.
	// +optional
	LvmPool *LvmPool `json:"lvmPool,omitempty"`
	// LvmThinPool configures a pool on an LVM thin pool.
	// +optional
	LvmThinPool *LvmThinPool `json:"lvmThinPool,omitempty"`
	// FilePool configures a pool of fully allocated files in a directory.
	// +optional
	FilePool *FilePool `json:"filePool,omitempty"`
	// FileThinPool configures a pool of sparse files in a directory.
	// +optional
	FileThinPool *FilePool `json:"fileThinPool,omitempty"`
	// ZfsPool configures a pool of fully reserved volumes in a zpool.
	// +optional
	ZfsPool *ZfsPool `json:"zfsPool,omitempty"`
	// ZfsThinPool configures a pool of sparse volumes in a zpool.
	// +optional
	ZfsThinPool *ZfsPool `json:"zfsThinPool,omitempty"`
}

// PoolSource lists the empty devices from which a pool is created.
type PoolSource struct {
	// HostDevices are device paths below /dev.
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=255
	// +kubebuilder:validation:items:Pattern=`^/dev(/[^/.\s][^/\s]*)+$`
	// +listType=set
	// +optional
	HostDevices []string `json:"hostDevices,omitempty"`
	// RaidLevel makes a new LVM pool redundant across its devices, which must have the same size.
	// +kubebuilder:validation:Enum=JBOD;RAID1;RAID5;RAID6;RAID10
	// +optional
	RaidLevel string `json:"raidLevel,omitempty"`
}

// LvmPool is a storage pool on an LVM volume group.
//
// +kubebuilder:validation:XValidation:rule="has(self.volumeGroup) ? has(oldSelf.volumeGroup) && self.volumeGroup == oldSelf.volumeGroup : !has(oldSelf.volumeGroup)",message="volumeGroup cannot be changed, because the pool may contain volumes; add a pool with a new name"
type LvmPool struct {
	// VolumeGroup is the name of the volume group. It defaults to the name of the storage pool.
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$`
	// +optional
	VolumeGroup string `json:"volumeGroup,omitempty"`

	VolumeGroupArguments `json:",inline"`
}

// VolumeGroupArguments holds additional arguments for creating a volume group.
type VolumeGroupArguments struct {
	// PhysicalVolumeCreateArguments are passed to pvcreate when the pool is created from devices.
	// +optional
	PhysicalVolumeCreateArguments []string `json:"physicalVolumeCreateArguments,omitempty"`
	// VolumeGroupCreateArguments are passed to vgcreate when the pool is created from devices.
	// +optional
	VolumeGroupCreateArguments []string `json:"volumeGroupCreateArguments,omitempty"`
}

// LvmThinPool is a storage pool on an LVM thin pool.
//
// +kubebuilder:validation:XValidation:rule="has(self.volumeGroup) ? has(oldSelf.volumeGroup) && self.volumeGroup == oldSelf.volumeGroup : !has(oldSelf.volumeGroup)",message="volumeGroup cannot be changed, because the pool may contain volumes; add a pool with a new name"
// +kubebuilder:validation:XValidation:rule="has(self.thinPool) ? has(oldSelf.thinPool) && self.thinPool == oldSelf.thinPool : !has(oldSelf.thinPool)",message="thinPool cannot be changed, because the pool may contain volumes; add a pool with a new name"
type LvmThinPool struct {
	// VolumeGroup is the name of the volume group. It defaults to "linstor_" followed by the name of the thin
	// pool.
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$`
	// +optional
	VolumeGroup string `json:"volumeGroup,omitempty"`
	// ThinPool is the name of the thin pool. It defaults to the name of the storage pool.
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$`
	// +optional
	ThinPool string `json:"thinPool,omitempty"`
	// LogicalVolumeCreateArguments are passed to lvcreate when the pool is created from devices.
	// +optional
	LogicalVolumeCreateArguments []string `json:"logicalVolumeCreateArguments,omitempty"`

	VolumeGroupArguments `json:",inline"`
}

// FilePool is a storage pool in a directory.
//
// +kubebuilder:validation:XValidation:rule="has(self.directory) ? has(oldSelf.directory) && self.directory == oldSelf.directory : !has(oldSelf.directory)",message="directory cannot be changed, because the pool may contain volumes; add a pool with a new name"
type FilePool struct {
	// Directory holds the volume files. It defaults to /var/lib/linstor-pools/NAME.
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="self == '' || self.matches('^(/[^/]+)+$') && !self.matches('/[.][.]?(/|$)')",message="specify an absolute path without . and .., such as /var/lib/linstor-pools/pool1"
	// +optional
	Directory string `json:"directory,omitempty"`
}

// ZfsPool is a storage pool on a zpool.
//
// +kubebuilder:validation:XValidation:rule="has(self.zPool) ? has(oldSelf.zPool) && self.zPool == oldSelf.zPool : !has(oldSelf.zPool)",message="zPool cannot be changed, because the pool may contain volumes; add a pool with a new name"
type ZfsPool struct {
	// ZPool is the name of the zpool. It defaults to the name of the storage pool.
	// +kubebuilder:validation:MaxLength=255
	// +optional
	ZPool string `json:"zPool,omitempty"`
	// ZpoolCreateArguments are passed to zpool create when the pool is created from devices.
	// +optional
	ZpoolCreateArguments []string `json:"zpoolCreateArguments,omitempty"`
}

// LinstorSatelliteConfigurationStatus reports the satellites to which a configuration applies.
type LinstorSatelliteConfigurationStatus struct {
	Conditions `json:",inline"`
	// Matched is the number of satellites to which the configuration applies.
	// +optional
	Matched int64 `json:"matched,omitempty"`
	// AppliedTo lists the names of the satellites to which the configuration applies.
	// +optional
	AppliedTo []string `json:"appliedTo,omitempty"`
}

// LinstorSatellite describes the satellite on one node. The operator creates it.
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

	// Spec is the desired state of the satellite.
	// +optional
	Spec LinstorSatelliteSpec `json:"spec,omitempty"`
	// Status is the observed state of the satellite.
	// +optional
	Status LinstorSatelliteStatus `json:"status,omitempty"`
}

// LinstorSatelliteList is a list of LinstorSatellite objects.
//
// +kubebuilder:object:root=true
type LinstorSatelliteList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LinstorSatellite `json:"items"`
}

// LinstorSatelliteSpec is the result of merging all configurations that apply to a node.
type LinstorSatelliteSpec struct {
	// ClusterRef refers to the cluster that the satellite belongs to.
	ClusterRef ClusterReference `json:"clusterRef"`
	// Repository overrides the default repository of the container images.
	// +optional
	Repository string `json:"repository,omitempty"`

	SatelliteSettings `json:",inline"`
}

// ClusterReference names a cluster and describes how to reach its controller.
type ClusterReference struct {
	// Name is the name of the LinstorCluster.
	// +optional
	Name string `json:"name,omitempty"`
	// ClientSecretName names the secret with the client certificate for the API.
	// +optional
	ClientSecretName string `json:"clientSecretName,omitempty"`
	// CAReference names the certificate authority that signs the API server's certificate.
	// +optional
	CAReference *CAReference `json:"caReference,omitempty"`
	// ExternalController selects an existing controller instead of the controller in the cluster.
	// +optional
	ExternalController *ExternalController `json:"externalController,omitempty"`
}

// LinstorSatelliteStatus is the observed state of a LinstorSatellite.
type LinstorSatelliteStatus struct {
	Conditions `json:",inline"`
	Usage      `json:",inline"`
	// StorageProviders lists the storage providers that the node supports.
	// +optional
	StorageProviders []string `json:"storageProviders,omitempty"`
	// DeviceLayers lists the device layers that the node supports.
	// +optional
	DeviceLayers []string `json:"deviceLayers,omitempty"`
}
