package storagepool

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/space"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Fill levels of a thin pool, in percent, at which an alert is raised. A full thin pool blocks all writes to
// it, so there is also a critical level. Thick pools need no alert, because their volumes are fully
// allocated.
const (
	FillWarningPercent  = 85
	FillCriticalPercent = 95
)

// CheckAlerts raises the alerts of storage pools.
func CheckAlerts(f *health.Collector) {
	for p := range f.World.Pools.All {
		st, ok := f.World.PoolStatus.Get(p.Node, p.Name)
		if !ok || p.Diskless() || !f.World.Online(p.Node) {
			continue
		}
		checkDisks(f, p, st)
		if st.Problem != nil {
			f.Add("pool "+model.Key(p.Node, p.Name), "", func() v1.Alert {
				return blameDisk(f, poolAlert(p, st.Problem), st)
			})
			continue
		}
		if st.DegradedReason != "" {
			f.Add("degraded pool "+model.Key(p.Node, p.Name), "", func() v1.Alert {
				return v1.Alert{Kind: v1.AlertPool, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
					Message: "Storage pool " + p.Name + " on " + p.Node + " is degraded.",
					Cause:   "it still works, but one of its disks has failed", Correction: st.DegradedReason}
			})
		}
		if p.Thin() {
			checkPoolSpace(f, p, st)
		}
	}
}

// poolAlert returns the alert for a pool that cannot be used. A full pool is critical, because it stops
// writes to its volumes.
func poolAlert(p *model.Pool, problem *v1.ApiCallRc) v1.Alert {
	alert := v1.Alert{Kind: v1.AlertPool, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
		Message: describe.WithFinalPeriod(problem.Message), Cause: problem.Cause, Correction: problem.Correction,
		Command: "holdfast storage-pool list -n " + p.Node}
	if problem.RetCode.Number() == v1.FailNotEnoughFreeSpace.Number() {
		alert.Severity, alert.Message = v1.AlertCritical, fmt.Sprintf("Storage pool %s on %s is full.", p.Name, p.Node)
		alert.Correction += " Then run 'holdfast doctor' for the replicas whose disks were detached."
	}
	return alert
}

// blameDisk rewords the alert of an unusable pool if DRBD has seen I/O errors in that pool.
func blameDisk(f *health.Collector, alert v1.Alert, st *model.PoolStatus) v1.Alert {
	hadErrors := func(r *model.Resource) bool { return prop.IsTrue(r.Props[replica.KeySkipDisk]) }
	if !st.IsFull() && slices.ContainsFunc(slices.Collect(f.World.ResourcesIn(st.Node, st.Pool)), hadErrors) {
		alert.Message = "Disk failed: " + alert.Message
		alert.Correction += " If you replace the disk, run 'storage-pool rebuild' afterwards."
	}
	return alert
}

// FillPercent returns how full a pool is: the usage of its data or of its metadata, whichever is higher.
func FillPercent(st *model.PoolStatus) (percent float64, metadata bool) {
	if st == nil || !st.Known || st.TotalKiB <= 0 {
		return 0, false
	}
	data := 100 * float64(st.TotalKiB-st.FreeKiB) / float64(st.TotalKiB)
	if st.MetaPercent > data {
		return st.MetaPercent, true
	}
	return data, false
}

// A pool that is filling up raises an alert only if it is at least forecastMinPercent full and is expected to
// be full within forecastMaxDays.
const (
	forecastMinPercent = 50
	forecastMaxDays    = 21
)

// checkSpaceForecast reports a thin pool that will be full soon, while there is still time to add disks.
func checkSpaceForecast(f *health.Collector, p *model.Pool, fill float64) {
	if fill < forecastMinPercent {
		return
	}
	forecast, known := space.Forecast(f.World, p.Node, p.Name)
	if !known || forecast.FullInDays == 0 || forecast.FullInDays > forecastMaxDays {
		return
	}
	f.Add("space "+model.Key(p.Node, p.Name), "", func() v1.Alert {
		return v1.Alert{
			Kind:        v1.AlertSpace,
			Severity:    v1.AlertWarning,
			Node:        p.Node,
			StoragePool: p.Name,
			Message: fmt.Sprintf("Storage pool %s on %s will be full in about %d days.",
				p.Name, p.Node, forecast.FullInDays),
			Cause:      fmt.Sprintf("it has grown by %s a day over the last weeks", name.FormatKiB(forecast.DailyKiB)),
			Correction: "Add space to it, or move volumes to other nodes.",
			Command:    "holdfast space-reporting query",
		}
	})
}

func checkPoolSpace(f *health.Collector, p *model.Pool, st *model.PoolStatus) {
	fill, meta := FillPercent(st)
	if fill < FillWarningPercent {
		checkSpaceForecast(f, p, fill)
		return
	}
	alert := v1.Alert{
		Kind:        v1.AlertSpace,
		Severity:    v1.AlertWarning,
		Node:        p.Node,
		StoragePool: p.Name,
		Message:     fmt.Sprintf("Storage pool %s on %s is %.0f %% full.", p.Name, p.Node, fill),
		Cause:       "a full thin pool blocks all writes to it",
		Correction:  "Add space to it, or move volumes to other nodes.",
		Command:     "holdfast storage-pool list -n " + p.Node,
	}
	if meta {
		alert.Message = fmt.Sprintf("The metadata of storage pool %s on %s is %.0f %% full.", p.Name, p.Node, fill)
		alert.Correction = "Extend the pool's metadata volume."
	}
	if fill >= FillCriticalPercent {
		alert.Severity = v1.AlertCritical
	}
	f.Add("space "+model.Key(p.Node, p.Name), "", func() v1.Alert { return alert })
}

func checkDisks(f *health.Collector, p *model.Pool, st *model.PoolStatus) {
	for _, disk := range st.Disks {
		predicate, isBad := map[string]string{v1.DiskFailing: "is failing", v1.DiskWarning: "may fail"}[disk.State]
		if !isBad {
			continue
		}
		f.Add("disk "+model.Key(p.Node, p.Name, disk.Device), "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertPool, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
				Message:    fmt.Sprintf("Disk %s of storage pool %s on %s %s.", disk.Device, p.Name, p.Node, predicate),
				Cause:      disk.Reason,
				Correction: "Replace the disk. Unless it is part of a RAID, drain the pool first.",
				Command:    "holdfast storage-pool drain " + p.Node + " " + p.Name}
		})
	}
}
