// Package clockskew recognizes stored times that a wrong clock has produced.
package clockskew

import "time"

// Tolerance is how far the clocks of two controllers may differ, or one clock may be corrected, without any
// effect other than a delay.
const Tolerance = 10 * time.Minute

// IsFuture reports whether the time of a past event is clearly after now. Either the clock was ahead then, or
// it is behind now. Such a time says nothing about how recent the event is.
func IsFuture(event, now time.Time) bool { return event.Sub(now) > Tolerance }
