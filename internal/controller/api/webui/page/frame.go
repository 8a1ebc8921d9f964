// Package page computes the content of each page of the web UI. Its functions are pure functions from the
// cluster state to the values that the templates of package view render. The web UI calls a resource
// definition a volume, and a gateway target an export.
//
// Invariant: pages contain no decision logic of their own. They call the same functions as the API, the rules
// and the command line, so that all of them report the same state.
package page

import (
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Tone is the visual emphasis of an element.
type Tone string

// Tones. Healthy objects have a green icon; colored text is reserved for objects that need attention.
const (
	ToneHealthy    Tone = "quiet"
	ToneInProgress Tone = "working"
	ToneAttention  Tone = "attention"
	ToneBad        Tone = "bad"
	ToneUnknown    Tone = "unknown"
)

// Label displays a state as an icon and a text.
type Label struct {
	Tone Tone
	// Icon is the name of an icon in the templates.
	Icon string
	Text string
}

// Link is a hyperlink.
type Link struct{ Text, Href string }

// Facts contains the state from which pages are built.
type Facts struct {
	World  *model.World
	Status v1.ClusterStatus
	// VolumeHealth is the health of each volume, from the same evaluation as Status.
	VolumeHealth map[*model.Definition]health.Health
	// Syncs are the running resyncs.
	Syncs []Sync
	// Progress is the progress of transfers by transfer ID.
	Progress map[string]v1.BackupProgress
	Now      time.Time
	// Monitor may be nil. Range is the requested time range of the charts.
	Monitor route.Monitor
	Range   string
}

// health returns the health of a volume.
func (f Facts) health(d *model.Definition) health.Health {
	if h, ok := f.VolumeHealth[d]; ok {
		return h
	}
	return health.Of(f.World, d)
}

// Frame contains the data that all pages have in common.
type Frame struct {
	Title string
	// Section is the URL of the current navigation entry.
	Section string
	// Live identifies the subject of the page for the event stream. If it is empty, the page is not updated
	// automatically.
	Live string
	// Seen is the sequence number of the newest change that the page reflects.
	Seen uint64
	Now  time.Time
	// Scheme is light, dark, or empty to follow the system setting.
	Scheme string
	// Nodes is needed to say that some of them are simulated.
	Nodes v1.NodeCounts
	// ReadOnly means that the user has read-only access.
	ReadOnly bool
	// Bare omits the navigation and the search, for a user who may not be logged in.
	Bare bool
	// AlertCount is the number of active alerts, and AlertTone is the tone of the most severe one.
	AlertCount int
	AlertTone  Tone
	// Performance is nil for a page without charts.
	Performance *Performance
	Body        any
}

// SetAlerts sets the alert badge of the navigation.
func (f *Frame) SetAlerts(alerts []v1.Alert) {
	f.AlertCount, f.AlertTone = len(alerts), ToneAttention
	if slices.ContainsFunc(alerts, func(a v1.Alert) bool { return a.Severity == v1.AlertCritical }) {
		f.AlertTone = ToneBad
	}
}

// Nav returns the navigation entries.
func Nav() []Link {
	return []Link{{"Overview", "/"}, {"Volumes", "/volumes"}, {"Nodes", "/nodes"}, {"Storage", "/storage"},
		{"Groups", "/groups"}, {"Protection", "/protection"}, {"Exports", "/exports"}, {"Activity", "/activity"}}
}
