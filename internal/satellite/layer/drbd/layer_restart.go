package drbd

import "github.com/holdfast-storage/holdfast/api/link/v1"

// hasRestarted reports whether the current restart request has already been carried out. The layer has to
// remember this, because the effect of a restart is not visible until the peers have reconnected, and the
// restart may not have helped.
func (l *Layer) hasRestarted(r *link.Resource) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return r.DRBD != nil && l.restarts[r.Name] == r.DRBD.Restart
}

// recordRestart records that the current restart request is being carried out.
func (l *Layer) recordRestart(r *link.Resource) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.restarts == nil {
		l.restarts = map[string]int64{}
	}
	l.restarts[r.Name] = r.DRBD.Restart
}
