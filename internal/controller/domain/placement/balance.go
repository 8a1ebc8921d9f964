package placement

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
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

// BalanceAction describes what balancing did to one definition, for the log.
type BalanceAction struct {
	Definition string
	Message    string
}

// Balance moves every replicated definition toward its group's place count by placing missing replicas and
// removing surplus replicas. It skips definitions that are changing or have a replica within the grace
// period. It changes at most one replica per definition at a time and never removes the last UpToDate
// replica.
func Balance(tx *model.Tx) []BalanceAction {
	var out []BalanceAction
	for _, d := range slices.Collect(tx.Definitions.All) {
		g, ok := tx.Groups.Get(d.Group)
		if !ok || g.PlaceCount() < 1 {
			continue
		}
		if d.Deleting != nil || !model.HasLayer(d.Stack, v1.LayerTypeDrbd) || !isBalancingEnabled(tx.World, d) {
			continue
		}
		have, stable := balanceState(tx, d.Name, g.PlaceCount())
		if !stable {
			continue
		}
		if message := balanceOne(tx, d, g, have); message != "" {
			out = append(out, BalanceAction{d.Name, message})
		}
	}
	return out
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

// balanceState returns the number of diskful replicas that will remain, and whether balancing may act now.
// Failed disks count only up to the place count, so that their replacements are not surplus.
func balanceState(tx *model.Tx, definition string, want int) (have int, stable bool) {
	failed := 0
	blockers, notBefore := BalanceBlockers(tx.World, definition)
	for r := range tx.Resources.Under(definition) {
		n, ok := tx.Nodes.Get(r.Node)
		inService := ok && !n.Evacuating && !n.Evicted
		switch {
		case !inService || r.Diskless != model.Diskful:
		case replica.HasFailedDisk(tx.World, r):
			failed++
		default:
			have++
		}
	}
	return max(have, min(have+failed, want)), len(blockers) == 0 && !tx.Now.Before(notBefore)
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
	if cause, _ := replica.RemovalBlocker(w, definition, ""); cause != "" {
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

func balanceOne(tx *model.Tx, d *model.Definition, g *model.Group, have int) string {
	switch want := g.PlaceCount(); {
	case have < want:
		one := v1.FlexInt(1)
		rcs, err := Autoplace(tx, nil, d.Name, &v1.AutoSelectFilter{AdditionalPlaceCount: &one}, nil)
		if err == nil && len(rcs) > 0 {
			return rcs[0].Message
		}
	case have > want:
		return removeOneSurplus(tx, d, g)
	}
	return ""
}

func removeOneSurplus(tx *model.Tx, d *model.Definition, g *model.Group) string {
	q, err := Query(tx.World, &g.Filter, d.Stack)
	if err != nil {
		return ""
	}
	replicas := Replicas(tx.World, d.Name)
	for i := range replicas {
		r := &replicas[i]
		if st, ok := tx.ResourceStatus.Get(d.Name, r.Node); ok && tx.Online(r.Node) {
			res, _ := tx.Resources.Get(d.Name, r.Node)
			r.UpToDate, r.Ready = hasAllData(tx.World, res), st.Progress == model.ProgressReady
			r.InUse = st.InUse != nil && *st.InUse
		}
	}
	decisions, err := placer.Unplace(Nodes(tx.World), Pools(tx.World), replicas, q, 1)
	if err != nil {
		return ""
	}
	for _, v := range decisions {
		res, ok := tx.Resources.Get(d.Name, v.Node)
		if !v.Remove || !ok || !replica.HasDataElsewhere(tx.World, res) {
			continue
		}
		replica.Delete(tx, res)
		return "Removing the surplus replica on node '" + v.Node + "': " + strings.Join(v.Violations, ", ")
	}
	return ""
}

// SurplusReplicasNotice returns a notice if a definition has more replicas than its group requests and balancing will
// remove them. Otherwise it returns nil.
func SurplusReplicasNotice(tx *model.Tx, definition string) []v1.ApiCallRc {
	d, ok := tx.Definitions.Get(definition)
	if !ok || !replica.IsReplicated(d) || !IsBalancingActive(tx.World, d) {
		return nil
	}
	g, _ := tx.Groups.Get(d.Group)
	have := 0
	for _, r := range replica.Replicas(tx.World, definition) {
		if replica.HasActiveDisk(r) || replica.IsAddingDisk(r) {
			have++
		}
	}
	if g.PlaceCount() < 1 || have <= g.PlaceCount() {
		return nil
	}
	grace := parseSecondsOrDefault(tx.Props()[keyBalanceGrace])
	rc := apicall.Info(v1.InfoNoop,
		fmt.Sprintf("Resource '%s' now has %d diskful replicas, but resource group '%s' requests %d. "+
			"Surplus replicas are removed after %s.",
			d.Name, have, d.Group, g.PlaceCount(), grace))
	rc.Correction = fmt.Sprintf("To keep them, increase the group's place count, "+
		"or set property %s of the resource definition to false.", keyBalance)
	return []v1.ApiCallRc{rc}
}
