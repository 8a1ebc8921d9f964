package agent

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// tellPools reports what a scan said about the pools.
func (a *Agent) tellPools(obs provider.Observation, pools []provider.Pool, err error) {
	for _, p := range pools {
		st := obs.Pools[p.Name]
		rep := poolReport(p, st, err)
		why := err
		if why == nil {
			why = st.Err
		}
		a.notePool(&rep, why)
		rep.Leftovers = a.leftovers(obs.Devices[p.Name])
		a.out.pool(rep)
	}
}

// leftovers are the resources to which devices of a pool belong by their names, and of which
// this node was not told.
func (a *Agent) leftovers(devices map[string]provider.Observed) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.attachOnly {
		return nil // what was told last may be old
	}
	var out []string
	for name := range devices {
		resource, ok := resourceOf(name)
		if _, known := a.items[resource]; ok && !known && !slices.Contains(out, resource) {
			out = append(out, resource)
		}
	}
	slices.Sort(out)
	return out
}

// poolFailure is what went wrong unexpectedly when a pool was looked at, and the id of
// the error report about it; empty where there were too many.
type poolFailure struct{ failure, errorID string }

// notePool makes an error report where looking at a pool fails in a new way, and lets the
// problem name it as long as it stays the same. One look at several pools that fails is
// one failure.
func (a *Agent) notePool(rep *link.PoolReport, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil {
		delete(a.poolFailures, rep.Name)
		return
	}
	if _, explained := apierror.As(err); explained && !unexpected(rep.Problem) || a.life.ctx.Err() != nil {
		return // a look that was cut off has not failed
	}
	now, old := poolFailure{failure: err.Error()}, a.poolFailures[rep.Name]
	if old.failure == now.failure {
		now = old
	} else {
		now.errorID = a.reportPool(rep, now.failure)
		a.poolFailures[rep.Name] = now
	}
	if now.errorID != "" {
		p := *rep.Problem
		p.ErrorReportIDs = []string{now.errorID}
		rep.Problem = &p
	}
}

// reportPool finds the report that another pool's failure has made, or makes one.
func (a *Agent) reportPool(rep *link.PoolReport, failure string) string {
	for _, other := range a.poolFailures {
		if other.failure == failure {
			return other.errorID
		}
	}
	e, ok := a.errors.report("", "look at storage pool '"+rep.Name+"'", rep.Problem, time.Now())
	if !ok {
		return ""
	}
	a.out.failed(e)
	return e.ID
}

func poolReport(p provider.Pool, st provider.PoolState, err error) link.PoolReport {
	rep := link.PoolReport{Name: p.Name, FreeKiB: st.Space.FreeKiB, TotalKiB: st.Space.TotalKiB,
		DataPercent: st.Space.DataPercent, MetaPercent: st.Space.MetaPercent,
		Identity: st.Identity, GranularityKiB: st.Space.GranularityKiB, MinIOSizeBytes: st.Space.MinIOSizeBytes,
		FullCopyReason: st.FullCopyReason,
		Degraded:       st.Degraded}
	if err == nil {
		err = st.Err
	}
	if err == nil {
		return rep
	}
	f, ok := apierror.As(err)
	if !ok {
		f = apierror.New(v1.FailStoragePoolConfigurationError, "Storage pool '%s' cannot be looked at.", p.Name).
			Because("%v", err).Fix("Mend the cause on the node; the pool is looked at again by itself.")
	}
	rc := f.RC()
	rep.Problem = &rc
	return rep
}
