package maintenance

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Property keys and defaults of automatic eviction.
const (
	keyEvictMaxOfflinePercent = "DrbdOptions/AutoEvictMaxDisconnectedNodes"
	keyEvictMinReplicas       = "DrbdOptions/AutoEvictMinReplicaCount"
	defaultMaxOfflinePercent  = 34
	keyWasInactive            = replica.KeyWasInactive
)

// EvictOfflineNodes evicts the nodes that have been offline for too long and returns a log message for each.
func EvictOfflineNodes(tx *model.Tx) []string {
	var out []string
	for _, n := range slices.Collect(tx.Nodes.All) {
		if reason, due := evictionDue(tx.World, n, tx.Now); due {
			Evict(tx, n)
			out = append(out, fmt.Sprintf("evicted node '%s': %s", n.Name, reason))
		}
	}
	return out
}

// evictionDue reports whether a node should be evicted now, and why.
func evictionDue(w *model.World, n *model.Node, now time.Time) (string, bool) {
	at, scheduled := replica.EvictionTime(w, n)
	if !scheduled || now.Before(at) || hasDRBDConnection(w, n.Name) {
		return "", false
	}
	all, offline := 0, 0
	for o := range w.Nodes.All {
		if !o.Type.HasSatellite() || o.Type.IsSpecial() || o.Evicted {
			continue
		}
		all++
		if !w.Online(o.Name) {
			offline++
		}
	}
	percent := defaultMaxOfflinePercent
	if v, err := strconv.Atoi(w.Props()[keyEvictMaxOfflinePercent]); err == nil {
		percent = v
	}
	if limit := int(math.Round(float64(all) * float64(percent) / 100)); offline > limit {
		return "", false
	}
	return "it has been offline for too long, and no node has a DRBD connection to it", true
}

// hasDRBDConnection reports whether any online node has a DRBD connection to the given node.
func hasDRBDConnection(w *model.World, node string) bool {
	for r := range w.ResourcesOn(node) {
		for o := range w.Resources.Under(r.Definition) {
			st, ok := w.ResourceStatus.Get(o.Definition, o.Node)
			onlinePeer := model.Key(o.Node) != model.Key(node) && w.Online(o.Node)
			if !ok || st.DRBD == nil || !onlinePeer {
				continue
			}
			for _, l := range st.DRBD.Links {
				if model.Key(l.Peer) == model.Key(node) && l.State == drbd.Connected {
					return true
				}
			}
		}
	}
	return false
}

// Evict evicts a node. It deactivates the node's replicas so that their peers do not wait for them. Nothing
// on the node itself is changed.
func Evict(tx *model.Tx, n *model.Node) {
	next := *n
	next.Evicted, next.Evacuating = true, false
	tx.PutNode(&next)
	for _, r := range slices.Collect(tx.ResourcesOn(n.Name)) {
		if !model.HasLayer(r.Stack, v1.LayerTypeDrbd) || r.Deleting != nil {
			continue
		}
		out := *r
		if r.Inactive {
			out.Props = replica.WithProp(out.Props, keyWasInactive, "True")
		}
		out.Inactive = true
		tx.PutResource(&out)
	}
	ReplaceEvicted(tx)
}

// reactivate undoes the effect of an eviction on a replica.
func reactivate(tx *model.Tx, r *model.Resource) *model.Resource {
	if !r.Inactive || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return r
	}
	next := *r
	next.Inactive = r.Props[keyWasInactive] != ""
	next.Props = replica.WithProp(next.Props, keyWasInactive, "")
	tx.PutResource(&next)
	return &next
}

// ReplaceEvicted places replacements for the replicas on evicted nodes, as far as the resync limits allow. The
// resources with the fewest UpToDate replicas come first.
func ReplaceEvicted(tx *model.Tx) {
	upToDate := map[string]int{}
	for _, n := range slices.Collect(tx.Nodes.All) {
		if !n.Evicted {
			continue
		}
		for _, r := range slices.Collect(tx.ResourcesOn(n.Name)) {
			if d, ok := tx.Definitions.Get(r.Definition); ok && model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
				upToDate[d.Name] = replica.UpToDateCount(tx.World, d.Name)
			}
		}
	}
	if len(upToDate) == 0 {
		return
	}
	free := freeSlots(tx.World, true)
	byUrgency := func(a, b string) int { return cmp.Or(upToDate[a]-upToDate[b], cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(upToDate), byUrgency) {
		d, _ := tx.Definitions.Get(name)
		placeReplacements(tx, d, free)
	}
}

// placeReplacements places the replicas that a definition is missing, provided that an UpToDate replica
// exists to sync from.
func placeReplacements(tx *model.Tx, d *model.Definition, free slots) {
	want := replica.DesiredCount(tx.World, d)
	if v, ok := tx.Prop(d, keyEvictMinReplicas); ok {
		if n, err := strconv.Atoi(v); err == nil && n > 0 {
			want = n
		}
	}
	missing := want - replica.EventualDiskfulCount(tx.World, d.Name)
	if d.Deleting != nil || missing <= 0 || replica.OtherUpToDate(tx.World, d.Name, "") == nil {
		return
	}
	// Place one replica at a time, because some replacements are better than none if there is not enough
	// space for all.
	for range missing {
		idle := idleCandidates(tx.World, d, free)
		if len(idle) == 0 {
			return
		}
		if placeOne(tx, d, idle) != nil {
			return
		}
		for _, node := range idle {
			if hasDisk(tx.World, d, node) {
				free.take(node)
			}
		}
	}
}

func placeOne(tx *model.Tx, d *model.Definition, nodes []string) error {
	filter := v1.AutoSelectFilter{AdditionalPlaceCount: new(v1.FlexInt(1)), NodeNameList: nodes}
	_, err := placement.Autoplace(tx, nil, d.Name, &filter, nil)
	return err
}

// idleCandidates returns the nodes that the definition's group allows, and that can start a resync of it.
func idleCandidates(w *model.World, d *model.Definition, free slots) (nodes []string) {
	if g, ok := w.Groups.Get(d.Group); ok {
		nodes = slices.Clone(g.Filter.NodeNameList)
	}
	if len(nodes) == 0 {
		nodes = slices.Sorted(maps.Keys(free))
	}
	return slices.DeleteFunc(nodes, func(node string) bool {
		return free.isBusy(node) || !w.Online(node) || hasDisk(w, d, node)
	})
}

func hasDisk(w *model.World, d *model.Definition, node string) bool {
	r, ok := w.Resources.Get(d.Name, node)
	return ok && replica.WillBeDiskful(w, r)
}
