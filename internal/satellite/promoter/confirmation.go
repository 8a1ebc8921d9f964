package promoter

import "sync/atomic"

// Confirmation records that the controller has brought the files of the gateway targets up to date since the satellite
// started. Until then, a file may belong to a stopped target, or admit clients that are no longer allowed.
type Confirmation struct{ isGiven atomic.Bool }

// Give is called after the files have been written.
func (c *Confirmation) Give() { c.isGiven.Store(true) }
