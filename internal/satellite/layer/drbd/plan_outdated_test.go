package drbd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestDiskThatStaysOutdatedIsResynced(t *testing.T) {
	const fromTwo = "drbdsetup invalidate 1000 --sync-from-peer-node-id=2"
	peer := func(role, replication, disk string) Link {
		return Link{Connection: drbd.Connected, PeerRole: role,
			Volumes: map[int]PeerDevice{0: {Replication: replication, Disk: disk}}}
	}
	secondary := peer("Secondary", "Established", drbd.DiskUpToDate)
	diskless := peer("Secondary", "Established", drbd.DiskDiskless)
	primary, away := peer(drbd.RolePrimary, "Established", drbd.DiskUpToDate), Link{Connection: "Connecting"}
	for name, c := range map[string]struct {
		one, two                 Link
		isRecent, isTwoPrimaries bool
		want                     string
	}{
		"beside the Primary":      {one: secondary, two: primary, want: fromTwo},
		"a Secondary is away":     {one: away, two: primary, want: fromTwo},
		"no Primary":              {one: diskless, two: secondary, want: fromTwo},
		"only for a moment":       {one: secondary, two: primary, isRecent: true},
		"the Primary may be away": {one: away, two: secondary},
		"a second Primary":        {one: away, two: primary, isTwoPrimaries: true},
		"a resync is starting":    {one: peer("Secondary", "WFBitMapT", drbd.DiskUpToDate), two: primary},
		"no peer has newer data":  {one: away, two: peer(drbd.RolePrimary, "Established", drbd.DiskDiskless)},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := DesiredState{Resource: Resource{Name: "vol", Local: "c",
				Nodes: []Node{{Name: "a", NodeID: 1}, {Name: "b", NodeID: 2}, {Name: "c", NodeID: 3}}}}
			if c.isTwoPrimaries {
				w.Resource.Net = []Option{{Name: "allow-two-primaries", Value: "yes"}}
			}
			l, s := New(), State{Devices: map[int]Device{0: {Disk: drbd.DiskOutdated, Minor: 1000}},
				Connections: map[int]Link{1: c.one, 2: c.two}}
			l.recordStalls(map[string]State{"vol": s})
			if !c.isRecent {
				time.Sleep(skippedResyncTimeout) // simulated time
			}
			p := planner{w: &w, o: &ObservedState{State: &s, Stalls: l.expiredStalls("vol", s)}}
			if err := p.recoverFromStall(); err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, step := range p.out.Steps {
				got += strings.Join(step.Cmd.Argv, " ")
			}
			if got != c.want {
				t.Errorf("%s: the steps are %q, want %q", name, got, c.want)
			}
		})
	}
}
