package alerts

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status/space"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Fill levels of a pool, in percent, from which somebody should look. A thin pool that is
// full stops all writes to it, so there is a second level; the volumes of others have
// their space already.
const (
	FillWarning  = 85
	FillCritical = 95
)

func (f *finder) pools() {
	for p := range f.w.Pools.All {
		st, ok := f.w.PoolStatus.Get(p.Node, p.Name)
		if !ok || p.Diskless() || !f.w.Online(p.Node) {
			continue
		}
		if st.Problem != nil {
			f.add("pool "+model.Key(p.Node, p.Name), "", func() v1.Alert { return poolAlert(p, st.Problem) })
			continue
		}
		if st.Degraded != "" {
			f.add("degraded pool "+model.Key(p.Node, p.Name), "", func() v1.Alert {
				return v1.Alert{Kind: v1.AlertPool, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
					Message: "Storage pool " + p.Name + " on " + p.Node + " is degraded.",
					Cause:   "it works, but one of its disks has failed", Correction: st.Degraded}
			})
		}
		if p.Thin() {
			f.space(p, st)
		}
	}
}

// poolAlert reports a pool that cannot be used. A full pool is critical: it stops writes to its volumes.
func poolAlert(p *model.Pool, problem *v1.ApiCallRc) v1.Alert {
	need := v1.Alert{Kind: v1.AlertPool, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
		Message: sentence(problem.Message), Cause: problem.Cause, Correction: problem.Correction,
		Command: "linstor storage-pool list -n " + p.Node}
	if problem.RetCode.Number() == v1.FailNotEnoughFreeSpace.Number() {
		need.Severity, need.Message = v1.AlertCritical, fmt.Sprintf("Storage pool %s on %s is full.", p.Name, p.Node)
		need.Correction += " Then follow 'holdfast doctor' for replicas that have lost their disks."
	}
	return need
}

// Fill is how full a pool is, in percent: its data, or its metadata where that is fuller.
func Fill(st *model.PoolStatus) (percent float64, metadata bool) {
	if st == nil || !st.Known || st.TotalKiB <= 0 {
		return 0, false
	}
	data := 100 * float64(st.TotalKiB-st.FreeKiB) / float64(st.TotalKiB)
	if st.MetaPercent > data {
		return st.MetaPercent, true
	}
	return data, false
}

// What is said of a pool that fills up: not before this much is used, nor earlier than so many
// days ahead.
const (
	fillingFrom = 50
	fillingDays = 21
)

// fillsUp tells of a thin pool that will be full soon, while there is time to order disks.
func (f *finder) fillsUp(p *model.Pool, fill float64) {
	if fill < fillingFrom {
		return
	}
	ahead, known := space.Ahead(f.w, p.Node, p.Name)
	if !known || ahead.FullInDays == 0 || ahead.FullInDays > fillingDays {
		return
	}
	f.add("space "+model.Key(p.Node, p.Name), "", func() v1.Alert {
		return v1.Alert{Kind: v1.AlertSpace, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
			Message: fmt.Sprintf("Storage pool %s on %s will be full in about %d days.", p.Name, p.Node, ahead.FullInDays),
			Cause:   fmt.Sprintf("it grows by %s a day, as in the last weeks", name.FormatKiB(ahead.DailyKiB)), Correction: "Add space to it, or move volumes to other nodes.",
			Command: "linstor space-reporting query"}
	})
}

func (f *finder) space(p *model.Pool, st *model.PoolStatus) {
	fill, meta := Fill(st)
	if fill < FillWarning {
		f.fillsUp(p, fill)
		return
	}
	need := v1.Alert{Kind: v1.AlertSpace, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
		Message: fmt.Sprintf("Storage pool %s on %s is %.0f %% full.", p.Name, p.Node, fill),
		Cause:   "a thin pool that is full holds up all writes to it", Correction: "Add space to it, or move volumes to other nodes.",
		Command: "linstor storage-pool list -n " + p.Node}
	if meta {
		need.Message = fmt.Sprintf("The metadata of storage pool %s on %s is %.0f %% full.", p.Name, p.Node, fill)
		need.Correction = "Extend the pool's metadata volume."
	}
	if fill >= FillCritical {
		need.Severity = v1.AlertCritical
	}
	f.add("space "+model.Key(p.Node, p.Name), "", func() v1.Alert { return need })
}
