package v1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// LinstorNodeConnection configures the replication between pairs of nodes.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:printcolumn:name="Configured",type="string",JSONPath=".status.conditions[?(@.type=='Configured')].status"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp"
type LinstorNodeConnection struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// Spec is the desired state of the connections.
	// +optional
	Spec LinstorNodeConnectionSpec `json:"spec,omitempty"`
	// Status is the observed state of the connections.
	// +optional
	Status Conditions `json:"status,omitempty"`
}

// LinstorNodeConnectionList is a list of LinstorNodeConnection objects.
//
// +kubebuilder:object:root=true
type LinstorNodeConnectionList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LinstorNodeConnection `json:"items"`
}

// LinstorNodeConnectionSpec selects pairs of nodes and holds the settings for their connections.
type LinstorNodeConnectionSpec struct {
	// Selector selects the pairs of nodes that match at least one term. An empty list selects all pairs.
	// +kubebuilder:validation:MaxItems=256
	// +optional
	Selector []PairSelector `json:"selector,omitempty"`
	// Paths are the network paths used for replication.
	// +listType=map
	// +listMapKey=name
	// +optional
	Paths []Path `json:"paths,omitempty"`
	// Properties are set on the node connection.
	// +listType=map
	// +listMapKey=name
	// +optional
	Properties []Property `json:"properties,omitempty"`
}

// PairSelector matches a pair of nodes if all of its requirements match.
type PairSelector struct {
	// MatchLabels lists the requirements on the labels of the two nodes.
	// +kubebuilder:validation:MaxItems=256
	MatchLabels []PairRequirement `json:"matchLabels"`
}

// PairRequirement is a requirement on a label of two nodes.
//
// +kubebuilder:validation:XValidation:rule="(self.op == 'In' || self.op == 'NotIn') == (has(self.values) && size(self.values) > 0)",message="specify values with the operators In and NotIn, and only with these"
type PairRequirement struct {
	// Key is the label key.
	// +kubebuilder:validation:MinLength=1
	Key string `json:"key"`
	// Op is the comparison operator. Same and NotSame compare the two nodes with each other; the other
	// operators must match on both nodes.
	// +kubebuilder:default:=Exists
	// +kubebuilder:validation:Enum=Exists;DoesNotExist;In;NotIn;Same;NotSame
	// +optional
	Op string `json:"op,omitempty"`
	// Values are the label values for the operators In and NotIn.
	// +optional
	Values []string `json:"values,omitempty"`
}

// Path is a network path between two nodes.
type Path struct {
	// Name is the name of the path.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
	// Interface is the name of the network interface on both nodes.
	// +kubebuilder:validation:MinLength=1
	Interface string `json:"interface"`
}
