package drbd

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
)

// TestReconnectBackoff checks that the backoff applies per peer and expires.
func TestReconnectBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New()
		l.recordReconnects("web", []int{1})
		time.Sleep(reconnectBackoff - time.Nanosecond)
		l.recordReconnects("web", []int{2})
		if got := l.recentReconnects("web"); !slices.Equal(got, []int{1, 2}) {
			t.Errorf("recent reconnects = %v", got)
		}
		time.Sleep(time.Nanosecond)
		if got := l.recentReconnects("web"); !slices.Equal(got, []int{2}) {
			t.Errorf("after the backoff, recent reconnects = %v", got)
		}
		time.Sleep(reconnectBackoff)
		if got := l.recentReconnects("web"); len(got)+len(l.reconnects) > 0 || len(l.recentReconnects("other")) > 0 {
			t.Errorf("entries did not expire: %v, %v", got, l.reconnects)
		}
	})
}

// TestNewVolumeIsPendingAfterDiskFailure checks that a new volume waits until the controller has recorded the
// failure of another disk, because the new disk would not be attached either.
func TestNewVolumeIsPendingAfterDiskFailure(t *testing.T) {
	for name, c := range map[string]struct {
		failed map[int]bool
		skip   bool
		want   []int
	}{
		"healthy":          {nil, false, nil},
		"failed":           {map[int]bool{0: true}, false, []int{1}},
		"failure recorded": {map[int]bool{0: true}, true, nil},
	} {
		in := layer.Input{
			Resource: &link.Resource{
				Name: "web",
				DRBD: &link.DRBD{SkipDisk: c.skip, Volumes: []link.DRBDVolume{{Number: 0}, {Number: 1}}},
			},
			MayCreate: map[int]bool{1: true},
			Lower:     map[int]layer.Device{0: {Present: true}, 1: {Present: true}},
		}
		scanned := &scanResult{states: map[string]State{"web": {Devices: map[int]Device{0: {}}}}}
		if got := pendingVolumes(in, link.DRBDNode{Uname: "n1"}, scanned, &probeResult{
			file:        []byte("#"),
			failedDisks: c.failed,
		}); !slices.Equal(got, c.want) {
			t.Errorf("%s: pending volumes = %v, want %v", name, got, c.want)
		}
	}
}
