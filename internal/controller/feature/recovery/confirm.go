package recovery

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Confirm prepares the end of safe mode. It merges the records of this cluster, unless Merge has already done so, and
// marks the nodes whose records are still unknown. If the result contains an error, tx must be discarded.
func Confirm(tx *model.Tx, answers []Answer) (findings []v1.ApiCallRc) {
	var usable []Answer
	var answered []string
	hasMerged, hasUnmerged := false, false
	for _, a := range answers {
		n, ok := tx.Nodes.Get(a.Node)
		if !ok || a.Err != nil {
			continue
		}
		if !hasOwnRecords(tx.World, a) {
			// The resources of another cluster are recovered only on request.
			a.Inventory.Records, a.Inventory.Former = link.Records{}, link.Records{}
		} else if n.MergedRecords == digest(a.Inventory.Records) {
			hasMerged = true
		} else {
			hasUnmerged = true
		}
		usable, answered = append(usable, a), append(answered, a.Node)
	}
	if hasUnmerged || !hasMerged {
		findings = slices.DeleteFunc(Merge(tx, usable, v1.RecoveryRequest{}), func(rc v1.ApiCallRc) bool {
			return rc.RetCode == v1.InfoNoop
		})
	}
	isAdoption := isBeingAdopted(tx.World)
	for _, n := range values(tx.Nodes.All) {
		storesRecords := n.Type.HasSatellite() && !n.Type.IsSpecial() && !isAdoption
		n.MergedRecords, n.AwaitsRecovery = "", storesRecords && !contains(answered, n.Name)
		tx.PutNode(&n)
		if n.AwaitsRecovery {
			findings = append(findings, v1.ApiCallRc{RetCode: v1.WarnNotConnected,
				Message:    "The records of node '" + n.Name + "' have not been read.",
				Cause:      "it is unreachable or was evicted",
				Correction: "Run 'holdfast recover' when it has returned. Until then, nothing is changed on it."})
		}
	}
	if !isAdoption {
		findings = append(findings, suspendRetention(tx)...)
	}
	return findings
}

// suspendRetention keeps an outdated schedule, of which no node has a record, from deleting backups.
func suspendRetention(tx *model.Tx) (warnings []v1.ApiCallRc) {
	for _, s := range values(tx.Schedules.All) {
		if s.KeepRemote == nil && s.KeepByAge == (v1.RetentionByAge{}) {
			continue
		}
		s.Unconfirmed = true
		tx.PutSchedule(&s)
		warnings = append(warnings, v1.ApiCallRc{RetCode: v1.MaskWarn,
			Message:    "Schedule '" + s.Name + "' deletes no backups until you confirm its retention.",
			Cause:      "that may have been extended since the database was backed up",
			Correction: "Check 'schedule list', and set the retention again with 'schedule modify " + s.Name + "'."})
	}
	return warnings
}

func digest(r link.Records) string { return fmt.Sprintf("%x", sha256.Sum256(encode(r))) }

// Disruptions returns an error for each replica in use that the desired state in w would take down or disconnect.
// It considers the nodes whose records may be newer than the database before.
func Disruptions(before, w *model.World, answers []Answer) (out []v1.ApiCallRc) {
	for _, a := range answers {
		if !hasOwnRecords(before, a) {
			continue
		}
		for _, use := range a.Inventory.Uses {
			if cause := disruption(w, a, use); cause != "" {
				out = append(out, v1.ApiCallRc{RetCode: v1.FailInUse, Cause: cause,
					Message: fmt.Sprintf("Resource %.64q is in use, and would be interrupted.", use.Resource),
					Correction: "Run 'holdfast recover --confirm' without skipping the resource or its nodes, and " +
						"check the nodes' addresses. Otherwise, stop the application that uses the resource."})
			}
		}
	}
	return out
}

func disruption(w *model.World, a Answer, use link.Use) string {
	r, ok := w.Resources.Get(use.Resource, a.Node)
	if !ok {
		return "" // the node leaves the replica unchanged; its peers tell whether they would drop it
	}
	next, running := desired.Resource(w, r), a.Inventory.DRBD[use.Resource]
	if r.UUID != use.UUID || next.Delete || next.Inactive {
		return fmt.Sprintf("the database would replace or stop the replica on node '%s'", a.Node)
	}
	for _, peer := range use.Peers {
		if now := connection(running, a.Node, peer); now != "" && now != connection(next.DRBD, a.Node, peer) {
			return fmt.Sprintf("node '%s' would disconnect from node %.64q, and one of them is Primary", a.Node, peer)
		}
	}
	return ""
}

// connection describes the settings that cannot change while two nodes stay connected. It is empty if the
// configuration does not connect them. The result contains a secret.
func connection(d *link.DRBD, local, peer string) string {
	if d == nil {
		return ""
	}
	for _, c := range d.Connections {
		isIsolated := slices.ContainsFunc(c.Paths, func(p link.DRBDPath) bool { return p.Name == drbd.PlaceholderPath })
		if ends := []string{c.A, c.B}; isIsolated && contains(ends, local) && contains(ends, peer) {
			return ""
		}
	}
	out, addresses := d.Secret, endpoints(d, local)
	for _, node := range []string{local, peer} {
		i := slices.IndexFunc(d.Nodes, func(n link.DRBDNode) bool { return n.Name == node })
		if i < 0 {
			return ""
		}
		out += fmt.Sprintf(" %d %s", d.Nodes[i].NodeID, addresses[node])
	}
	return out
}
