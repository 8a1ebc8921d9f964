package v1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Property is a setting of the storage cluster.
type Property struct {
	// Name of the property.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Value of the property.
	// +optional
	Value string `json:"value,omitempty"`
}

// NodeProperty is a property whose value may come from the node. Exactly one of value,
// valueFrom and expandFrom is set.
//
// +kubebuilder:validation:XValidation:rule="(has(self.value) && size(self.value) > 0 ? 1 : 0) + (has(self.valueFrom) ? 1 : 0) + (has(self.expandFrom) ? 1 : 0) <= 1",message="set only one of value, valueFrom and expandFrom"
type NodeProperty struct {
	// Name of the property.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Value of the property.
	// +optional
	Value string `json:"value,omitempty"`
	// ValueFrom takes the value from a field of the node.
	// +optional
	ValueFrom *NodeSource `json:"valueFrom,omitempty"`
	// ExpandFrom makes one property, or several, of all fields that a wildcard matches.
	// +optional
	ExpandFrom *NodeExpansion `json:"expandFrom,omitempty"`
	// Optional leaves the property out when its value is empty.
	// +optional
	Optional bool `json:"optional,omitempty"`
}

// NodeSource names a field of a node.
type NodeSource struct {
	// NodeFieldRef is metadata.name, metadata.labels['KEY'] or metadata.annotations['KEY'].
	// +kubebuilder:validation:Pattern=`^metadata\.(name|(labels|annotations)\['[^*']+'\])$`
	NodeFieldRef string `json:"nodeFieldRef"`
}

// NodeExpansion names fields of a node by a wildcard.
//
// +kubebuilder:validation:XValidation:rule="!has(self.nameTemplate) || !has(self.delimiter)",message="set nameTemplate for a property per match or delimiter for a single property, not both"
type NodeExpansion struct {
	// NodeFieldRef is such as metadata.labels['topology/*'].
	// +kubebuilder:validation:Pattern=`^metadata\.(labels|annotations)(\['[^*']*\*[^*']*'\])?$`
	NodeFieldRef string `json:"nodeFieldRef"`
	// NameTemplate is added to the property's name; $1 is what the wildcard matched, $2 the
	// field's value. There is then one property for each match.
	// +optional
	NameTemplate string `json:"nameTemplate,omitempty"`
	// ValueTemplate is the value, with the same signs.
	// +optional
	ValueTemplate string `json:"valueTemplate,omitempty"`
	// Delimiter joins the values of all matches into one property.
	// +optional
	Delimiter string `json:"delimiter,omitempty"`
}

// Patch changes objects that the operator makes, in kustomize's format.
type Patch struct {
	// Patch is a strategic merge patch or a JSON patch.
	// +kubebuilder:validation:MinLength=1
	Patch string `json:"patch"`
	// Target selects the objects; a merge patch that names its object needs none.
	// +optional
	Target *Selector `json:"target,omitempty"`
	// Options allow a patch to change an object's name or kind.
	// +optional
	Options map[string]bool `json:"options,omitempty"`
}

// Selector selects objects by what is set.
type Selector struct {
	// Group of the API.
	// +optional
	Group string `json:"group,omitempty"`
	// Version of the API.
	// +optional
	Version string `json:"version,omitempty"`
	// Kind of the object.
	// +optional
	Kind string `json:"kind,omitempty"`
	// Name of the object.
	// +optional
	Name string `json:"name,omitempty"`
	// Namespace of the object.
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// AnnotationSelector matches annotations.
	// +optional
	AnnotationSelector string `json:"annotationSelector,omitempty"`
	// LabelSelector matches labels.
	// +optional
	LabelSelector string `json:"labelSelector,omitempty"`
}

// Component is a part of the cluster that can be left out or changed.
type Component struct {
	// Enabled runs the part.
	// +kubebuilder:default:=true
	// +optional
	Enabled *bool `json:"enabled,omitempty"`
	// Replicas is the number of pods, for parts that do not run on every node.
	// +kubebuilder:validation:Minimum=0
	// +optional
	Replicas *int32 `json:"replicas,omitempty"`
	// PodTemplate is merged over the part's own template.
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	// +optional
	PodTemplate *runtime.RawExtension `json:"podTemplate,omitempty"`
}

// CertManager names who issues certificates.
type CertManager struct {
	// Name of the issuer.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Kind is Issuer or ClusterIssuer.
	// +optional
	Kind string `json:"kind,omitempty"`
	// Group of the issuer's API.
	// +optional
	Group string `json:"group,omitempty"`
}

// CAReference names the certificate authority that is trusted.
type CAReference struct {
	// Name of the object.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Kind of the object.
	// +kubebuilder:default:=Secret
	// +kubebuilder:validation:Enum=ConfigMap;Secret
	// +optional
	Kind string `json:"kind,omitempty"`
	// Key in the object.
	// +kubebuilder:default:=ca.crt
	// +optional
	Key string `json:"key,omitempty"`
	// Optional does without the object if it is missing.
	// +optional
	Optional *bool `json:"optional,omitempty"`
}

// InternalTLS protects the link between controller and satellites with certificates of
// your own.
type InternalTLS struct {
	// SecretName is the secret with the certificate.
	// +optional
	SecretName string `json:"secretName,omitempty"`
	// CertManager has the certificate made.
	// +optional
	CertManager *CertManager `json:"certManager,omitempty"`
	// CAReference is the authority of the other side.
	// +optional
	CAReference *CAReference `json:"caReference,omitempty"`
	// TLSHandshakeDaemon is accepted without effect: satellites are in the host's network, where the host's tlshd serves DRBD.
	// +optional
	TLSHandshakeDaemon bool `json:"tlsHandshakeDaemon,omitempty"`
}

// Usage is how much storage there is and what uses it.
type Usage struct {
	// AvailableCapacityBytes is the size of all storage pools.
	// +optional
	AvailableCapacityBytes int64 `json:"availableCapacityBytes,omitempty"`
	// FreeCapacityBytes is what is free of it.
	// +optional
	FreeCapacityBytes int64 `json:"freeCapacityBytes,omitempty"`
	// Capacity shows both.
	// +optional
	Capacity string `json:"capacity,omitempty"`
	// NumberOfVolumes counts the volumes.
	// +optional
	NumberOfVolumes int32 `json:"numberOfVolumes,omitempty"`
	// NumberOfSnapshots counts the snapshots.
	// +optional
	NumberOfSnapshots int32 `json:"numberOfSnapshots,omitempty"`
}

// Conditions are what an object says of itself.
type Conditions struct {
	// Conditions of the object.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}
