package v1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Property is a key-value setting of an object in the storage cluster.
type Property struct {
	// Name is the property key.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Value is the property value.
	// +optional
	Value string `json:"value,omitempty"`
}

// NodeProperty is a property whose value can be taken from the Kubernetes node. Set only one of value,
// valueFrom and expandFrom.
//
// +kubebuilder:validation:XValidation:rule="(has(self.value) && size(self.value) > 0 ? 1 : 0) + (has(self.valueFrom) ? 1 : 0) + (has(self.expandFrom) ? 1 : 0) <= 1",message="set only one of value, valueFrom and expandFrom"
type NodeProperty struct {
	// Name is the property key.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Value is the property value.
	// +optional
	Value string `json:"value,omitempty"`
	// ValueFrom takes the value from a field of the node.
	// +optional
	ValueFrom *NodeSource `json:"valueFrom,omitempty"`
	// ExpandFrom creates one or several properties from all node fields that match a wildcard.
	// +optional
	ExpandFrom *NodeExpansion `json:"expandFrom,omitempty"`
	// Optional omits the property if its value is empty.
	// +optional
	Optional bool `json:"optional,omitempty"`
}

// NodeSource names a field of a node.
type NodeSource struct {
	// NodeFieldRef is metadata.name, metadata.labels['KEY'] or metadata.annotations['KEY'].
	// +kubebuilder:validation:Pattern=`^metadata\.(name|(labels|annotations)\['[^*']+'\])$`
	NodeFieldRef string `json:"nodeFieldRef"`
}

// NodeExpansion selects fields of a node with a wildcard.
//
// +kubebuilder:validation:XValidation:rule="!has(self.nameTemplate) || !has(self.delimiter)",message="set nameTemplate for a property per match or delimiter for a single property, not both"
type NodeExpansion struct {
	// NodeFieldRef is a field reference with a wildcard, for example metadata.labels['topology/*'].
	// +kubebuilder:validation:Pattern=`^metadata\.(labels|annotations)(\['[^*']*\*[^*']*'\])?$`
	NodeFieldRef string `json:"nodeFieldRef"`
	// NameTemplate is appended to the property name, which creates one property per match. $1 expands to the
	// text that the wildcard matched, and $2 to the value of the field.
	// +optional
	NameTemplate string `json:"nameTemplate,omitempty"`
	// ValueTemplate is the property value. $1 and $2 expand as in nameTemplate.
	// +optional
	ValueTemplate string `json:"valueTemplate,omitempty"`
	// Delimiter joins the values of all matches into one property.
	// +optional
	Delimiter string `json:"delimiter,omitempty"`
}

// Patch is a kustomize patch for objects that the operator creates.
type Patch struct {
	// Patch is a strategic merge patch or a JSON patch.
	// +kubebuilder:validation:MinLength=1
	Patch string `json:"patch"`
	// Target selects the objects to patch. It can be omitted if a strategic merge patch names its object.
	// +optional
	Target *Selector `json:"target,omitempty"`
	// Options allow a patch to change an object's name or kind.
	// +optional
	Options map[string]bool `json:"options,omitempty"`
}

// Selector selects the objects that match all of its non-empty fields.
type Selector struct {
	// Group is the API group of the object.
	// +optional
	Group string `json:"group,omitempty"`
	// Version is the API version of the object.
	// +optional
	Version string `json:"version,omitempty"`
	// Kind is the kind of the object.
	// +optional
	Kind string `json:"kind,omitempty"`
	// Name is the name of the object.
	// +optional
	Name string `json:"name,omitempty"`
	// Namespace is the namespace of the object.
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// AnnotationSelector matches annotations.
	// +optional
	AnnotationSelector string `json:"annotationSelector,omitempty"`
	// LabelSelector matches labels.
	// +optional
	LabelSelector string `json:"labelSelector,omitempty"`
}

// Component configures a component of the cluster, which can be disabled or customized.
type Component struct {
	// Enabled determines whether the component is deployed.
	// +kubebuilder:default:=true
	// +optional
	Enabled *bool `json:"enabled,omitempty"`
	// Replicas is the number of pods, for components that do not run on every node.
	// +kubebuilder:validation:Minimum=0
	// +optional
	Replicas *int32 `json:"replicas,omitempty"`
	// PodTemplate is merged into the default pod template of the component.
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	// +optional
	PodTemplate *runtime.RawExtension `json:"podTemplate,omitempty"`
}

// CertManager refers to a cert-manager issuer.
type CertManager struct {
	// Name is the name of the issuer.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Kind is Issuer or ClusterIssuer.
	// +optional
	Kind string `json:"kind,omitempty"`
	// Group is the API group of the issuer.
	// +optional
	Group string `json:"group,omitempty"`
}

// CAReference refers to the object that holds the certificate of a trusted certificate authority.
type CAReference struct {
	// Name is the name of the object.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Kind is the kind of the object.
	// +kubebuilder:default:=Secret
	// +kubebuilder:validation:Enum=ConfigMap;Secret
	// +optional
	Kind string `json:"kind,omitempty"`
	// Key is the key under which the object stores the certificate.
	// +kubebuilder:default:=ca.crt
	// +optional
	Key string `json:"key,omitempty"`
	// Optional allows the object to be missing.
	// +optional
	Optional *bool `json:"optional,omitempty"`
}

// InternalTLS secures the connections between the controller and the satellites with user-provided
// certificates.
type InternalTLS struct {
	// SecretName names the secret with the certificate.
	// +optional
	SecretName string `json:"secretName,omitempty"`
	// CertManager names the cert-manager issuer that creates the certificate.
	// +optional
	CertManager *CertManager `json:"certManager,omitempty"`
	// CAReference names the certificate authority that signs the peer's certificate.
	// +optional
	CAReference *CAReference `json:"caReference,omitempty"`
	// TLSHandshakeDaemon runs tlshd on each node, which DrbdOptions/Net/tls needs. It uses the user-provided
	// certificates if there are any, and the cluster's otherwise.
	// +optional
	TLSHandshakeDaemon bool `json:"tlsHandshakeDaemon,omitempty"`
}

// Usage reports the storage capacity and its use.
type Usage struct {
	// AvailableCapacityBytes is the total size of all storage pools.
	// +optional
	AvailableCapacityBytes int64 `json:"availableCapacityBytes,omitempty"`
	// FreeCapacityBytes is the free space in all storage pools.
	// +optional
	FreeCapacityBytes int64 `json:"freeCapacityBytes,omitempty"`
	// Capacity shows the used and total capacity, for display.
	// +optional
	Capacity string `json:"capacity,omitempty"`
	// NumberOfVolumes is the number of volumes.
	// +optional
	NumberOfVolumes int32 `json:"numberOfVolumes,omitempty"`
	// NumberOfSnapshots is the number of snapshots.
	// +optional
	NumberOfSnapshots int32 `json:"numberOfSnapshots,omitempty"`
}

// Conditions holds the status conditions of an object.
type Conditions struct {
	// Conditions describe the current state of the object.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}
