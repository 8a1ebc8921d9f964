// Package settings holds what users configure for the cluster as a whole: the controller's properties, from which all
// objects inherit; external files, which satellites deploy together with the resources that reference them; and
// key-value stores, in which plugins keep their data.
//
// A setting may name an object that does not exist yet, so a dangling reference is an alert and not an error.
package settings

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/feature"
)

// Title is the name of the feature in the API reference.
const Title = "Settings and files"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:  Title,
		Routes: slices.Concat(propertyRoutes(), fileRoutes(), storeRoutes()),
		Alerts: alerts(),
	}
}
