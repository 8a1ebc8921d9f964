package page

import (
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Search is what a text leads to.
type Search struct {
	Text  string
	Hits  []Hit
	Found int
}

// Hit is a page or an action that a search has found.
type Hit struct{ Kind, Text, Href string }

// mostHits is how many hits a search lists.
const mostHits = 50

// FindAll finds volumes, nodes, storage pools, groups and actions by a part of their name.
// Names that begin with the text come first.
func FindAll(f Facts, text string) Search {
	out := Search{Text: text}
	key := model.Key(strings.TrimSpace(text))
	var begin, within []Hit
	look := func(kind, name, href string) {
		switch i := strings.Index(model.Key(name), key); {
		case i < 0:
		case i == 0:
			begin = append(begin, Hit{kind, name, href})
		default:
			within = append(within, Hit{kind, name, href})
		}
	}
	if key != "" {
		for d := range f.World.Definitions.All {
			look("volume", d.Name, "/volumes/"+url.PathEscape(d.Name))
		}
		for n := range f.World.Nodes.All {
			look("node", n.Name, "/nodes/"+url.PathEscape(n.Name))
		}
		for p := range f.World.PoolDefinitions.All {
			look("storage pool", p.Name, "/storage?q="+url.QueryEscape(p.Name))
		}
		for g := range f.World.Groups.All {
			look("group", g.Name, "/volumes?group="+url.QueryEscape(g.Name))
		}
	}
	for _, a := range []Hit{{"action", "New volume", "/do/spawn"}, {"action", "Add a node", "/do/add-node"}, {"action", "New group", "/do/add-group"},
		{"action", "Use a free disk", "/storage/disks"}, {"action", "Restore a backup", "/do/restore-backup"}, {"action", "Add an S3 bucket", "/do/add-bucket"},
		{"page", "Settings", "/settings"}, {"page", "Activity", "/activity"}} {
		look(a.Kind, a.Text, a.Href)
	}
	all := slices.Concat(begin, deeds(f.World, key), within)
	out.Found = len(all)
	out.Hits = all[:min(len(all), mostHits)]
	return out
}

// mostDeeds is how many hits say what can be done.
const mostDeeds = 8

// deed is an action with the word by which it is searched.
type deed struct {
	word string
	Action
}

// deeds finds what can be done with an object: "grow web" leads to the form that does it, and
// the whole name of an object to everything that can be done with it.
func deeds(w *model.World, key string) []Hit {
	var out []Hit
	first, rest, two := strings.Cut(key, " ")
	look := func(field, name string, deeds []deed) {
		own := model.Key(name)
		named := two && strings.Contains(own, strings.TrimSpace(rest))
		if own != key && !named {
			return
		}
		for _, d := range deeds {
			if (own == key || strings.HasPrefix(model.Key(d.word), first)) && len(out) < mostDeeds {
				v := url.Values{field: {name}}
				out = append(out, Hit{"action", d.Title(v), "/do/" + d.Name + "?" + v.Encode()})
			}
		}
	}
	ofVolumes := []deed{{"grow", grow()}, {"snapshot", takeSnapshot()}, {"copy", addReplica()}, {"clone", clone()}, {"backup", backUp()}, {"delete", deleteVolume()}}
	for d := range w.Definitions.All {
		look("volume", d.Name, ofVolumes)
	}
	ofNodes := []deed{{"evacuate", evacuate()}, {"maintenance", maintain(false)}}
	for n := range w.Nodes.All {
		look("node", n.Name, ofNodes)
	}
	return out
}
