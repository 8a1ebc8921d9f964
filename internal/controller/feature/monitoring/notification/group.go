// Package notification groups alerts by their root cause, and decides which notifications each receiver gets.
package notification

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Group is the alerts that have the same root cause. The first alert describes that cause.
type Group struct {
	Alerts []v1.Alert
	// isOutage means that the cause is an offline node.
	isOutage bool
}

// Groups returns the groups by key. An alert belongs to an offline node if it can be a consequence of that outage.
// Other alerts are grouped by their kind and location.
func Groups(w *model.World, all []v1.Alert, now time.Time) map[string]Group {
	out := map[string]Group{}
	isOutage := func(a v1.Alert) bool { return a.Kind == v1.AlertNode && a.Node != "" && !w.Online(a.Node) }
	for _, a := range all {
		if key := outageKey(a.Node); isOutage(a) {
			out[key] = Group{Alerts: append(out[key].Alerts, a), isOutage: true}
		}
	}
	for _, a := range all {
		if isOutage(a) {
			continue
		}
		key := cmp.Or(outageBehind(w, a, out, now), strings.TrimRight(a.Kind+"/"+a.Node+"/"+a.StoragePool, "/"))
		out[key] = Group{Alerts: append(out[key].Alerts, a), isOutage: out[key].isOutage}
	}
	return out
}

func outageKey(node string) string { return "offline/" + node }

// outageBehind returns the key of an outage that explains an alert for all of its resources, or "". It prefers an
// outage without a silence, so that planned work on one node does not hide the failure of another.
func outageBehind(w *model.World, a v1.Alert, groups map[string]Group, now time.Time) (key string) {
	if groups[outageKey(a.Node)].isOutage {
		return outageKey(a.Node)
	}
	consequences := []string{v1.AlertUnavailable, v1.AlertUnknown, v1.AlertSuspended, v1.AlertRedundancy,
		v1.AlertService}
	if !slices.Contains(consequences, a.Kind) || (a.Kind == v1.AlertRedundancy && w.Online(a.Node)) {
		return ""
	}
	for _, resource := range resourcesOf(a) {
		found := false
		for r := range w.Resources.Under(resource) {
			if !groups[outageKey(r.Node)].isOutage {
				continue
			}
			if found = true; key == "" || isNodeSilenced(w, groups[key].Alerts[0].Node, now) {
				key = outageKey(r.Node)
			}
		}
		if !found {
			return ""
		}
	}
	return key
}

func resourcesOf(a v1.Alert) []string {
	if len(a.Resources) == 0 && a.Resource != "" {
		return []string{a.Resource}
	}
	return a.Resources
}

// audible returns the alerts that no silence matches. A silence of a whole node includes the consequences of its
// outage.
func (g Group) audible(w *model.World, now time.Time) []v1.Alert {
	if g.isOutage && isNodeSilenced(w, g.Alerts[0].Node, now) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(g.Alerts), func(a v1.Alert) bool { return IsSilenced(w, a, now) })
}

// isNodeSilenced reports whether a silence covers all kinds of alerts of a node.
func isNodeSilenced(w *model.World, node string, now time.Time) bool {
	return IsSilenced(w, v1.Alert{Node: node}, now)
}

// IsSilenced reports whether silences cover an alert for all of its resources.
func IsSilenced(w *model.World, a v1.Alert, now time.Time) bool {
	is := func(want, value string) bool { return want == "" || strings.EqualFold(want, value) }
	isAudible := func(resource string) bool {
		for s := range w.Silences.All {
			matches := is(s.AlertKind, a.Kind) && is(s.Node, a.Node) && is(s.Resource, resource)
			if matches && s.Until > now.UnixMilli() {
				return false
			}
		}
		return true
	}
	if names := resourcesOf(a); len(names) >= max(a.Count, 1) {
		return !slices.ContainsFunc(names, isAudible)
	}
	return !isAudible("")
}

// Unverifiable returns the keys of the notified groups that concern an offline node. Their alerts may be absent only
// because the node does not report, so they must not be resolved.
func Unverifiable(w *model.World) (keys []string) {
	for r := range w.Receivers.All {
		for key, g := range r.Firing {
			if slices.ContainsFunc(g.Alerts, func(a v1.Alert) bool { return len(OfflineNodesOf(w, a)) > 0 }) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// OfflineNodesOf returns the offline nodes that an alert concerns, possibly repeatedly.
func OfflineNodesOf(w *model.World, a v1.Alert) []string {
	nodes := []string{a.Node}
	for _, resource := range resourcesOf(a) {
		for r := range w.Resources.Under(resource) {
			nodes = append(nodes, r.Node)
		}
	}
	return slices.DeleteFunc(nodes, func(name string) bool {
		n, ok := w.Nodes.Get(name)
		return !ok || n.Evicted || w.Online(name)
	})
}
