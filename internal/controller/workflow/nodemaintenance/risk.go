package nodemaintenance

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// risksOf describes the resources that would be harmed if a node went offline, or returns "".
func risksOf(w *model.World, node string) string {
	var risks []string
	for r := range w.ResourcesOn(node) {
		if d, ok := w.Definitions.Get(r.Definition); ok && isServing(r) {
			if risk := riskOf(w, d, r); risk != "" {
				risks = append(risks, "resource '"+d.Name+"' "+risk)
			}
		}
	}
	return summarize(risks)
}

func summarize(items []string) string {
	const limit = 10
	if len(items) > limit {
		items = append(items[:limit:limit], fmt.Sprintf("and %d more", len(items)-limit))
	}
	return strings.Join(items, "; ")
}

func isActive(r *model.Resource) bool { return r.Deleting == nil && !r.Inactive && len(r.Volumes) > 0 }

// isServing also includes a replica whose deletion waits because its data or its vote is still needed.
func isServing(r *model.Resource) bool { return isActive(r) || membership.IsDeletionDeferred(r) }

// survivorsOf returns the other replicas that are expected to stay online.
func survivorsOf(w *model.World, r *model.Resource) []*model.Resource {
	return slices.DeleteFunc(replica.Replicas(w, r.Definition), func(o *model.Resource) bool {
		isOnline := w.Online(o.Node) && !w.InMaintenance(o.Node)
		return o.Node == r.Node || !isActive(o) || !isOnline
	})
}

func riskOf(w *model.World, d *model.Definition, r *model.Resource) string {
	hasDisk, survivors := r.Diskless == model.Diskful, survivorsOf(w, r)
	hasData := func(o *model.Resource) bool {
		return replica.HasActiveDisk(o) && replica.IsUpToDate(w, o) &&
			!replica.IsDisconnected(w, d.Name, r.Node, o.Node)
	}
	st, _ := w.ResourceStatus.Get(d.Name, r.Node)
	mayDiffer := w.ReplicasMayDiffer(d) ||
		replica.HasOutOfSyncMarks(st, link.MarksDiffer, link.MarksVerifying, link.MarksUnresolved)
	switch {
	case r.DRBD == nil && hasDisk:
		return "is not replicated"
	case r.DRBD == nil:
		return ""
	case !hasDisk:
	case !slices.ContainsFunc(survivors, hasData):
		return "would have no up-to-date replica"
	case mayDiffer:
		return "may have different data on its replicas, which DRBD could resync in the wrong direction (see " +
			"'scrub status " + d.Name + "')"
	}
	quorum, _ := w.Prop(d, replica.KeyQuorum)
	redundancy, _ := w.Prop(d, replica.KeyMinimumRedundancy)
	for _, o := range survivors {
		isRelevant := replica.IsInUse(w, o) || hasData(o)
		if o.DRBD != nil && isRelevant && !votesOf(w, o, survivors).allowIO(quorum, redundancy) {
			return "would lose quorum or access to its data on node '" + o.Node + "'"
		}
	}
	return ""
}

// votes counts the diskful and the diskless voters of a resource, and those that one replica can rely on.
type votes struct{ disks, upToDate, diskless, presentDiskless int }

// votesOf counts the votes that r would have. It is stricter than DRBD, which also counts a disk that is resyncing,
// and stops counting a peer that has left cleanly: a reboot is not always clean.
func votesOf(w *model.World, r *model.Resource, survivors []*model.Resource) (v votes) {
	for o := range w.Resources.Under(r.Definition) {
		isReachable := o == r || replica.IsConnected(w, r.Definition, r.Node, o.Node)
		isPresent := isReachable && slices.Contains(survivors, o)
		switch {
		case membership.HasDiskVote(o):
			if v.disks++; isPresent && replica.IsUpToDate(w, o) {
				v.upToDate++
			}
		case membership.IsInPeerConfig(o) && !o.DRBD.Client:
			// A diskless replica has quorum if its diskful peers have, so it needs no link to other diskless voters.
			isCounted := isReachable || r.Diskless != model.Diskful
			if v.diskless++; isCounted && slices.Contains(survivors, o) {
				v.presentDiskless++
			}
		}
	}
	return v
}

// allowIO applies DRBD's options quorum and quorum-minimum-redundancy.
func (v votes) allowIO(quorum, redundancy string) bool {
	winsTie := quorum == drbd.QuorumMajority && 2*v.upToDate == v.disks && 2*v.presentDiskless > v.diskless
	hasQuorum := winsTie || v.upToDate >= v.required(quorum)
	return hasQuorum && v.upToDate >= max(v.required(redundancy), 1)
}

func (v votes) required(option string) int {
	switch option {
	case drbd.QuorumMajority:
		return v.disks/2 + 1
	case "all":
		return v.disks
	}
	n, _ := strconv.Atoi(option) // "off" requires none
	return n
}
