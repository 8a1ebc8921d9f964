package drbd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func stateWithoutSize() State {
	peer := func(role string) Link {
		return Link{Connection: drbd.Connected, PeerRole: role,
			Volumes: map[int]PeerDevice{0: {Replication: "Established", Disk: drbd.DiskUpToDate}}}
	}
	return State{
		Devices:     map[int]Device{0: {Disk: drbd.DiskDiskless}},
		Connections: map[int]Link{1: peer(drbd.RolePrimary), 2: peer("Secondary")},
	}
}

func TestMissingSizeIsRequestedAgain(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*State)
		after  time.Duration
		want   string
		waits  bool
	}{
		"before the timeout": {change: func(*State) {}, waits: true},
		"from the Secondary": {change: func(*State) {}, after: negotiationTimeout,
			want: "drbdsetup disconnect vol 2 --force"},
		"from the Primary, which can refuse": {change: func(s *State) { delete(s.Connections, 2) },
			after: negotiationTimeout, want: "drbdsetup disconnect vol 1"},
		"has a size": {change: func(s *State) { s.Devices[0] = Device{Disk: drbd.DiskDiskless, SizeKiB: 4096} },
			after: negotiationTimeout},
		"no peer has data yet": {change: func(s *State) {
			for _, l := range s.Connections {
				l.Volumes[0] = PeerDevice{Replication: "Established", Disk: drbd.DiskInconsistent}
			}
		}, after: negotiationTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, w, s := New(), DesiredState{Resource: Resource{Name: "vol"}}, stateWithoutSize()
			tt.change(&s)
			l.recordStalls(map[string]State{"vol": s})
			time.Sleep(tt.after) // simulated time
			p := planner{w: &w, o: &ObservedState{State: &s, Stalls: l.expiredStalls("vol", s)}}
			if err := p.recoverFromStall(); err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, step := range p.out.Steps {
				got += strings.Join(step.Cmd.Argv, " ")
			}
			if waits := len(p.out.Waiting) > 0; got != tt.want || waits != tt.waits {
				t.Errorf("%s: the steps are %q and waiting is %t, want %q and %t", name, got, waits, tt.want, tt.waits)
			}
		})
	}
}
