package drbd

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestOnlyOwnCompleteVerificationClearsMarks checks, for different kernel logs after the satellite's verify
// command, whether the marks are cleared.
func TestOnlyOwnCompleteVerificationClearsMarks(t *testing.T) {
	const (
		start   = "n2: Starting Online Verify from sector 0"
		done    = "n2: Online verify done (total 1 sec; paused 0 sec; 40960 K/sec)"
		skipped = "n2: Online verify done but 2 4k blocks skipped (total 1 sec; paused 0 sec; 40960 K/sec)"
		differs = "n2: Out of sync: start=8, size=8 (sectors)"
	)
	s := &State{Name: "r", Devices: map[int]Device{0: {Minor: 1000}}, Connections: map[int]Link{1: {Name: "n2"}}}
	parse := func(lines ...string) verifyLog {
		var b strings.Builder
		for i, l := range lines {
			fmt.Fprintf(&b, "[%4d.000000] drbd r/0 drbd1000 %s\n", i, l)
		}
		return parseVerifyLog(b.String(), s, peerVolume{peer: 1})
	}
	for name, tc := range map[string]struct {
		after  []string
		clears bool
	}{
		"equal":                     {[]string{start, done}, true},
		"another peer differs":      {[]string{start, "n3: Out of sync: start=8, size=8 (sectors)", done}, true},
		"not started":               {nil, false},
		"different":                 {[]string{start, differs, done}, false},
		"blocks skipped":            {[]string{start, skipped}, false},
		"interrupted":               {[]string{start, "n2: repl( VerifyS -> Off )", done}, false},
		"started by the peer":       {[]string{done}, false},
		"followed by a partial run": {[]string{start, differs, done, start, done}, false},
		"followed by a resync":      {[]string{start, done, "n2: Began resync as SyncSource"}, false},
	} {
		var h marksHistory
		now := time.Unix(1e9, 0)
		h.record(marksVerify, parse(start, done), now)
		log := parse(append([]string{start, done}, tc.after...)...)
		h.observe(log, false, now)
		if _, action := h.decide(log, false, marksGrace, now); (action == marksClear) != tc.clears {
			t.Errorf("%s: unexpected action %d", name, action)
		}
	}
}
