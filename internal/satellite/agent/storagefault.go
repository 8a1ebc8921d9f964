package agent

import (
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// storageFault returns why a pool device that must exist is missing or dead, or "". planErr is the error of its plan.
// A scan that has failed proves nothing.
func (w *planner) storageFault(pd poolDevice, have *provider.ObservedDevice, planErr error) string {
	if have != nil {
		return have.Fault
	}
	mustExist := w.completed[pd.uuid] || (!pd.create && !pd.takeOver)
	if planErr == nil || !mustExist || pd.release {
		return ""
	}
	pool, _, obs, err := w.poolOf(pd)
	if _, isScanned := obs.Pools[pool.Name]; err != nil || !isScanned {
		return ""
	}
	return "the volume is missing from storage pool '" + pool.Name + "'"
}
