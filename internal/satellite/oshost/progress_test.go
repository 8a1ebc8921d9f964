//go:build linux

package oshost

import (
	"testing"
	"time"
)

// TestPollingCommandIsStalled checks that a command counts as stalled if it only wakes occasionally to poll.
func TestPollingCommandIsStalled(t *testing.T) {
	start := time.Now()
	type step struct {
		after   time.Duration
		a       activity
		stalled time.Duration
	}
	for name, steps := range map[string][]step{
		"nothing": {{time.Second, activity{"1 0", 5}, time.Second},
			{9 * time.Second, activity{"1 0", 5}, 9 * time.Second}},
		"wakes occasionally": {{4 * time.Second, activity{"1 0", 6}, 4 * time.Second},
			{8 * time.Second, activity{"1 0", 7}, 8 * time.Second},
			{16 * time.Second, activity{"1 0", 9}, 16 * time.Second}},
		"uses some CPU": {{time.Second, activity{"1 0", 7}, 0}, {3 * time.Second, activity{"1 0", 9}, 0}},
		"reads": {{9 * time.Second, activity{"1 8", 5}, 0},
			{10 * time.Second, activity{"1 8", 5}, time.Second}},
		"a child exits": {{9 * time.Second, activity{"1 0", 3}, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			p := &progressMonitor{last: activity{"1 0", 5}, since: start}
			for _, s := range steps {
				if got := p.observe(s.a, start.Add(s.after)); got != s.stalled {
					t.Errorf("after %s: stalled for %s, want %s", s.after, got, s.stalled)
				}
			}
		})
	}
}
