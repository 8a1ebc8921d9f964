package redundancy

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys of balancing, and the default of both the interval and the grace period.
const (
	keyBalance            = "BalanceResourcesEnabled"
	keyBalanceInterval    = "BalanceResourcesInterval"
	keyBalanceGrace       = "BalanceResourcesGracePeriod"
	keySkipDiskLimit      = "BalanceResourcesSkipDiskLimit"
	defaultBalanceSeconds = 3600
)

// BalanceInterval returns how often place counts are reconciled.
func BalanceInterval(w *model.World) time.Duration {
	return parseSecondsOrDefault(w.Props()[keyBalanceInterval])
}

func parseSecondsOrDefault(v string) time.Duration {
	n, err := strconv.Atoi(v)
	if err != nil || n < 1 {
		n = defaultBalanceSeconds
	}
	return time.Duration(n) * time.Second
}

// Balance moves every stable, replicated resource toward its requested number of disks, by one disk at a time.
func Balance(tx *model.Tx) Outcome {
	var needs []Need
	var clones []string
	for d := range tx.Definitions.All {
		wanted := countNeeds(tx.World, d)
		if (len(wanted) == 0 && !d.BalanceOnce) || !IsBalancingActive(tx.World, d) {
			continue
		}
		if blockers, notBefore := BalanceBlockers(tx.World, d.Name); len(blockers) == 0 && !tx.Now.Before(notBefore) {
			needs = append(needs, wanted...)
			if len(wanted) == 0 && d.Deleting == nil {
				clones = append(clones, d.Name)
			}
		}
	}
	out, spread := Meet(tx, needs), spreadOnce(tx, clones)
	out.Log, out.IsQueued = append(out.Log, spread.Log...), out.IsQueued || spread.IsQueued
	return out
}

// countNeeds asks for a missing disk, or to remove a surplus disk. Failed disks are left to rebuilds, and disks on
// evacuating nodes to their evacuation, which knows the permitted targets.
func countNeeds(w *model.World, d *model.Definition) []Need {
	want := replica.DesiredCount(w, d)
	if want == 0 || d.Deleting != nil || !replica.IsReplicated(d) {
		return nil
	}
	existing := 0
	for r := range w.Resources.Under(d.Name) {
		if n, ok := w.Nodes.Get(r.Node); ok && !n.Evicted && replica.NeedsMetadata(r) {
			existing++
		}
	}
	if existing < want {
		return []Need{{Reason: kindAdjustment, Resource: d.Name, Adds: true}}
	}
	if replica.EventualDiskfulCount(w, d.Name) <= want {
		return zoneNeeds(w, d)
	}
	if node := surplusNode(w, d, func(*model.Resource) bool { return false }); node != "" {
		return []Need{{Reason: kindAdjustment, Resource: d.Name, From: node}}
	}
	return nil
}

// zoneNeeds asks to move a disk out of a required zone that has most of the disks, into a zone that then has at most
// half of them. Disks that a user has placed stay where they are.
func zoneNeeds(w *model.World, d *model.Definition) []Need {
	for _, key := range zone.RequiredKeys(w, d) {
		disks, total := zone.Disks(w, d, key)
		isKept := func(r *model.Resource) bool {
			name := zone.Of(w, r.Node, key)
			isCrowded := name != "" && total > 1 && 2*disks[name] > total
			return !isCrowded || retentionRank(r) == rankRequested || replica.IsInUse(w, r)
		}
		if !slices.ContainsFunc(replica.Replicas(w, d.Name), func(r *model.Resource) bool { return !isKept(r) }) {
			continue
		}
		need := Need{Reason: kindAdjustment, Resource: d.Name, Adds: true, From: surplusNode(w, d, isKept)}
		for n := range w.Nodes.All {
			if name := n.Props[key]; name != "" && 2*(disks[name]+1) <= total {
				need.Targets = append(need.Targets, n.Name)
			}
		}
		if need.From != "" && len(need.Targets) > 0 {
			return []Need{need}
		}
	}
	return nil
}

// IsBalancingActive reports whether balancing manages the replica count of a definition.
func IsBalancingActive(w *model.World, d *model.Definition) bool {
	_, ok := w.Groups.Get(d.Group)
	return ok && isBalancingEnabled(w, d)
}

// isBalancingEnabled reports whether the effective property enables balancing for a definition.
func isBalancingEnabled(w *model.World, d *model.Definition) bool {
	v, _ := w.Prop(d, keyBalance)
	return !prop.IsFalse(v)
}

// BalanceBlockers returns the reasons why the replica count of a definition is not adjusted for now: a
// replica is being deleted or changed, a resync is running, too many replicas have SkipDisk set, or no
// replica is known to be UpToDate. notBefore is the end of the grace period of the newest replica.
func BalanceBlockers(w *model.World, definition string) (blockers []string, notBefore time.Time) {
	grace := parseSecondsOrDefault(w.Props()[keyBalanceGrace])
	upToDate, skipped, limit := false, 0, skipDiskLimit(w, definition)
	for _, r := range replica.Replicas(w, definition) {
		if change := pendingChange(w, r); change != "" {
			blockers = append(blockers, change)
		}
		if r.Created != nil && r.Created.Add(grace).After(notBefore) {
			notBefore = r.Created.Add(grace)
		}
		if prop.IsTrue(r.Props[replica.KeySkipDisk]) {
			skipped++
		}
		st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
		ready := ok && st.Progress == model.ProgressReady && w.Online(r.Node)
		if ready && r.Diskless == model.Diskful && hasAllData(w, r) {
			upToDate = true
		}
	}
	if skipped > limit {
		blockers = append(blockers,
			fmt.Sprintf("%d replicas have a failed disk (DrbdOptions/SkipDisk is set), but property %s allows only %d",
				skipped, keySkipDiskLimit, limit))
	}
	if cause := replica.RemovalBlocker(w, definition, "").Problem(); cause != "" {
		blockers = append(blockers, cause)
	}
	if d, ok := w.Definitions.Get(definition); ok && d.Moves != nil {
		blockers = append(blockers, "its replicas are being moved")
	}
	if !upToDate {
		blockers = append(blockers, "no replica is known to be UpToDate and online")
	}
	return blockers, notBefore
}

// pendingChange describes the operation that is in progress on a replica, or returns "".
func pendingChange(w *model.World, r *model.Resource) string {
	prefix := "the replica on node '" + r.Node + "' "
	switch {
	case r.Deleting != nil:
		return prefix + "is being deleted"
	case r.Created == nil:
		return prefix + "has not been created yet"
	case r.Toggle != model.ToggleNone:
		return prefix + "is changing between diskful and diskless"
	case r.Props[replica.KeyMigrateFrom] != "":
		return prefix + "is replacing the replica on node '" + r.Props[replica.KeyMigrateFrom] + "'"
	case isResyncing(w, r):
		return prefix + "is participating in a resync"
	}
	return ""
}

// skipDiskLimit returns the number of replicas with SkipDisk up to which a definition is still balanced.
func skipDiskLimit(w *model.World, definition string) int {
	d, ok := w.Definitions.Get(definition)
	if !ok {
		return 0
	}
	v, _ := w.Prop(d, keySkipDiskLimit)
	if n, err := strconv.Atoi(v); err == nil && n >= 0 {
		return n
	}
	return 1
}

// isResyncing reports whether a replica is copying data to or from a peer.
func isResyncing(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil || !w.Online(r.Node) {
		return false
	}
	for _, l := range st.DRBD.Links {
		for _, v := range l.Volumes {
			if v.Replication != "" && v.Replication != drbd.ReplicationOff && v.Replication != drbd.Established {
				return true
			}
		}
	}
	return false
}

func hasAllData(w *model.World, r *model.Resource) bool {
	return len(r.Volumes) == 0 || replica.IsUpToDate(w, r)
}
