package replica

// Blocker is why work on the replicas of a resource cannot proceed now. Nil means that it can.
type Blocker struct {
	// Cause is a clause. Correction is a sentence, and may be empty.
	Cause, Correction string
	// IsQueued is set if the work only waits for its turn, which needs no attention.
	IsQueued bool
}

// Blocked returns a Blocker, or nil if cause is empty.
func Blocked(cause, correction string) *Blocker {
	if cause == "" {
		return nil
	}
	return &Blocker{Cause: cause, Correction: correction}
}

// Problem returns what needs attention, or "". b may be nil.
func (b *Blocker) Problem() string {
	if b == nil {
		return ""
	}
	return b.Cause
}
