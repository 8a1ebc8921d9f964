package notification

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// These limits keep the record of a receiver well below the size limit of every database.
const (
	maxQueued      = 50
	maxFiring      = 200
	maxAlerts      = 5
	maxMembers     = 100
	maxCauseLength = 400
)

// MaxReceivers limits the number of receivers.
const MaxReceivers = 20

// These are the minimum times between two notifications of a group whose severity has not risen.
const (
	updateInterval         = 5 * time.Minute
	criticalUpdateInterval = 30 * time.Second
)

// Enqueue queues the notifications that receivers have not had yet. firing holds the groups that have lasted long
// enough, and isOver reports whether a group has been absent long enough.
func Enqueue(tx *model.Tx, firing map[string]Group, isOver func(key string) bool) {
	for _, old := range slices.Collect(tx.Receivers.All) {
		r := *old
		r.Firing, r.Queue = map[string]model.FiringGroup{}, slices.Clip(r.Queue)
		for _, key := range slices.Sorted(maps.Keys(old.Firing)) {
			if isOver(key) && len(r.Queue) < maxQueued {
				push(tx, &r, old.Firing[key].Notification, v1.NotificationResolved)
			} else {
				r.Firing[key] = old.Firing[key]
			}
		}
		for _, key := range slices.Sorted(maps.Keys(firing)) {
			fire(tx, &r, key, firing[key])
		}
		isSame := func(a, b model.FiringGroup) bool {
			return a.Affected == b.Affected && len(a.Members) == len(b.Members)
		}
		if len(r.Queue) > len(old.Queue) || !maps.EqualFunc(r.Firing, old.Firing, isSame) {
			tx.PutReceiver(&r)
		}
	}
}

func push(tx *model.Tx, r *model.Receiver, n v1.Notification, status string) v1.Notification {
	n.ID, n.Cluster, n.Status, n.Timestamp = tx.NewUUID(), tx.Props()["Cluster/LocalID"], status, tx.Now.UnixMilli()
	if status == v1.NotificationFiring { // a resolution keeps the name, by which Alertmanager identifies the alert
		n.ClusterName = tx.Props()[prop.KeyClusterName]
	} else if node, isOutage := strings.CutPrefix(n.Group, outageKey("")); isOutage {
		// The title must not name a consequence, which may continue because of another node.
		n.Title = "Node " + node + " is offline."
		if n.Alerts[0].Kind == v1.AlertNode { // otherwise that alert was silenced
			n.Title = headline(n.Alerts[0])
		}
	}
	r.Queue = append(r.Queue, n)
	return n
}

// fire notifies a receiver of a group that is new, has another severity or has spread. While the queue is full, that
// is postponed.
func fire(tx *model.Tx, r *model.Receiver, key string, g Group) {
	audible := g.audible(tx.World, tx.Now)
	if len(audible) == 0 || len(r.Queue) >= maxQueued {
		return
	}
	last, isKnown := r.Firing[key]
	next := summarize(key, audible)
	next.Title, next.Started = g.title(tx.World, audible, last.Members), cmp.Or(last.Started, tx.Now.UnixMilli())
	isCritical := next.Severity == v1.AlertCritical
	hasSpread := next.Affected > last.Affected ||
		slices.ContainsFunc(next.Members, func(m uint32) bool { return !slices.Contains(last.Members, m) })
	isUnwanted := r.CriticalOnly && !isCritical
	age := tx.Now.Sub(time.UnixMilli(last.Timestamp)).Abs()
	isTooSoon := age < updateInterval
	switch {
	case !isKnown && (isUnwanted || len(r.Firing) >= maxFiring):
		return
	case !isKnown, isCritical && last.Severity != v1.AlertCritical: // news, which is sent at once
	case next.Severity != last.Severity && !isTooSoon: // sent as an update
	case !hasSpread:
		r.Firing[key] = shrink(last, next, r.Kind, len(audible))
		return
	case isCritical && next.Affected > last.Affected && age >= criticalUpdateInterval: // sent as an update
	case g.isOutage && !isCritical, isUnwanted, isTooSoon:
		return
	}
	if isKnown && r.Kind == v1.ReceiverAlertmanager && hasOtherLabels(tx, last, next) {
		push(tx, r, last.Notification, v1.NotificationResolved) // Alertmanager identifies an alert by its labels
	}
	next.Notification = push(tx, r, next.Notification, v1.NotificationFiring)
	next.Alerts, next.MoreAlerts = next.Alerts[:1], len(audible)-1
	r.Firing[key] = next
}

func hasOtherLabels(tx *model.Tx, last, next model.FiringGroup) bool {
	isRenamed := last.ClusterName != tx.Props()[prop.KeyClusterName]
	return isRenamed || last.Severity != next.Severity || last.Alerts[0].Kind != next.Alerts[0].Kind
}

// shrink forgets the members that have recovered, so that their next failure is reported. Alertmanager displays the
// current state, so its next reminder has the current text, unless that would change the labels.
func shrink(last, next model.FiringGroup, receiverKind string, alertCount int) model.FiringGroup {
	last.Members, last.Affected = next.Members, next.Affected
	if receiverKind == v1.ReceiverAlertmanager && last.Alerts[0].Kind == next.Alerts[0].Kind {
		last.Title, last.Alerts, last.MoreAlerts = next.Title, next.Alerts[:1], alertCount-1
	}
	return last
}

func summarize(key string, all []v1.Alert) (out model.FiringGroup) {
	out.Notification = v1.Notification{Group: key, Severity: v1.AlertWarning}
	for _, a := range all {
		if a.Severity == v1.AlertCritical {
			out.Severity = v1.AlertCritical
		}
		members := membersOf(a)
		out.Members = append(out.Members, members[:min(len(members), maxMembers-len(out.Members))]...)
		out.Affected += max(a.Count, 1)
		if len(out.Alerts) == maxAlerts {
			out.MoreAlerts++
			continue
		}
		a.Cause = fmt.Sprintf("%.*s", maxCauseLength, a.Cause)
		a.Resources = a.Resources[:min(len(a.Resources), maxAlerts)]
		out.Alerts = append(out.Alerts, a)
	}
	return out
}

// membersOf returns hashes that identify an alert and each of its resources.
func membersOf(a v1.Alert) (out []uint32) {
	// Numbers are ignored, because messages contain percentages and counts.
	problem := strings.Join(strings.FieldsFunc(a.Message, unicode.IsDigit), "")
	for _, resource := range append([]string{""}, resourcesOf(a)...) {
		out = append(out, crc32.ChecksumIEEE([]byte(problem+resource)))
	}
	return out
}

// title names the worst consequence of an outage. For other groups, it prefers an alert that has not been sent yet.
func (g Group) title(w *model.World, audible []v1.Alert, sent []uint32) string {
	if len(audible) == 1 {
		return headline(audible[0])
	}
	if g.isOutage {
		i := slices.IndexFunc(audible, func(a v1.Alert) bool {
			return a.Severity == v1.AlertCritical && a.Kind != v1.AlertNode
		})
		if i < 0 {
			return headline(audible[0])
		}
		nodes := append(OfflineNodesOf(w, audible[i]), audible[0].Node)
		slices.Sort(nodes)
		return fmt.Sprintf("%s Offline: %.200s.", headline(audible[i]), strings.Join(slices.Compact(nodes), ", "))
	}
	i := slices.IndexFunc(audible, func(a v1.Alert) bool {
		isNew := slices.ContainsFunc(membersOf(a), func(m uint32) bool { return !slices.Contains(sent, m) })
		return isNew && a.Severity == audible[0].Severity
	})
	return fmt.Sprintf("%s (and %d more)", headline(audible[max(i, 0)]), len(audible)-1)
}

func headline(a v1.Alert) string {
	switch names := resourcesOf(a); {
	case a.Count > 1:
		return fmt.Sprintf("%d resources: %s", a.Count, a.Message)
	case len(names) == 1:
		return names[0] + ": " + a.Message
	}
	return a.Message
}

// NextBatch returns what to send to a receiver now: its oldest notification, if any. Alertmanager is also reminded of
// all firing groups, unless further notifications must come first. Frequent changes thus do not let its alerts expire.
func NextBatch(r *model.Receiver) []v1.Notification {
	batch := slices.Clone(r.Queue[:min(len(r.Queue), 1)])
	if r.Kind == v1.ReceiverAlertmanager && len(r.Queue) <= 1 {
		for _, g := range r.Firing {
			if len(batch) == 0 || g.Group != batch[0].Group {
				batch = append(batch, g.Notification)
			}
		}
	}
	return batch
}

// Subject returns the first line of a notification for people.
func Subject(n v1.Notification) string {
	label := n.Status
	if n.Status == v1.NotificationFiring {
		label = n.Severity
	}
	if n.ClusterName != "" {
		n.Title = n.ClusterName + ": " + n.Title
	}
	return "[" + strings.ToUpper(label) + "] " + strings.Join(strings.Fields(n.Title), " ")
}

// Text returns the rest of a notification for people.
func Text(n v1.Notification) string {
	var b strings.Builder
	line := func(label, value string) {
		if value != "" {
			b.WriteString(label + value + "\n")
		}
	}
	if n.Status == v1.NotificationResolved {
		n.Alerts, n.MoreAlerts = nil, 0
		line("This problem has ended. It was first reported at ", formatTime(cmp.Or(n.Started, n.Timestamp))+".")
	}
	for _, a := range n.Alerts {
		if headline(a) != n.Title {
			line("Alert: ", headline(a))
		}
		if a.Count > 1 {
			line("Including: ", strings.Join(a.Resources, ", "))
		}
		line("Cause: ", a.Cause)
		line("Correction: ", a.Correction)
		line("Command: ", a.Command)
		line("Runbook: ", a.Runbook)
		b.WriteString("\n")
	}
	if n.MoreAlerts > 0 {
		line("Further alerts: ", strconv.Itoa(n.MoreAlerts))
	}
	return b.String() + "Holdfast cluster " + cmp.Or(n.ClusterName, n.Cluster) + ", " + formatTime(n.Timestamp)
}

func formatTime(unixMS int64) string { return time.UnixMilli(unixMS).UTC().Format(time.RFC3339) }

// Receivers returns the receivers with their status, and without their secrets.
func Receivers(w *model.World) []v1.NotificationReceiver {
	out := []v1.NotificationReceiver{}
	for r := range w.Receivers.All {
		shown := r.NotificationReceiver
		shown.SecretURL, shown.Status.Pending = "", len(r.Queue)
		out = append(out, shown)
	}
	return out
}

// Silences returns the silences that have not expired.
func Silences(w *model.World, now time.Time) []v1.Silence {
	out := []v1.Silence{}
	for s := range w.Silences.All {
		if s.Until > now.UnixMilli() {
			out = append(out, *s)
		}
	}
	return out
}
