package drbd

import (
	"maps"
	"slices"
	"time"
)

// reconnectBackoff is how long to wait before reconnecting to a peer again if the previous attempt ended in
// StandAlone. The reason for DRBD's refusal does not go away instantly. The backoff does not apply to a
// request to discard data, which must be carried out while it is valid.
const reconnectBackoff = 10 * time.Second

// reconnectTimes records the time of the last reconnect attempt, by resource and node ID.
type reconnectTimes map[string]map[int]time.Time

// recentReconnects returns the node IDs of the peers that were reconnected within reconnectBackoff.
func (l *Layer) recentReconnects(resource string) []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireReconnects(resource, time.Now())
	return slices.Sorted(maps.Keys(l.reconnects[resource]))
}

// recordReconnects records that the given peers are being reconnected.
func (l *Layer) recordReconnects(resource string, peers []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.expireReconnects(resource, now)
	for _, id := range peers {
		if l.reconnects == nil {
			l.reconnects = reconnectTimes{}
		}
		if l.reconnects[resource] == nil {
			l.reconnects[resource] = map[int]time.Time{}
		}
		l.reconnects[resource][id] = now
	}
}

func (l *Layer) expireReconnects(resource string, now time.Time) {
	tried := l.reconnects[resource]
	maps.DeleteFunc(tried, func(_ int, when time.Time) bool { return now.Sub(when) >= reconnectBackoff })
	if len(tried) == 0 {
		delete(l.reconnects, resource)
	}
}
