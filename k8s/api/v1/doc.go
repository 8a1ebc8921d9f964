// Package v1 defines the custom resources that describe a storage cluster in Kubernetes. The API group, kinds
// and fields are those of the Piraeus operator, so that existing manifests keep working.
//
// Run 'make generate' to update the CRDs and the deepcopy functions.
//
// +kubebuilder:object:generate=true
// +groupName=piraeus.io
package v1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// GroupVersion returns the API group and version of all types in this package.
func GroupVersion() schema.GroupVersion {
	return schema.GroupVersion{Group: "piraeus.io", Version: "v1"}
}

// AddToScheme registers the types of this package with a scheme.
func AddToScheme(s *runtime.Scheme) error {
	s.AddKnownTypes(GroupVersion(), &LinstorCluster{}, &LinstorClusterList{}, &LinstorSatellite{},
		&LinstorSatelliteList{},
		&LinstorSatelliteConfiguration{}, &LinstorSatelliteConfigurationList{}, &LinstorNodeConnection{},
		&LinstorNodeConnectionList{})
	metav1.AddToGroupVersion(s, GroupVersion())
	return nil
}

// Condition types.
const (
	// Applied reports whether the Kubernetes objects have been applied.
	Applied = "Applied"
	// Available reports whether the controller or the satellite is reachable.
	Available = "Available"
	// Configured reports whether the settings have been applied to the storage cluster.
	Configured = "Configured"
	// SatelliteDeleted reports the progress of the removal of a satellite.
	SatelliteDeleted = "SatelliteDeleted"
	// EvacuationCompleted reports whether all replicas have left a node that is being removed.
	EvacuationCompleted = "EvacuationCompleted"
	// SatelliteEvacuated is the newer name of EvacuationCompleted.
	SatelliteEvacuated = "SatelliteEvacuated"
)

// Condition reasons.
const (
	ReasonAsExpected  = "AsExpected"
	ReasonError       = "Error"
	ReasonInProgress  = "InProgress"
	ReasonCompleted   = "Completed"
	ReasonWaiting     = "Waiting"
	ReasonNotObserved = "NotObserved"
)
