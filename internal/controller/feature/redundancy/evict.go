package redundancy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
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

// evictOfflineNodes evicts the nodes that have been offline for too long and returns a log message for each.
func evictOfflineNodes(tx *model.Tx) []string {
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
	if !scheduled || now.Before(at) || EvictionObstacle(w, n.Name) != "" {
		return "", false
	}
	return "it has been offline for too long, and no node has a DRBD connection to it", true
}

// EvictionObstacle says what keeps an offline node from being evicted automatically at any time, or returns "".
func EvictionObstacle(w *model.World, node string) string {
	if HasDRBDConnection(w, node) {
		return "other nodes still have a DRBD connection to it"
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
		return "too many nodes are offline"
	}
	return ""
}

// HasDRBDConnection reports whether any online node has a DRBD connection to the given node. Such a node must not be
// evicted: its disks would keep their configuration and votes, while the others stop counting them.
func HasDRBDConnection(w *model.World, node string) bool {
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
		if r.Inactive && !replica.IsActivationDeferred(r) {
			r = replica.SetProp(tx, r, keyWasInactive, "True")
		}
		replica.Deactivate(tx, r)
	}
	cancelVacating(tx, n.Name)
	Meet(tx, startVacating(tx, &next))
}

// reactivate undoes the effect of an eviction on a replica.
func reactivate(tx *model.Tx, r *model.Resource) *model.Resource {
	if !r.Inactive || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return r
	}
	if r.Props[keyWasInactive] != "" {
		return replica.SetProp(tx, r, keyWasInactive, "")
	}
	r, blocker := replica.Activate(tx, r)
	if blocker != nil {
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: blocker.Cause, Correction: blocker.Correction,
			Message: fmt.Sprintf("Resource '%s' on node '%s' remains inactive for now.", r.Definition, r.Node),
			Details: "It is activated automatically as soon as that is safe.",
			ObjRefs: map[string]string{"RscDfn": r.Definition, "Node": r.Node}})
	}
	return r
}

// evictionNeeds asks for one disk at a time, because some replacements are better than none.
func evictionNeeds(w *model.World, d *model.Definition) []Need {
	minimum, _ := w.Prop(d, keyEvictMinReplicas)
	want := cmp.Or(d.ReplicaCount, max(0, numberOr(minimum, 0)), replica.GroupCount(w, d))
	if d.Deleting != nil || replica.EventualDiskfulCount(w, d.Name) >= want {
		return nil
	}
	for _, r := range replica.Replicas(w, d.Name) {
		if n, ok := w.Nodes.Get(r.Node); ok && n.Evicted && replica.NeedsMetadata(r) {
			return []Need{{Reason: kindEviction, Resource: d.Name, Adds: true, Replaces: n.Name}}
		}
	}
	return nil
}
