// Package page says what each page of the web interface shows: pure functions from the
// state to values that the templates of package view write down.
//
// Invariant: a page decides nothing. It asks the functions that the API, the rules and
// the command line ask, so that they all tell the same story.
package page

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Tone says how much a thing wants to be seen.
type Tone string

// Tones. What is well is quiet: colour is for what needs somebody.
const (
	ToneQuiet     Tone = "quiet"
	ToneWorking   Tone = "working"
	ToneAttention Tone = "attention"
	ToneBad       Tone = "bad"
	ToneUnknown   Tone = "unknown"
)

// Label is a state as a shape and words.
type Label struct {
	Tone Tone
	// Icon names a shape of the templates.
	Icon string
	Text string
}

// Link is an address with its words.
type Link struct{ Text, Href string }

// Facts are what pages are made of.
type Facts struct {
	World  *model.World
	Status v1.ClusterStatus
	// Healths is how the data of each volume is, as the status was judged.
	Healths map[*model.Definition]alerts.Health
	// Syncs are the copies that are being brought up to date.
	Syncs []Sync
	// Progress is how far transfers are, by their ids.
	Progress map[string]v1.BackupProgress
	Now      time.Time
}

// health is how the data of a volume is.
func (f Facts) health(d *model.Definition) alerts.Health {
	if h, ok := f.Healths[d]; ok {
		return h
	}
	return alerts.HealthOf(f.World, d)
}

// Frame is what every page has around its content.
type Frame struct {
	Title string
	// Section is the address of the navigation's entry that is current.
	Section string
	// Live names what the page is about, for the stream of changes; empty pages stay as
	// they are.
	Live string
	// Seen is the number of the newest change that the page knows.
	Seen uint64
	Now  time.Time
	// Scheme is light or dark; empty follows the system.
	Scheme string
	// Reader tells that who looks may change nothing.
	Reader bool
	// Alarm is the number of things that need somebody.
	Alarm int
	Body  any
}

// Nav are the entries of the navigation.
func Nav() []Link {
	return []Link{{"Overview", "/"}, {"Volumes", "/volumes"}, {"Nodes", "/nodes"}, {"Storage", "/storage"}, {"Groups", "/groups"}, {"Protection", "/protection"}, {"Activity", "/activity"}}
}
