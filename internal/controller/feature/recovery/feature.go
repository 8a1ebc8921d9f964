// Package recovery rebuilds the database from the nodes. Every node stores records of the objects that concern it.
// Merge puts them together again, and Import turns a volume without a record into a resource.
//
// Invariants: a record affects other nodes only if a majority of the nodes concerned has the same record, or if the
// user trusts its node. No destructive grant is recovered. A node stores only the keys of its own volumes.
package recovery

import "github.com/holdfast-storage/holdfast/internal/controller/feature"

// Title is the name of the feature in the API reference.
const Title = "Database backup and recovery"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:  Title,
		Routes: routes(),
		Alerts: alerts(),
	}
}
