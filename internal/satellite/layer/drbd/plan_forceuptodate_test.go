package drbd_test

import (
	"slices"
	"strings"
	"testing"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// TestForceUpToDate checks that data is forced to UpToDate only on request, and only if all disks are
// connected, Outdated and not in use. The diskful peers are disconnected during the promotion, and the node
// is demoted afterward.
func TestForceUpToDate(t *testing.T) {
	const force, demote = "drbdsetup primary web --force", "drbdsetup secondary web"
	const disconnect, reconnect = "drbdsetup disconnect web 1", "drbdsetup connect web 1"
	const outdated = "Outdated"
	peer := func(id int, l drbdlayer.Link, disk string) func(*drbdlayer.ObservedState) {
		return func(o *drbdlayer.ObservedState) {
			l.Volumes = map[int]drbdlayer.PeerDevice{0: {Disk: disk, Replication: "Established"}}
			o.State.Connections[id] = l
		}
	}
	disk := func(state string, open drbd.Tristate) func(*drbdlayer.ObservedState) {
		return func(o *drbdlayer.ObservedState) {
			o.State.Devices[0] = drbdlayer.Device{Minor: 1000, Disk: state, Open: open}
		}
	}
	setRole := func(setRole string) func(*drbdlayer.ObservedState) {
		return func(o *drbdlayer.ObservedState) { o.State.Role = setRole }
	}
	for _, c := range []struct {
		name          string
		notRequested  bool // ForceUpToDate is not set.
		disklessPeers bool // All peers are diskless.
		change        []func(*drbdlayer.ObservedState)
		want          []string
	}{
		{name: "all outdated", want: []string{disconnect, force, demote, reconnect}},
		{
			name: "the only diskful replica",
			change: []func(*drbdlayer.ObservedState){peer(1, drbdlayer.Link{
				Name:       "n2",
				Connection: drbd.Connected,
			}, drbd.DiskDiskless)},
			disklessPeers: true,
			want:          []string{force, demote},
		},
		{name: "not requested", notRequested: true},
		{name: "in use", change: []func(*drbdlayer.ObservedState){disk(outdated, drbd.Yes)}},
		{
			name: "a peer is UpToDate",
			change: []func(*drbdlayer.ObservedState){peer(1, drbdlayer.Link{
				Name:       "n2",
				Connection: drbd.Connected,
			}, drbd.DiskUpToDate)},
		},
		{
			name: "a peer is Inconsistent",
			change: []func(*drbdlayer.ObservedState){peer(1, drbdlayer.Link{
				Name:       "n2",
				Connection: drbd.Connected,
			}, "Inconsistent")},
		},
		{
			name: "a peer is offline",
			change: []func(*drbdlayer.ObservedState){peer(1, drbdlayer.Link{
				Name:       "n2",
				Connection: "Connecting",
			}, "DUnknown")},
		},
		{
			name: "a peer is in use",
			change: []func(*drbdlayer.ObservedState){peer(1, drbdlayer.Link{
				Name:       "n2",
				Connection: drbd.Connected,
				PeerRole:   drbd.RolePrimary,
			}, outdated)},
		},
		{name: "done", change: []func(*drbdlayer.ObservedState){disk(drbd.DiskUpToDate, drbd.No)}},
		{
			name:   "interrupted after the promotion",
			change: []func(*drbdlayer.ObservedState){setRole(drbd.RolePrimary), disk(drbd.DiskUpToDate, drbd.No)},
			want:   []string{demote},
		},
		{
			name:   "opened after the promotion",
			change: []func(*drbdlayer.ObservedState){setRole(drbd.RolePrimary), disk(drbd.DiskUpToDate, drbd.Yes)},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := desiredWebResource()
			o := observedRunning(t, w)
			w.ForceUpToDate = !c.notRequested
			for i := range w.Resource.Nodes {
				n := &w.Resource.Nodes[i]
				n.Diskless = n.Diskless || (c.disklessPeers && n.Name != w.Resource.Local)
			}
			disk(outdated, drbd.No)(&o)
			for _, n := range w.Resource.Nodes {
				if n.Name != w.Resource.Local {
					peer(n.NodeID, drbdlayer.Link{Name: n.Name, Connection: drbd.Connected}, outdated)(&o)
				}
			}
			for _, change := range c.change {
				change(&o)
			}
			out, err := drbdlayer.Plan(w, o)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, s := range out.Steps {
				if s.Cmd == nil {
					continue
				}
				if line := strings.Join(s.Cmd.Argv,
					" "); slices.Contains([]string{disconnect, force, demote, reconnect}, line) {
					got = append(got, line)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("steps %v, want %v", got, c.want)
			}
		})
	}
}
