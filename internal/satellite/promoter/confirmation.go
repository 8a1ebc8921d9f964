package promoter

import (
	"slices"
	"sync/atomic"
	"time"
)

// confirmationTimeout is how long a satellite that has started waits for the controller before it trusts its files.
// Targets must return after a power failure even if the controller does not. That is safe, because the controller
// reports no stop or change as done before every node has applied it.
const confirmationTimeout = time.Minute

// Confirmation records that the controller has brought the files of the gateway targets up to date since the satellite
// started. Until then, a file may belong to a target that was stopped while the node was down.
type Confirmation struct {
	// exceptions is nil until the confirmation is given.
	exceptions atomic.Pointer[[]string]
}

// Give is called after the files have been written. The exceptions are the paths of those that are still outdated.
func (c *Confirmation) Give(exceptions []string) { c.exceptions.Store(&exceptions) }

// current returns a function that reports whether a file could be trusted at the time of this call.
func (c *Confirmation) current(uptime time.Duration) func(path string) bool {
	exceptions := c.exceptions.Load()
	return func(path string) bool {
		if exceptions == nil {
			return uptime >= confirmationTimeout
		}
		return !slices.Contains(*exceptions, path)
	}
}
