package drbd

import "testing"

func TestInterruptedReturnIsReported(t *testing.T) {
	const (
		syncing = "replication:SyncSource peer-disk:Inconsistent"
		lost    = "replication:Off"
		back    = "replication:Established peer-disk:Outdated"
		done    = "replication:Established peer-disk:UpToDate"
	)
	for name, tt := range map[string]struct {
		isSuspended bool
		events      []string
		want        bool
	}{
		"interrupted resync":         {true, []string{syncing, lost, back, done}, true},
		"interrupted handshake":      {true, []string{"replication:WFBitMapS peer-disk:Consistent", lost}, true},
		"complete resync":            {true, []string{lost, syncing, done, lost}, false},
		"the Primary has had quorum": {false, []string{syncing, lost, back, done}, false},
	} {
		l := New()
		l.recordLostQuorum(
			&DesiredState{Resource: Resource{Local: "n1", Nodes: []Node{{Name: "n1"}, {Name: "n3", NodeID: 2}}}},
			&State{Name: "db", Role: "Primary", Suspended: SuspendReasons{Quorum: tt.isSuspended},
				Connections: map[int]Link{2: {Volumes: map[int]PeerDevice{0: {Replication: "Off"}}}}})
		for _, fields := range tt.events {
			l.observeHistory("change peer-device name:db peer-node-id:2 conn-name:n3 volume:0 " + fields)
		}
		if got := l.reportLostMarks("db"); (got != nil) != tt.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
