package drbd_test

import (
	"slices"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// TestReconnect checks that only StandAlone connections to the requested peers are reestablished, and that
// data is discarded only on request and never while the resource is in use.
func TestReconnect(t *testing.T) {
	const reconnect, discard = "drbdsetup del-peer web 1", "drbdsetup connect web 1 --discard-my-data"
	request := func(reconnectPeers, discardPeers []int) func(*drbdlayer.DesiredState, *drbdlayer.ObservedState) {
		return func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) {
			w.Reconnect, w.Discard = reconnectPeers, discardPeers
		}
	}
	for _, c := range []struct {
		name  string
		state string
		// role and change apply to a diskful resource with two peers.
		role     string
		change   func(*drbdlayer.DesiredState, *drbdlayer.ObservedState)
		want     []string
		wantCode v1.Code
	}{
		{name: "not requested", state: drbd.StandAlone, change: request(nil, nil)},
		{name: "another peer", state: drbd.StandAlone, change: request([]int{2}, []int{2})},
		{name: "reconnect", state: drbd.StandAlone, change: request([]int{1}, nil), want: []string{reconnect}},
		{
			name:   "reconnect in use",
			state:  drbd.StandAlone,
			role:   drbd.RolePrimary,
			change: request([]int{1}, nil),
			want:   []string{reconnect},
		},
		{name: "discard", state: drbd.StandAlone, change: request(nil, []int{1}), want: []string{discard}},
		{
			name:   "discard takes precedence",
			state:  drbd.StandAlone,
			change: request([]int{1}, []int{1}),
			want:   []string{discard},
		},
		{
			name:     "discard in use",
			state:    drbd.StandAlone,
			role:     drbd.RolePrimary,
			change:   request(nil, []int{1}),
			wantCode: v1.FailInUse,
		},
		{name: "connected", state: drbd.Connected, change: request([]int{1}, []int{1})},
		{
			name:   "connected and in use",
			state:  drbd.Connected,
			role:   drbd.RolePrimary,
			change: request([]int{1}, []int{1}),
		},
		{
			name:  "during the backoff",
			state: drbd.StandAlone,
			change: func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) {
				w.Reconnect, w.RecentReconnects = []int{1}, []int{1}
			},
		},
		{
			name:  "discard during the backoff",
			state: drbd.StandAlone,
			change: func(w *drbdlayer.DesiredState, _ *drbdlayer.ObservedState) {
				w.Discard, w.RecentReconnects = []int{1}, []int{1}
			},
			want: []string{discard},
		},
		{name: "connecting", state: "Connecting", change: request([]int{1}, []int{1})},
		{
			name:  "before the disk is attached",
			state: drbd.StandAlone,
			change: func(w *drbdlayer.DesiredState, o *drbdlayer.ObservedState) {
				w.Reconnect = []int{1}
				o.State.Devices[0] = drbdlayer.Device{Minor: 1000, Disk: drbd.DiskDiskless}
				o.Lower[0] = drbdlayer.BackingDevice{
					Present:   true,
					SizeKiB:   8192,
					MetaKnown: true,
					Meta:      drbdlayer.Metadata{Found: true, NodeID: 0, MaxPeers: 7, Current: 0x99},
				}
			},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := desiredWebResource()
			o := observedRunning(t, w)
			o.State.Connections[1] = drbdlayer.Link{
				Name:       "n2",
				Connection: c.state,
				Volumes:    map[int]drbdlayer.PeerDevice{0: {Disk: "DUnknown"}},
			}
			if c.role != "" {
				o.State.Role = c.role
			}
			c.change(&w, &o)
			out, err := drbdlayer.Plan(w, o)
			if f, ok := apierror.As(err); (c.wantCode != 0) != ok || (ok && f.Code != c.wantCode) {
				t.Fatalf("unexpected error result: %v", err)
			}
			var got []string
			for _, s := range out.Steps {
				if s.Cmd == nil ||
					(!slices.Contains(s.Cmd.Argv, "connect") && !slices.Contains(s.Cmd.Argv, "del-peer")) {
					continue
				}
				got = append(got, strings.Join(s.Cmd.Argv, " "))
				if s.Destructive != slices.Contains(s.Cmd.Argv, "--discard-my-data") {
					t.Errorf("%v: destructive is %v", s.Cmd.Argv, s.Destructive)
				}
			}
			if adjusts := strings.Contains(string(formatPlan(out)), "adjust web"); slices.Contains(c.want, reconnect) &&
				!adjusts {
				t.Errorf("the connection is not recreated:\n%s", formatPlan(out))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("steps %v, want %v", got, c.want)
			}
		})
	}
}

// TestCancelDiscard checks that canceling a discard deletes the connection, which is the only way to clear
// the flag. The connection is not recreated until the controller has seen the cancellation.
func TestCancelDiscard(t *testing.T) {
	for state, want := range map[string]string{
		"Connecting":    "drbdsetup disconnect web 1, drbdsetup del-peer web 1",
		drbd.StandAlone: "drbdsetup disconnect web 1, drbdsetup del-peer web 1",
		drbd.Connected:  "",
		"":              "",
	} {
		w := desiredWebResource()
		w.CancelDiscard = []int{1}
		o := observedRunning(t, w)
		o.State.Connections[1] = drbdlayer.Link{
			Name:       "n2",
			Connection: state,
			Volumes:    map[int]drbdlayer.PeerDevice{0: {Disk: "DUnknown"}},
		}
		if state == "" {
			delete(o.State.Connections, 1)
		}
		out, err := drbdlayer.Plan(w, o)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, s := range out.Steps {
			if s.Cmd != nil {
				got = append(got, strings.Join(s.Cmd.Argv, " "))
			}
		}
		if g := strings.Join(got, ", "); g != want {
			t.Errorf("%q: steps %q, want %q", state, g, want)
		}
	}
}
