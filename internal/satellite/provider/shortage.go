package provider

import "fmt"

// ShortageError is wrapped by the error of a plan or a step for which a pool has too little free space.
type ShortageError struct {
	Pool string
	// MissingKiB is how much more space is needed, or 0 if that is unknown.
	MissingKiB int64
}

// Error describes the shortage.
func (e *ShortageError) Error() string {
	return fmt.Sprintf("storage pool %s has too little free space", e.Pool)
}

// LazyFreer is implemented by providers that free the space of a deleted volume in the background.
type LazyFreer interface {
	// PlanAwaitFree returns a step that ends when that space is available.
	PlanAwaitFree(pool Pool) Step
}

// Extender is implemented by providers whose thin pools grow into space that other pools use too.
type Extender interface {
	// ExtensionShortages returns the space that those other pools must free for the extensions that are due.
	ExtensionShortages(pools []Pool, obs Observation) []ShortageError
}
