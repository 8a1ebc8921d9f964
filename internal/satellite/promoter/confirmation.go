package promoter

import (
	"slices"
	"sync/atomic"
)

// Confirmation records that the controller has brought the files of the gateway targets up to date since the satellite
// started. Until then, a file may belong to a stopped target, or admit clients that are no longer allowed.
type Confirmation struct {
	// exceptions is nil until the confirmation is given.
	exceptions atomic.Pointer[[]string]
}

// Give is called after the files have been written. The exceptions are the paths of those that are still outdated.
func (c *Confirmation) Give(exceptions []string) { c.exceptions.Store(&exceptions) }

// current returns a function that reports whether a file was confirmed at the time of this call.
func (c *Confirmation) current() func(path string) bool {
	exceptions := c.exceptions.Load()
	return func(path string) bool { return exceptions != nil && !slices.Contains(*exceptions, path) }
}
