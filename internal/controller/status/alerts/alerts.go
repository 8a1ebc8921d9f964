// Package alerts evaluates whether a cluster's data is safe and which problems require an operator. It
// produces one ordered list that the web UI, the command line, the API and the metrics share.
//
// Invariants: every alert has a cause in the cluster state and clears when that cause is gone. Problems that
// Holdfast resolves automatically raise no alert. Several problems with the same cause form one alert.
package alerts

import (
	"cmp"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxListedResources is the maximum number of resources that an alert lists.
const maxListedResources = 20

// Status evaluates the entire cluster.
func Status(w *model.World) v1.ClusterStatus {
	status, _ := Evaluate(w)
	return status
}

// Evaluate is like Status, but also returns the health of each resource that is not being deleted, for
// callers that display many resources.
func Evaluate(w *model.World) (v1.ClusterStatus, map[*model.Definition]Health) {
	f := collector{
		w:                  w,
		assessor:           risk.NewAssessor(w),
		byKey:              map[string]*v1.Alert{},
		offlineReplicas:    map[string]int{},
		healthByDefinition: make(map[*model.Definition]Health, w.Definitions.Len()),
	}
	all := allMembers(w)
	for d := range w.Definitions.All {
		f.checkRollback(d)
		if d.Deleting != nil {
			f.checkSatelliteFailures(d)
			continue
		}
		members, ok := all[d.Name]
		if !ok {
			members = membersOf(w, d.Name)
		}
		health := evaluateHealth(w, d, members)
		f.checkResource(d, health)
		f.checkTolerance(d, health)
		f.checkAutoSnapshots(d)
		f.checkRPO(d)
		f.checkScrub(d)
	}
	f.checkServices()
	f.checkReferences()
	f.checkFailedSnapshots()
	f.checkLostSnapshots()
	f.checkFailedRollbacks()
	f.checkFailedOperations()
	f.checkReceivers()
	f.checkSafety()
	f.checkControllers()
	f.checkNodes()
	f.checkPools()
	f.checkTrash()
	f.checkLockedVolumes()
	f.checkFailedBackups()
	f.checkDatabaseBackup()
	f.checkStalledTransfers()
	f.checkDamagedBackups()
	f.checkUnconfirmedSchedules()
	f.out.Alerts = make([]v1.Alert, 0, len(f.byKey))
	for _, n := range f.byKey {
		n.Runbook = v1.RunbookURL(n.Kind)
		f.out.Alerts = append(f.out.Alerts, *n)
	}
	slices.SortFunc(f.out.Alerts, compareAlerts)
	return f.out, f.healthByDefinition
}

// compareAlerts orders alerts by severity, then by kind, then by age.
func compareAlerts(a, b v1.Alert) int {
	return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(kindRank(a.Kind), kindRank(b.Kind)),
		cmp.Compare(a.Since, b.Since), cmp.Compare(a.Message, b.Message))
}

func kindRank(kind string) int { return slices.Index(v1.AlertKinds(), kind) }

// collector collects alerts. Alerts with the same cause have the same key.
type collector struct {
	w        *model.World
	assessor *risk.Assessor
	out      v1.ClusterStatus
	byKey    map[string]*v1.Alert
	// offlineReplicas counts, by node key, the resources that are missing their replica on that node.
	offlineReplicas    map[string]int
	healthByDefinition map[*model.Definition]Health
}

// add adds a resource to the alert with the given key. It calls newAlert to create the alert if it does not
// exist yet.
func (f *collector) add(key, resource string, newAlert func() v1.Alert) {
	n, ok := f.byKey[key]
	if !ok {
		created := newAlert()
		n = &created
		f.byKey[key] = n
	}
	if resource == "" {
		return
	}
	n.Count++
	if len(n.Resources) < maxListedResources {
		n.Resources = append(n.Resources, resource)
	}
	n.Resource = resource
	if n.Count > 1 {
		n.Resource = ""
	}
}

func (f *collector) checkNodes() {
	for n := range f.w.Nodes.All {
		if !n.Type.HasSatellite() || n.Deleting != nil {
			continue
		}
		f.out.Nodes.Total++
		if n.Evacuating {
			f.checkEvacuation(n)
		}
		if n.Maintenance != nil {
			f.out.Nodes.Maintenance++
		}
		f.checkFiles(n)
		f.checkDRBDVersion(n)
		switch {
		case n.Evicted:
			f.add("node "+n.Name, "", func() v1.Alert {
				return v1.Alert{
					Kind:       v1.AlertNode,
					Severity:   v1.AlertWarning,
					Node:       n.Name,
					Message:    "Node " + n.Name + " was evicted.",
					Cause:      "it was offline for too long, and its replicas are being replaced on other nodes",
					Correction: "Restore the node when it is back online, or declare it lost if it will not return.",
					Command:    "holdfast node restore " + n.Name,
				}
			})
		case f.w.Online(n.Name):
			f.out.Nodes.Online++
		case IsNodePending(f.w, n.Name):
			f.out.Nodes.Pending++
		default:
			f.addOfflineNode(n)
		}
	}
}

func (f *collector) addOfflineNode(n *model.Node) {
	st, _ := f.w.NodeStatus.Get(n.Name)
	if n.Maintenance != nil && st.State == model.ConnOffline {
		return // resources that become unavailable have alerts of their own
	}
	kind, message := v1.AlertNode, fmt.Sprintf("Node %s is offline", n.Name)
	if st.State == model.ConnQuarantined {
		kind, message = v1.AlertQuarantined, fmt.Sprintf("Node %s is quarantined", n.Name)
	}
	if k := f.offlineReplicas[model.Key(n.Name)]; k > 0 {
		message += fmt.Sprintf("; %s a usable replica.", volumesMissing(k))
	} else {
		message += "."
	}
	alert := v1.Alert{
		Kind:       kind,
		Severity:   v1.AlertWarning,
		Node:       n.Name,
		Message:    message,
		Cause:      describe.OfflineReason(f.w, n.Name),
		Correction: describe.OfflineCorrection(f.w, n.Name),
		Command:    "holdfast explain node " + n.Name,
		Since:      st.Since.UnixMilli(),
	}
	if at, scheduled := replica.EvictionTime(f.w, n); scheduled {
		alert.Cause += "; unless it returns, it is evicted at " + at.UTC().Format("15:04 UTC") +
			", and its replicas are replaced if other nodes can take them"
	}
	f.add("node "+n.Name, "", func() v1.Alert { return alert })
}

func volumesMissing(n int) string {
	if n == 1 {
		return "1 volume is missing"
	}
	return fmt.Sprintf("%d volumes are missing", n)
}

func (f *collector) checkLockedVolumes() {
	if _, unlocked := f.w.MasterKey(); unlocked || f.w.WrappedKey() == nil {
		return
	}
	add := func(severity, message string) {
		f.add("locked", "", func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertLocked,
				Severity:   severity,
				Message:    message,
				Cause:      "the master passphrase has not been entered since the controller was started",
				Correction: "Enter the master passphrase.",
				Command:    "holdfast encryption enter-passphrase",
			}
		})
	}
	for r := range f.w.Resources.All {
		if model.HasLayer(r.Stack, v1.LayerTypeLuks) {
			add(v1.AlertCritical, "Encrypted volumes are locked.")
			return
		}
	}
	for t := range f.w.Transfers.All {
		if backingup.IsLocked(f.w, t) {
			add(v1.AlertWarning, "Backups or restores are waiting for the master passphrase.")
			return
		}
	}
	for t := range f.w.Targets.All {
		if t.EncryptedPassword != "" {
			add(v1.AlertWarning, "Targets with CHAP cannot be started, changed or served from new replicas.")
			return
		}
	}
}
