package drbd

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// loggingHost responds to every command with a kernel log, or fails if that is empty.
type loggingHost struct {
	hostio.Host
	log string
}

func (h loggingHost) Run(context.Context, hostio.Cmd) (hostio.Result, error) {
	if h.log == "" {
		return hostio.Result{ExitCode: 1}, nil
	}
	return hostio.Result{Stdout: []byte(h.log)}, nil
}

func TestUnreplicatedResyncIsReportedOnce(t *testing.T) {
	const (
		n2       = "\n[   91.5] drbd db/0 drbd1000 n2: "
		n3       = "\n[   91.5] drbd db/0 drbd1000 n3: "
		resync   = "pdsk( Outdated -> Inconsistent ) resync-susp( no -> peer ) "
		disabled = resync + "replication( yes -> no ) [peer-state]"
	)
	for name, tt := range map[string]struct {
		role, log string
		want      bool
	}{
		"without replication": {"Primary", n3 + disabled, true},
		"with replication":    {"Primary", n3 + resync, false},
		"another peer":        {"Primary", n2 + disabled, false},
		"unreadable log":      {"Primary", "", true},
		"tiebreaker":          {"Secondary", n3 + disabled, false},
	} {
		l := New()
		l.observeHistory("change resource name:db role:" + tt.role)
		l.observeHistory("change peer-device name:db peer-node-id:2 conn-name:n3 volume:0 peer-disk:Inconsistent")
		l.observeHistory("change resource name:db role:Secondary")
		states := map[string]State{"db": {Name: "db", Role: "Secondary", Connections: map[int]Link{2: {Name: "n3"}},
			Devices: map[int]Device{0: {Minor: 1000, Disk: "Diskless"}}}}
		for _, want := range []bool{tt.want, false} {
			clear(l.lostMarks)
			l.observeHistory("change peer-device name:db peer-node-id:2 conn-name:n3 volume:0 peer-disk:UpToDate")
			l.findUnreplicatedResyncs(t.Context(), loggingHost{log: tt.log}, states)
			if got := l.reportLostMarks("db"); (got != nil) != want {
				t.Errorf("%s: got %+v, want a report: %t", name, got, want)
			}
		}
	}
}
