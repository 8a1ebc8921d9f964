package page

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status/space"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Rows that the overview shows of what may be long.
const (
	overviewNeeds  = 12
	overviewSyncs  = 8
	overviewRecent = 10
)

// Overview answers whether the data is safe and what needs somebody.
type Overview struct {
	// Headline is the answer in one sentence, Rest says what follows from it.
	Headline  Label
	Rest      string
	Needs     []NeedRow
	MoreNeeds int
	Syncs     []Sync
	MoreSyncs int
	// Running are the backups and restores that are under way.
	Running  []TransferRow
	Capacity []Capacity
	Recent   []Change
	// Steps lead an empty cluster to its first volume; empty once there is one.
	Steps []Step
}

// NeedRow is one thing that needs somebody.
type NeedRow struct {
	v1.Alert
	Label Label
	// Subject is what it is about.
	Subject Link
	// Action leads to where it can be mended.
	Action Link
	// Since is the zero time where it is not known.
	Since time.Time
}

// ShowOverview makes the overview; journal is the newest first.
func ShowOverview(f Facts, journal []v1.JournalEntry) Overview {
	out := Overview{Running: transfers(f, ""), Capacity: capacity(f.World), Recent: recent(f.World, journal, overviewRecent)}
	out.Headline, out.Rest = headline(f)
	for _, n := range f.Status.Alerts[:min(overviewNeeds, len(f.Status.Alerts))] {
		out.Needs = append(out.Needs, needRow(n))
	}
	out.MoreNeeds = len(f.Status.Alerts) - len(out.Needs)
	out.Syncs = f.Syncs
	if k := len(out.Syncs); k > overviewSyncs {
		out.Syncs, out.MoreSyncs = out.Syncs[:overviewSyncs], k-overviewSyncs
	}
	out.Running = out.Running[:min(len(out.Running), overviewSyncs)]
	if f.World.Definitions.Len() == 0 {
		out.Steps = steps(f)
	}
	return out
}

func needRow(n v1.Alert) NeedRow {
	row := NeedRow{Alert: n, Label: needLabel(n)}
	if n.Since > 0 {
		row.Since = time.UnixMilli(n.Since)
	}
	switch {
	case n.Resource != "":
		row.Subject = Link{n.Resource, "/volumes/" + url.PathEscape(n.Resource)}
	case n.Count > 1:
		row.Subject = Link{Count(n.Count, "volume"), "/volumes?state=alerts"}
	}
	row.Action = remedy(n, row.Subject)
	return row
}

// backupCommand begins the command of a need that a new backup mends.
const backupCommand = "linstor backup create "

// remedy leads to where a need can be seen to.
func remedy(n v1.Alert, subject Link) Link {
	switch {
	case n.Kind == v1.AlertSplit:
		return Link{"See the diagnosis", subject.Href}
	case n.Kind == v1.AlertLocked:
		return Link{"Enter the passphrase", "/settings"}
	case strings.HasPrefix(n.Command, backupCommand) && n.Resource != "":
		remote, _, _ := strings.Cut(strings.TrimPrefix(n.Command, backupCommand), " ")
		return Link{"Repeat the backup", "/do/back-up?" + url.Values{"volume": {n.Resource}, "remote": {remote}}.Encode()}
	case n.Kind == v1.AlertBackup && n.Node == "":
		return Link{"See the backups", "/protection?q=" + url.QueryEscape(n.Resource)}
	case n.ResourceGroup != "":
		return Link{"Place them", "/do/adjust?group=" + url.QueryEscape(n.ResourceGroup)}
	case n.StoragePool != "":
		return Link{"See the pool", "/storage?q=" + url.QueryEscape(n.StoragePool)}
	case subject.Href != "":
		return Link{"See what is wrong", subject.Href}
	case n.Node != "":
		return Link{"See the node", "/nodes/" + url.PathEscape(n.Node)}
	}
	return Link{}
}

func needLabel(n v1.Alert) Label {
	words := map[string]string{v1.AlertSplit: "Disconnected", v1.AlertUnreachable: "No access",
		v1.AlertSuspended: "Writes held", v1.AlertLocked: "Locked", v1.AlertSafeMode: "No orders", v1.AlertUnauthenticated: "Unguarded",
		v1.AlertNode: "Node away", v1.AlertFailed: "Failed", v1.AlertPool: "Pool", v1.AlertSpace: "Nearly full",
		v1.AlertRedundancy: "Copy missing", v1.AlertBackup: "No backup", v1.AlertController: "Controller",
		v1.AlertUnknown: "Unknown", v1.AlertService: "Service", v1.AlertConfig: "Configuration",
		v1.AlertUnreplicated: "Not replicated"}
	if n.Severity == v1.AlertCritical {
		return Label{ToneBad, "bad", words[n.Kind]}
	}
	return Label{ToneAttention, "attention", words[n.Kind]}
}

// Capacity is the space of all storage pools of one name.
type Capacity struct {
	Name  string
	Nodes int
	// Sizes are in KiB. Promised is what volumes may grow to.
	UsedKiB, TotalKiB, PromisedKiB int64
	Percent                        float64
	Tone                           Tone
	// FullInDays is when the first of them will be full at the pace of the last weeks, 0 for not soon.
	FullInDays int
	// Fullest is the node whose pool is fullest, where that is much more than the average.
	Fullest        string
	FullestPercent float64
}

func capacity(w *model.World) []Capacity {
	byName := map[string]*Capacity{}
	shared := map[string]bool{}
	for p := range w.Pools.All {
		st, ok := w.PoolStatus.Get(p.Node, p.Name)
		if p.Diskless() || !ok || !st.Known || st.TotalKiB <= 0 || p.SharedSpace != "" && shared[p.SharedSpace] {
			continue
		}
		shared[p.SharedSpace] = true
		key := model.Key(p.Name)
		c := byName[key]
		if c == nil {
			c = &Capacity{Name: p.Name}
			byName[key] = c
		}
		used := st.TotalKiB - st.FreeKiB
		c.Nodes, c.UsedKiB, c.TotalKiB = c.Nodes+1, c.UsedKiB+used, c.TotalKiB+st.TotalKiB
		if ahead, known := space.Forecast(w, p.Node, p.Name); known && ahead.FullInDays > 0 && (c.FullInDays == 0 || ahead.FullInDays < c.FullInDays) {
			c.FullInDays = ahead.FullInDays
		}
		c.PromisedKiB += w.PoolReservation(p.Node, p.Name).ReservedKiB
		if full := 100 * float64(used) / float64(st.TotalKiB); full >= c.FullestPercent {
			c.Fullest, c.FullestPercent = p.Node, full
		}
	}
	out := make([]Capacity, 0, len(byName))
	for _, c := range byName {
		c.Percent = 100 * float64(c.UsedKiB) / float64(c.TotalKiB)
		c.Tone = fillTone(c.FullestPercent)
		if c.FullestPercent < c.Percent+10 {
			c.Fullest = ""
		}
		out = append(out, *c)
	}
	slices.SortFunc(out, func(a, b Capacity) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// Step is one step of an empty cluster towards its first volume.
type Step struct {
	Done                 bool
	Title, Text, Command string
	Action               Link
}

func steps(f Facts) []Step {
	pools := false
	for p := range f.World.Pools.All {
		pools = pools || !p.Diskless()
	}
	return []Step{
		{Done: f.Status.Nodes.Online > 0, Title: "Add a node", Text: "Install the satellite on a host that has disks, and tell the controller its address.",
			Command: "linstor node create NAME ADDRESS", Action: Link{"Add a node", "/do/add-node"}},
		{Done: pools, Title: "Give it storage", Text: "Make a storage pool from a free disk. For a volume group or zpool that exists, use 'linstor storage-pool create'.",
			Command: "linstor physical-storage create-device-pool --pool-name pool --storage-pool pool lvmthin NAME /dev/DISK", Action: Link{"Use a free disk", "/storage/disks"}},
		firstVolume(f.World),
	}
}

// firstVolume is the last step. The default group asks for two copies, for which one node with
// storage is not enough: there a group with one copy comes first.
func firstVolume(w *model.World) Step {
	out := Step{Title: "Make the first volume", Text: "A resource group says how many copies there shall be; volumes are spawned from it.",
		Command: "linstor resource-group spawn-resources GROUP VOLUME SIZE", Action: Link{"New volume", "/do/spawn"}}
	with := map[string]bool{}
	for p := range w.Pools.All {
		if !p.Diskless() {
			with[model.Key(p.Node)] = true
		}
	}
	if len(with) != 1 {
		return out
	}
	for g := range w.Groups.All {
		if g.PlaceCount() == 1 {
			out.Action.Href += "?group=" + url.QueryEscape(g.Name)
			return out
		}
	}
	out.Text = "With storage on one node only, a volume has one copy: make a resource group that says so, and the volume from it."
	out.Command, out.Action = "linstor resource-group create single --place-count 1", Link{"New group with one copy", "/do/add-group?name=single&copies=1"}
	return out
}
