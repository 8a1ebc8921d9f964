package page

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Row limits of the overview.
const (
	maxOverviewAlerts = 12
	maxOverviewSyncs  = 8
	maxRecentChanges  = 10
)

// Overview is the start page. It shows the health of the cluster and the active alerts.
type Overview struct {
	// Headline states the health in one sentence, and Summary adds details.
	Headline   Label
	Summary    string
	Alerts     []AlertRow
	MoreAlerts int
	Syncs      []Sync
	MoreSyncs  int
	// Running are the backups and restores in progress.
	Running []TransferRow
	// Operations are the other running operations.
	Operations []OperationRow
	Capacity   []Capacity
	Recent     []Change
	// Controllers is empty if there is only one controller.
	Controllers []ControllerRow
	// Steps guide the user of an empty cluster to the first volume. They are omitted once a volume exists.
	Steps []Step
}

// ControllerRow is one of several controllers.
type ControllerRow struct {
	Name  string
	Label Label
}

func controllerLabel(state string) Label {
	switch state {
	case v1.MemberLeader:
		return Label{ToneHealthy, "good", "Leader"}
	case v1.MemberStandby:
		return Label{ToneHealthy, "good", "Standby"}
	case v1.MemberLoading:
		return Label{ToneInProgress, "working", "Loading"}
	case v1.MemberUnreachable:
		return Label{ToneAttention, "attention", "Unreachable"}
	}
	return Label{ToneUnknown, "unknown", "Unknown"}
}

// AlertRow is an alert prepared for display.
type AlertRow struct {
	v1.Alert
	Label      Label
	IsSilenced bool
	// Subject links to the affected object.
	Subject Link
	// Action links to the page on which the problem can be fixed.
	Action Link
	// Since is the zero time if the start of the alert is unknown.
	Since time.Time
}

// BuildOverview builds the overview. The journal must be ordered newest first.
func BuildOverview(f Facts, journal []v1.JournalEntry) Overview {
	out := Overview{
		Running:  activeTransfers(f, ""),
		Capacity: poolCapacities(f.World),
		Recent:   recentChanges(f.World, journal, maxRecentChanges),
	}
	out.Headline, out.Summary = headline(f)
	for _, alert := range f.Status.Alerts[:min(maxOverviewAlerts, len(f.Status.Alerts))] {
		out.Alerts = append(out.Alerts, alertRow(f, alert))
	}
	out.MoreAlerts = len(f.Status.Alerts) - len(out.Alerts)
	for _, m := range f.Status.Controllers {
		out.Controllers = append(out.Controllers, ControllerRow{m.Name, controllerLabel(m.State)})
	}
	out.Syncs = f.Syncs
	if k := len(out.Syncs); k > maxOverviewSyncs {
		out.Syncs, out.MoreSyncs = out.Syncs[:maxOverviewSyncs], k-maxOverviewSyncs
	}
	out.Running = out.Running[:min(len(out.Running), maxOverviewSyncs)]
	for _, op := range operationRows(f, ActivityFilter{}) {
		stored, _ := f.World.Operations.Get(op.ID)
		if stored.Running() && stored.Transfer == "" && len(out.Operations) < maxOverviewSyncs {
			out.Operations = append(out.Operations, op)
		}
	}
	if f.World.Definitions.Len() == 0 {
		out.Steps = setupSteps(f)
	}
	return out
}

func alertRow(f Facts, alert v1.Alert) AlertRow {
	row := AlertRow{Alert: alert, Label: alertLabel(alert), IsSilenced: notification.IsSilenced(f.World, alert, f.Now)}
	if alert.Since > 0 {
		row.Since = time.UnixMilli(alert.Since)
	}
	switch {
	case alert.Resource != "":
		row.Subject = Link{alert.Resource, "/volumes/" + url.PathEscape(alert.Resource)}
	case alert.Count > 1:
		row.Subject = Link{FormatCount(alert.Count, "volume"), "/volumes?state=alerts"}
	}
	row.Action = alertAction(alert, row.Subject)
	return row
}

// backupCommand is the prefix of the command of an alert that a new backup resolves.
const backupCommand = "holdfast backup create "

// alertAction returns the link to the page on which an alert can be resolved.
func alertAction(alert v1.Alert, subject Link) Link {
	switch {
	case alert.Kind == v1.AlertStandAlone:
		return Link{"View diagnosis", subject.Href}
	case alert.Kind == v1.AlertOperation:
		return Link{"View operations", "/activity#operations"}
	case alert.Kind == v1.AlertLocked:
		return Link{"Enter passphrase", "/settings"}
	case strings.HasPrefix(alert.Command, backupCommand) && alert.Resource != "":
		remote, _, _ := strings.Cut(strings.TrimPrefix(alert.Command, backupCommand), " ")
		return Link{"Retry backup", "/do/back-up?" + url.Values{
			"volume": {alert.Resource},
			"remote": {remote},
		}.Encode()}
	case alert.Kind == v1.AlertBackup && alert.Node == "":
		return Link{"View backups", "/protection?q=" + url.QueryEscape(alert.Resource)}
	case alert.ResourceGroup != "":
		return Link{"Place replicas", "/do/adjust?group=" + url.QueryEscape(alert.ResourceGroup)}
	case strings.HasPrefix(alert.Command, "holdfast notification "):
		return Link{"View receivers", "/activity/notifications"}
	case alert.StoragePool != "":
		return Link{"View pool", "/storage?q=" + url.QueryEscape(alert.StoragePool)}
	case subject.Href != "":
		return Link{"View details", subject.Href}
	case alert.Node != "":
		return Link{"View node", "/nodes/" + url.PathEscape(alert.Node)}
	}
	return Link{}
}

func alertLabel(alert v1.Alert) Label {
	texts := map[string]string{v1.AlertStandAlone: "Disconnected", v1.AlertUnavailable: "Unavailable",
		v1.AlertSuspended: "I/O suspended", v1.AlertLocked: "Locked", v1.AlertSafeMode: "Safe mode",
		v1.AlertUnauthenticated: "No authentication",
		v1.AlertQuarantined:     "Node quarantined",
		v1.AlertNode:            "Node offline", v1.AlertFailed: "Failed", v1.AlertPool: "Pool",
		v1.AlertSpace:      "Nearly full",
		v1.AlertRedundancy: "Degraded", v1.AlertBackup: "No backup", v1.AlertController: "Controller",
		v1.AlertUnknown: "Unknown", v1.AlertService: "Service", v1.AlertConfig: "Configuration",
		v1.AlertScrub:        "Scrub",
		v1.AlertUnreplicated: "Not replicated", v1.AlertOperation: "Failed"}
	text := cmp.Or(texts[alert.Kind], alert.Kind)
	if alert.Severity == v1.AlertCritical {
		return Label{ToneBad, "bad", text}
	}
	return Label{ToneAttention, "attention", text}
}

// Step is a setup step for an empty cluster.
type Step struct {
	Done                 bool
	Title, Text, Command string
	Action               Link
}

func setupSteps(f Facts) []Step {
	hasPools := false
	for p := range f.World.Pools.All {
		hasPools = hasPools || !p.Diskless()
	}
	return []Step{
		{
			Done:    f.Status.Nodes.Online > 0,
			Title:   "Add a node",
			Text:    "Install the satellite on a host with disks, and register its address with the controller.",
			Command: "holdfast node create NAME ADDRESS",
			Action:  Link{"Add node", "/do/add-node"},
		},
		{
			Done:  hasPools,
			Title: "Add storage",
			Text: "Create a storage pool from an unused disk. For an existing volume group or zpool, " +
				"use 'holdfast storage-pool create'.",
			Command: "holdfast physical-storage create-device-pool --pool-name pool --storage-pool pool lvmthin " +
				"NAME /dev/DISK",
			Action: Link{"Add storage", "/storage/disks"},
		},
		firstVolumeStep(f.World),
	}
}

// firstVolumeStep returns the last setup step. The default group requires two replicas, so if only one node
// has storage, a group with one replica must be created first.
func firstVolumeStep(w *model.World) Step {
	out := Step{
		Title:   "Create the first volume",
		Text:    "Volumes are spawned from a resource group, which determines their number of replicas.",
		Command: "holdfast volume create VOLUME SIZE --group GROUP",
		Action:  Link{"New volume", "/do/spawn"},
	}
	storageNodes := map[string]bool{}
	for p := range w.Pools.All {
		if !p.Diskless() {
			storageNodes[model.Key(p.Node)] = true
		}
	}
	if len(storageNodes) != 1 {
		return out
	}
	for g := range w.Groups.All {
		if g.PlaceCount() == 1 {
			out.Action.Href += "?group=" + url.QueryEscape(g.Name)
			return out
		}
	}
	out.Text = "With storage on only one node, a volume can have only one replica. " +
		"Create a resource group with one replica, and then create the volume from it."
	out.Command = "holdfast resource-group create single --place-count 1"
	out.Action = Link{"New group with one replica",
		"/do/add-group?name=single&replicas=1"}
	return out
}
