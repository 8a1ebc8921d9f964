package drbd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// TestScrubNeedsACompleteLog checks that only a complete record of the task's own verification counts as a result.
func TestScrubNeedsACompleteLog(t *testing.T) {
	const (
		start   = "Starting Online Verify from sector 2048"
		differs = "Out of sync: start=4096, size=16 (sectors)"
		skipped = "Skipped verify, too busy: start=8000, size=8 (sectors)"
		done    = "Online verify done (total 1 sec; paused 0 sec; 4 K/sec)"
	)
	s := &State{Name: "r", Connections: map[int]Link{0: {Name: "n2"}}}
	parse := func(lines ...string) verifyLog {
		var log strings.Builder
		for i, line := range lines {
			fmt.Fprintf(&log, "[%d.0] drbd r/0 drbd0 n2: %s\n", i, line)
		}
		return parseVerifyLog(log.String(), s, peerVolume{})
	}
	report := func(lines ...string) link.ScrubReport {
		r := scrubRun{task: link.ScrubTask{Range: v1.Extent{Offset: 1<<20 + 4096}}, logStart: parse(start).start}
		r.endVerification(parse(lines...))
		return r.report
	}
	got := report(start, differs, skipped, done, start, skipped, differs, done)
	want := []v1.Extent{{Offset: 2 << 20, Length: 8192}}
	if got.Problem != "" || got.SkippedKiB != 4 || !slices.Equal(got.Different, want) {
		t.Errorf("a complete log gives %+v", got)
	}
	for name, lines := range map[string][]string{
		"not started":    {start, done},
		"overflow":       {differs, done},
		"disconnected":   {start, done, start, "repl( VerifyS -> Off )", done},
		"not finished":   {start, done, start},
		"other range":    {start, done, start + "0", done},
		"started twice":  {start, done, start, differs, done, start, done},
		"unknown format": {start, done, start, "Out of sync: start=x", done},
	} {
		if got := report(lines...); got.Problem == "" {
			t.Errorf("%s: accepted as %+v", name, got)
		}
	}
}
