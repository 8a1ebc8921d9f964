package drbd

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestPausedResyncWithHeldRequestsIsReconnected(t *testing.T) {
	for name, tt := range map[string]struct {
		unacked, receivedKiB int64
		reconnects           bool
	}{
		"requests are held":     {unacked: 161, reconnects: true},
		"all requests are done": {},
		"writes keep arriving":  {unacked: 1, receivedKiB: 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			paused := PeerDevice{Replication: drbd.PausedSyncT, OutOfSyncKiB: 61388, Unacked: tt.unacked}
			s := State{Devices: map[int]Device{0: {Disk: drbd.DiskInconsistent}},
				Connections: map[int]Link{1: {Connection: drbd.Connected, Volumes: map[int]PeerDevice{0: paused}}}}
			l, w := New(), DesiredState{Resource: Resource{Name: "vol"}}
			l.recordStalls(map[string]State{"vol": s})
			time.Sleep(pausedResyncTimeout) // simulated time
			paused.ReceivedKiB = tt.receivedKiB
			s.Connections[1].Volumes[0] = paused
			l.recordStalls(map[string]State{"vol": s})
			p := planner{w: &w, o: &ObservedState{State: &s, Stalls: l.expiredStalls("vol", s)}}
			if err := p.recoverFromStall(); err != nil || (len(p.out.Steps) > 0) != tt.reconnects {
				t.Errorf("%s: steps %v, %v", name, p.out.Steps, err)
			}
		})
	}
}
