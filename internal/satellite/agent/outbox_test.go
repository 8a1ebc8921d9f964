package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// isSignaled reports whether a reader has been signaled, and consumes the signal.
func isSignaled(r *Reader) bool {
	select {
	case <-r.Changed():
		return true
	default:
		return false
	}
}

// TestSpaceUpdatesAreBatched checks that a change in free space is sent with the next resource report, or
// after a short delay. Other pool changes are sent immediately.
func TestSpaceUpdatesAreBatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox()
		r := o.open()
		defer r.Close()
		report := link.PoolReport{Name: "p", FreeKiB: 100, TotalKiB: 100}
		if o.putPool(report); !isSignaled(r) || len(r.Take().Pools) != 1 {
			t.Fatal("the first pool report was delayed")
		}
		report.FreeKiB = 96
		o.putPool(report)
		if isSignaled(r) {
			t.Error("a change in free space alone was signaled immediately")
		}
		o.putResource(link.ResourceReport{Name: "r", Progress: progressReady})
		rep := r.Take()
		hasSpace := len(rep.Pools) == 1 && rep.Pools[0].FreeKiB == 96
		if !isSignaled(r) || !hasSpace || len(rep.Resources) != 1 {
			t.Errorf("report with the resource: %+v", rep)
		}
		if time.Sleep(time.Second); isSignaled(r) {
			t.Error("a report that was already taken was signaled again")
		}
		report.FreeKiB = 92
		o.putPool(report)
		if time.Sleep(time.Second); !isSignaled(r) || len(r.Take().Pools) != 1 {
			t.Error("a change in free space alone was never signaled")
		}
		report.Problem = &v1.ApiCallRc{Message: "gone"}
		if o.putPool(report); !isSignaled(r) || r.Take().Pools[0].Problem == nil {
			t.Error("a pool problem was delayed")
		}
	})
}
