package v1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// LinstorNodeConnection says how pairs of nodes replicate to each other.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:printcolumn:name="Configured",type="string",JSONPath=".status.conditions[?(@.type=='Configured')].status"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp"
type LinstorNodeConnection struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// Spec is what is wanted.
	// +optional
	Spec LinstorNodeConnectionSpec `json:"spec,omitempty"`
	// Status is what there is.
	// +optional
	Status Conditions `json:"status,omitempty"`
}

// LinstorNodeConnectionList is a list of connections.
//
// +kubebuilder:object:root=true
type LinstorNodeConnectionList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LinstorNodeConnection `json:"items"`
}

// LinstorNodeConnectionSpec selects pairs of nodes and their settings.
type LinstorNodeConnectionSpec struct {
	// Selector are terms of which one is enough; without any, all pairs are selected.
	// +kubebuilder:validation:MaxItems=256
	// +optional
	Selector []PairSelector `json:"selector,omitempty"`
	// Paths are networks for the replication.
	// +listType=map
	// +listMapKey=name
	// +optional
	Paths []Path `json:"paths,omitempty"`
	// Properties of the connection.
	// +listType=map
	// +listMapKey=name
	// +optional
	Properties []Property `json:"properties,omitempty"`
}

// PairSelector holds if all its requirements do.
type PairSelector struct {
	// MatchLabels are the requirements.
	// +kubebuilder:validation:MaxItems=256
	MatchLabels []PairRequirement `json:"matchLabels"`
}

// PairRequirement compares a label of two nodes.
//
// +kubebuilder:validation:XValidation:rule="(self.op == 'In' || self.op == 'NotIn') == (has(self.values) && size(self.values) > 0)",message="give values with the operators In and NotIn, and only with these"
type PairRequirement struct {
	// Key of the label.
	// +kubebuilder:validation:MinLength=1
	Key string `json:"key"`
	// Op is how it is compared. Same and NotSame compare both nodes; the others hold for each.
	// +kubebuilder:default:=Exists
	// +kubebuilder:validation:Enum=Exists;DoesNotExist;In;NotIn;Same;NotSame
	// +optional
	Op string `json:"op,omitempty"`
	// Values for In and NotIn.
	// +optional
	Values []string `json:"values,omitempty"`
}

// Path is a network between two nodes.
type Path struct {
	// Name of the path.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Interface is the name of the network interface on both nodes.
	// +kubebuilder:validation:MinLength=1
	Interface string `json:"interface"`
}
