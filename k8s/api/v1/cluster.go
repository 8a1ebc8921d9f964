package v1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// LinstorCluster describes a storage cluster: its controller, its satellites and the CSI driver.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:printcolumn:name="Available",type="string",JSONPath=".status.conditions[?(@.type=='Available')].status",description="Whether the controller is reachable"
// +kubebuilder:printcolumn:name="Configured",type="string",JSONPath=".status.conditions[?(@.type=='Configured')].status",description="Whether the cluster settings are applied to the controller"
// +kubebuilder:printcolumn:name="Version",type="string",JSONPath=".status.version",priority=10
// +kubebuilder:printcolumn:name="Satellites",type="string",JSONPath=".status.satellites"
// +kubebuilder:printcolumn:name="Used Capacity",type="string",JSONPath=".status.capacity"
// +kubebuilder:printcolumn:name="Volumes",type="integer",JSONPath=".status.numberOfVolumes"
// +kubebuilder:printcolumn:name="Snapshots",type="integer",JSONPath=".status.numberOfSnapshots",priority=10
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp"
type LinstorCluster struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// Spec is the desired state of the cluster.
	// +optional
	Spec LinstorClusterSpec `json:"spec,omitempty"`
	// Status is the observed state of the cluster.
	// +optional
	Status LinstorClusterStatus `json:"status,omitempty"`
}

// LinstorClusterList is a list of LinstorCluster objects.
//
// +kubebuilder:object:root=true
type LinstorClusterList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LinstorCluster `json:"items"`
}

// LinstorClusterSpec is the desired state of a LinstorCluster.
type LinstorClusterSpec struct {
	// Repository overrides the default repository of all container images.
	// +optional
	Repository string `json:"repository,omitempty"`
	// NodeSelector restricts the nodes that provide and use storage.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// NodeAffinity further restricts the nodes that nodeSelector selects.
	// +optional
	NodeAffinity *corev1.NodeSelector `json:"nodeAffinity,omitempty"`
	// Tolerations apply to all pods that run on the storage nodes.
	// +optional
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`
	// Properties are set on the controller.
	// +listType=map
	// +listMapKey=name
	// +optional
	Properties []Property `json:"properties,omitempty"`
	// Patches are applied to the objects that the operator creates for the cluster.
	// +optional
	Patches []Patch `json:"patches,omitempty"`
	// LinstorPassphraseSecret names a secret with the key MASTER_PASSPHRASE. The passphrase protects the keys
	// of encrypted volumes.
	// +optional
	LinstorPassphraseSecret string `json:"linstorPassphraseSecret,omitempty"`
	// ExternalController selects an existing controller instead of deploying a controller in the cluster.
	// +optional
	ExternalController *ExternalController `json:"externalController,omitempty"`
	// Controller configures the storage controller.
	// +optional
	Controller *Component `json:"controller,omitempty"`
	// CSIController configures the CSI controller, which creates and attaches volumes.
	// +optional
	CSIController *Component `json:"csiController,omitempty"`
	// CSINode configures the CSI node plugin, which mounts volumes on every node.
	// +optional
	CSINode *Component `json:"csiNode,omitempty"`
	// HighAvailabilityController configures the component that evicts pods from nodes that have lost their
	// storage.
	// +optional
	HighAvailabilityController *Component `json:"highAvailabilityController,omitempty"`
	// AffinityController configures the component that updates the node affinity of persistent volumes when
	// their replicas move.
	// +optional
	AffinityController *Component `json:"affinityController,omitempty"`
	// NFSServer configures the NFS servers that export a volume to several nodes.
	// +optional
	NFSServer *Component `json:"nfsServer,omitempty"`
	// InternalTLS secures the connections to the satellites with user-provided certificates.
	// +nullable
	// +optional
	InternalTLS *InternalTLS `json:"internalTLS,omitempty"`
	// APITLS secures the API with TLS certificates.
	// +nullable
	// +optional
	APITLS *APITLS `json:"apiTLS,omitempty"`
	// MaxConcurrentEvacuations limits how many nodes are evacuated at the same time. 0 means no limit.
	// +kubebuilder:validation:Minimum=0
	// +optional
	MaxConcurrentEvacuations int32 `json:"maxConcurrentEvacuations,omitempty"`
}

// ExternalController is a controller that runs outside the Kubernetes cluster.
type ExternalController struct {
	// URL is the address of the controller. Separate several URLs with commas.
	// +kubebuilder:validation:MinLength=3
	URL string `json:"url"`
}

// APITLS names the secrets that hold the certificates of the API server and its clients.
type APITLS struct {
	// APISecretName names the secret with the server certificate.
	// +optional
	APISecretName string `json:"apiSecretName,omitempty"`
	// ClientSecretName names the secret with the client certificate of the operator.
	// +optional
	ClientSecretName string `json:"clientSecretName,omitempty"`
	// CSIControllerSecretName names the secret with the client certificate of the CSI controller.
	// +optional
	CSIControllerSecretName string `json:"csiControllerSecretName,omitempty"`
	// CSINodeSecretName names the secret with the client certificate of the CSI node plugin.
	// +optional
	CSINodeSecretName string `json:"csiNodeSecretName,omitempty"`
	// AffinityControllerSecretName names the secret with the client certificate of the affinity controller.
	// +optional
	AffinityControllerSecretName string `json:"affinityControllerSecretName,omitempty"`
	// NFSServerSecretName names the secret with the client certificate of the NFS servers.
	// +optional
	NFSServerSecretName string `json:"nfsServerSecretName,omitempty"`
	// CertManager names the cert-manager issuer that creates the certificates.
	// +optional
	CertManager *CertManager `json:"certManager,omitempty"`
	// CAReference names the certificate authority that signs the server and client certificates.
	// +optional
	CAReference *CAReference `json:"caReference,omitempty"`
}

// LinstorClusterStatus is the observed state of a LinstorCluster.
type LinstorClusterStatus struct {
	Conditions `json:",inline"`
	Usage      `json:",inline"`
	// Version is the version of the controller.
	// +optional
	Version string `json:"version,omitempty"`
	// ScheduledSatellites is the number of nodes that should run a satellite.
	// +optional
	ScheduledSatellites int32 `json:"scheduledSatellites,omitempty"`
	// RunningSatellites is the number of connected satellites.
	// +optional
	RunningSatellites int32 `json:"runningSatellites,omitempty"`
	// Satellites shows the numbers of running and scheduled satellites, for display.
	// +optional
	Satellites string `json:"satellites,omitempty"`
}
