package drbd

import (
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// heldState is what DRBD 9.3.3 reports after it has lost Primary 2 while volume 1 was being added.
func heldState() State {
	return State{
		Devices: map[int]Device{0: {Disk: drbd.DiskConsistent}, 1: {Disk: drbd.DiskInconsistent}},
		Connections: map[int]Link{
			1: {Connection: drbd.Connected, Volumes: map[int]PeerDevice{
				0: {Replication: "Established", Disk: drbd.DiskConsistent},
				1: {Replication: "Established", Disk: drbd.DiskInconsistent}}},
			2: {Connection: "Connecting"}},
	}
}

func TestSkippedReconciliationIsRestarted(t *testing.T) {
	for name, change := range map[string]func(*DesiredState, *State){
		"held": func(*DesiredState, *State) {},
		"held and open": func(_ *DesiredState, s *State) {
			s.Devices[1] = Device{Disk: drbd.DiskInconsistent, Open: drbd.Yes}
		},
		"fencing": func(w *DesiredState, _ *State) {
			w.Resource.Net = []Option{{Name: "fencing", Value: "resource-only"}}
		},
		"Primary":    func(_ *DesiredState, s *State) { s.Role = drbd.RolePrimary },
		"one volume": func(_ *DesiredState, s *State) { delete(s.Devices, 1) },
		"none lost":  func(_ *DesiredState, s *State) { delete(s.Connections, 2) },
		"no quorum": func(_ *DesiredState, s *State) {
			s.Devices[0] = Device{Disk: drbd.DiskConsistent, Quorum: drbd.No}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, w, s := New(), DesiredState{Resource: Resource{Name: "vol"}}, heldState()
			change(&w, &s)
			l.recordStalls(map[string]State{"vol": s})
			time.Sleep(negotiationTimeout) // simulated time
			p := planner{w: &w, o: &ObservedState{State: &s, Stalls: l.expiredStalls("vol", s)}}
			if err := p.recoverFromStall(); err != nil {
				t.Fatal(err)
			}
			got, want := "", ""
			for _, step := range p.out.Steps {
				got += strings.Join(step.Cmd.Argv, " ")
			}
			if strings.HasPrefix(name, "held") {
				want = "drbdsetup disconnect vol 1 --force"
			}
			if got != want {
				t.Errorf("%s: the steps are %q, want %q", name, got, want)
			}
		})
	}
}

func TestPromotionOutlastsSkippedReconciliation(t *testing.T) {
	two := make([]Volume, 2)
	timeout := func(value string) []Option { return []Option{{Name: "auto-promote-timeout", Value: value}} }
	for name, tt := range map[string]struct {
		resource Resource
		want     []Option
	}{
		"several volumes": {Resource{Volumes: two}, timeout("100")},
		"one volume":      {Resource{Volumes: two[:1]}, nil},
		"set by the user": {Resource{Volumes: two, Options: timeout("300")}, timeout("300")},
		"fencing":         {Resource{Volumes: two, Net: []Option{{Name: "fencing", Value: "resource-only"}}}, nil},
	} {
		tt.resource.extendPromotionTimeout()
		if got := tt.resource.Options; !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: the options are %v, want %v", name, got, tt.want)
		}
	}
}

func TestAbortedAttachOfAddedVolumeDoesNotWaitForPeers(t *testing.T) {
	for _, isAdding := range []bool{false, true} {
		s := State{Role: drbd.RolePrimary, Suspended: SuspendReasons{Quorum: true},
			Devices: map[int]Device{1: {Disk: drbd.DiskDiskless, Quorum: drbd.No}}}
		w := DesiredState{Meta: map[int]DesiredMetadata{1: {IsAdding: isAdding}},
			Resource: Resource{Local: "n1", Nodes: []Node{{Name: "n1"}}, Volumes: []Volume{{Number: 1}}}}
		config := []byte(`resource "vol" {}`)
		p := planner{w: &w, o: &ObservedState{State: &s, File: config}, configText: config}
		if err := p.reconnectSuspended(); err != nil || p.stop == isAdding {
			t.Errorf("adding: %t, waits: %t, error: %v", isAdding, p.stop, err)
		}
	}
}
