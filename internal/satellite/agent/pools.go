package agent

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// reportPools reports the result of a pool scan.
func (a *Agent) reportPools(s *scanner, sc *scan) {
	trash := s.trashOf(sc)
	obs, err := trash.AsFree(), sc.err
	for _, p := range sc.pools {
		st := obs.Pools[p.Name]
		rep := poolReport(p, st, err)
		cause := err
		if cause == nil {
			cause = st.Err
		}
		a.recordPoolError(&rep, cause)
		rep.LeftoverResources = a.leftoverResources(obs.Devices[p.Name])
		rep.Orphans = a.orphans(a.withoutKnownTrash(p, obs))
		rep.Trash = s.trashReports(trash, p.Name)
		if disks := a.upkeep.disks.Load(); disks != nil {
			rep.Disks = (*disks)[p.Backing]
		}
		a.outbox.putPool(rep)
	}
}

// leftoverResources returns the resources that are not in the node's desired state although, according to the
// device names, they have devices in a pool.
func (a *Agent) leftoverResources(devices map[string]provider.ObservedDevice) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.attachOnly {
		return nil // the saved desired state may be outdated
	}
	var out []string
	for name := range devices {
		resource, _, ok := parseStorageName(name)
		ok = ok && !link.IsTrashName(resource)
		if _, known := a.items[resource]; ok && !known && !slices.Contains(out, resource) {
			out = append(out, resource)
		}
	}
	slices.Sort(out)
	return out
}

// orphans returns the devices of a pool that are named like a volume for which the node has no instruction.
func (a *Agent) orphans(devices map[string]provider.ObservedDevice) (out []link.Orphan) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.attachOnly {
		return nil
	}
	for name, d := range devices {
		resource, number, ok := parseStorageName(name)
		owner, _, _ := strings.Cut(resource, ".") // the suffix of a part
		it, known := a.items[owner]
		known = known && !it.forgotten &&
			slices.ContainsFunc(it.spec.Volumes, func(v link.Volume) bool { return v.Number == number })
		if ok && !known && !d.Remnant {
			out = append(out, link.Orphan{Resource: resource, Volume: number, UUID: d.UUID, SizeKiB: d.SizeKiB,
				Open: d.Open})
		}
	}
	slices.SortFunc(out, func(x, y link.Orphan) int {
		return cmp.Or(strings.Compare(x.Resource, y.Resource), x.Volume-y.Volume)
	})
	return out[:min(len(out), link.MaxOrphans)]
}

// poolFailure is an unexpected failure of a pool scan and the ID of its error report. The ID is empty if the
// report was rate limited.
type poolFailure struct{ failure, errorID string }

// recordPoolError creates an error report if a pool scan fails in a new way. It attaches the report's ID to
// the problem for as long as the failure stays the same. A failed scan that covers several pools counts as
// one failure.
func (a *Agent) recordPoolError(rep *link.PoolReport, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil {
		delete(a.poolFailures, rep.Name)
		return
	}
	if _, explained := apierror.As(err); (explained && !isUnexpected(rep.Problem)) || a.lifecycle.ctx.Err() != nil {
		return // an expected error or an interrupted scan needs no report
	}
	current, old := poolFailure{failure: err.Error()}, a.poolFailures[rep.Name]
	if old.failure == current.failure {
		current = old
	} else {
		current.errorID = a.poolErrorID(rep, current.failure)
		a.poolFailures[rep.Name] = current
	}
	if current.errorID != "" {
		p := *rep.Problem
		p.ErrorReportIDs = []string{current.errorID}
		rep.Problem = &p
	}
}

// poolErrorID returns the ID of another pool's report for the same failure, or creates a new report.
func (a *Agent) poolErrorID(rep *link.PoolReport, failure string) string {
	for _, other := range a.poolFailures {
		if other.failure == failure {
			return other.errorID
		}
	}
	e, ok := a.errorReporter.report("", "scan storage pool '"+rep.Name+"'", rep.Problem, time.Now())
	if !ok {
		return ""
	}
	a.outbox.addError(e)
	return e.ID
}

func poolReport(p provider.Pool, st provider.PoolState, err error) link.PoolReport {
	rep := link.PoolReport{Name: p.Name, FreeKiB: st.Space.FreeKiB, TotalKiB: st.Space.TotalKiB,
		DataPercent: st.Space.DataPercent, MetaPercent: st.Space.MetaPercent,
		Identity: st.Identity, GranularityKiB: st.Space.GranularityKiB, MinIOSizeBytes: st.Space.MinIOSizeBytes,
		ChunkKiB:       st.Space.ChunkKiB,
		FullCopyReason: st.FullCopyReason,
		Unzeroed:       st.UnzeroedChunkKiB > 0,
		Degraded:       st.Degraded}
	if err == nil {
		err = st.Err
	}
	if err == nil {
		return rep
	}
	apiErr, ok := apierror.As(err)
	if !ok {
		apiErr = apierror.New(v1.FailStoragePoolConfigurationError, "Cannot scan storage pool '%s'.", p.Name).
			Because("%v", err).Fix("Fix the cause on the node. The pool is scanned again automatically.")
	}
	rc := apiErr.RC()
	rep.Problem = &rc
	return rep
}
