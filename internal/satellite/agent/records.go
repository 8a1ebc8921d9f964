package agent

import (
	"cmp"
	"context"
	"maps"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// applyRecords stores the records of a set. The records of another cluster are set aside instead of being replaced.
// The caller must hold mu.
func (a *Agent) applyRecords(set link.Set) {
	if a.records.Cluster != set.Fence.Cluster && len(a.records.Items) > 0 {
		a.formerRecords, a.records = a.records, link.Records{}
	}
	if set.Full || a.records.Items == nil {
		a.records.Items = map[string]link.Record{}
	}
	a.records.Cluster = set.Fence.Cluster
	for key, r := range set.Records {
		a.records.Items[key] = r
		if len(r.Data) == 0 {
			delete(a.records.Items, key)
		}
	}
}

// Records returns the records of the node's current and previous cluster, so that they can be saved.
func (a *Agent) Records() (current, former link.Records) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return link.Records{Cluster: a.records.Cluster, Items: maps.Clone(a.records.Items)}, a.formerRecords
}

// PreloadRecords loads the records that a previous run saved.
func (a *Agent) PreloadRecords(current, former link.Records) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.records, a.formerRecords = current, former
}

// RecordCluster returns the cluster of the node's resource records, or "" if it has none.
func (a *Agent) RecordCluster() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for key := range a.records.Items {
		if key != link.NodeRecord && !strings.HasPrefix(key, link.TrashRecordPrefix) {
			return a.records.Cluster
		}
	}
	return ""
}

// Inventory returns the node's records, its DRBD configuration, and the ownership tags that a new scan finds.
func (a *Agent) Inventory(ctx context.Context) link.Inventory {
	out := link.Inventory{DRBD: map[string]*link.DRBD{}, DeviceNames: map[string]string{}, Uses: a.scanUses(ctx)}
	var former link.Records
	out.Records, former = a.Records()
	if r, ok := former.Items[link.NodeRecord]; ok {
		out.Former = link.Records{Cluster: former.Cluster, Items: map[string]link.Record{link.NodeRecord: r}}
	}
	for _, r := range a.CurrentSet().Resources {
		if r.DRBD != nil {
			out.DRBD[r.Name] = r.DRBD
		}
	}
	for _, s := range a.scanners {
		var sc scan
		s.scanInto(ctx, &sc, s.pools())
		for pool, state := range sc.obs.Pools {
			sc.err = cmp.Or(sc.err, state.DeleteErr())
			for _, d := range sc.obs.Devices[pool] {
				if d.UUIDUnknown {
					out.ScanProblem = "the ownership tag of " + d.Name + " cannot be read"
				}
				sc.err = cmp.Or(sc.err, d.Err)
				if d.UUID != "" && !d.Remnant {
					out.Tags = append(out.Tags, d.UUID)
					out.DeviceNames[d.UUID] = d.Name
				}
			}
		}
		if sc.err != nil {
			out.ScanProblem = sc.err.Error()
		}
	}
	return out
}

// scanUses returns the replicas on which applications depend now.
func (a *Agent) scanUses(ctx context.Context) (out []link.Use) {
	set, pools := a.CurrentSet(), map[string]link.Pool{}
	for _, p := range set.Pools {
		pools[p.Name] = p
	}
	observed := a.scanOnce(ctx, set.Resources, pools)
	for _, spec := range set.Resources {
		if _, isSnapshots := link.ParseInstructionName(spec.Name); isSnapshots || spec.Delete || spec.Inactive {
			continue
		}
		p := a.planResource(ctx, spec, true, observed, nil)
		use := link.Use{Resource: spec.Name, UUID: spec.UUID, Local: p.err != nil}
		if p.inUse != nil {
			use.Local = *p.inUse
		}
		state := cmp.Or(p.drbd, &link.DRBDReport{})
		use.Local = use.Local || state.Role == drbd.RolePrimary
		for _, l := range state.Links {
			if l.State == drbd.Connected && (use.Local || l.Role == drbd.RolePrimary) {
				use.Peers = append(use.Peers, l.Peer)
			}
		}
		if use.Local || len(use.Peers) > 0 {
			out = append(out, use)
		}
	}
	return out
}
