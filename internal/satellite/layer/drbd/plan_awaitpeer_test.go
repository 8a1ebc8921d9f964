package drbd_test

import (
	"testing"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// A node that loses power soon after a disk was created starts with the instruction that allowed creating it.
func TestAwaitsPeerDespiteOldGrant(t *testing.T) {
	w := desiredWebResource()
	w.AwaitPeers = []int{1}
	used := observedEmptyDisk()
	setNewDisk(&used, func(l *drbdlayer.BackingDevice) {
		l.Meta = drbdlayer.Metadata{Found: true, Current: 0x2222222222222222, NodeID: 0, MaxPeers: 7}
	})
	used.File = renderConfig(t, w.Resource, w.Tools).Text
	for want, o := range map[bool]drbdlayer.ObservedState{false: observedEmptyDisk(), true: used} {
		if out, err := drbdlayer.Plan(w, o); err != nil || out.AwaitsPeer != want {
			t.Errorf("AwaitsPeer is %v, want %v (error: %v)", out.AwaitsPeer, want, err)
		}
	}
}

func TestBitmapProvesNothingAgainstALoneDisk(t *testing.T) {
	w := desiredWebResource()
	w.AwaitPeers = []int{1}
	o := observedEmptyDisk()
	setNewDisk(&o, func(l *drbdlayer.BackingDevice) {
		l.Meta = drbdlayer.Metadata{Found: true, Current: 0x2222222222222222, NodeID: 0, MaxPeers: 7}
		l.Meta.Bitmap = map[int]drbd.UUID{1: 0x1111111111111110}
	})
	o.File = renderConfig(t, w.Resource, w.Tools).Text
	for _, w.IsBehind = range []bool{false, true} {
		if out, err := drbdlayer.Plan(w, o); err != nil || out.AwaitsPeer != w.IsBehind {
			t.Errorf("AwaitsPeer is %v, want %v (error: %v)", out.AwaitsPeer, w.IsBehind, err)
		}
	}
}

// A blank volume is attached for the second time after a withdrawal, while the other volumes keep running.
func TestOnlyAnAddedVolumeWithDataAwaitsAPeer(t *testing.T) {
	w := desiredWebResource()
	w.AwaitPeers = []int{1}
	meta := w.Meta[0]
	meta.IsAdding = true
	w.Meta[0] = meta
	for _, hasData := range []bool{false, true} {
		o := observedEmptyDisk()
		setNewDisk(&o, func(l *drbdlayer.BackingDevice) {
			l.Meta = drbdlayer.Metadata{Found: true, Inconsistent: !hasData, NodeID: 0, MaxPeers: 7}
		})
		o.File = renderConfig(t, w.Resource, w.Tools).Text
		if out, err := drbdlayer.Plan(w, o); err != nil || out.AwaitsPeer != hasData {
			t.Errorf("AwaitsPeer is %v, want %v (error: %v)", out.AwaitsPeer, hasData, err)
		}
	}
}
