package page

import (
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Search is the page of search results.
type Search struct {
	Text  string
	Hits  []Hit
	Found int
}

// Hit is a page or an action that matches a search.
type Hit struct{ Kind, Text, Href string }

// maxHits is the number of results that a search lists.
const maxHits = 50

// BuildSearch finds the volumes, claims, nodes, storage pools, groups and actions whose names contain text. Names
// that start with the text come first.
func BuildSearch(f Facts, text string) Search {
	out := Search{Text: text}
	key := model.Key(strings.TrimSpace(text))
	var prefixHits, substringHits []Hit
	match := func(kind, name, href string) {
		switch i := strings.Index(model.Key(name), key); {
		case i < 0: // no match
		case i == 0:
			prefixHits = append(prefixHits, Hit{kind, name, href})
		default:
			substringHits = append(substringHits, Hit{kind, name, href})
		}
	}
	if key != "" {
		for d := range f.World.Definitions.All {
			href := "/volumes/" + url.PathEscape(d.Name)
			match("volume", d.Name, href)
			match("claim", iostats.Claim(d), href)
		}
		for n := range f.World.Nodes.All {
			match("node", n.Name, "/nodes/"+url.PathEscape(n.Name))
		}
		for p := range f.World.PoolDefinitions.All {
			match("storage pool", p.Name, "/storage?q="+url.QueryEscape(p.Name))
		}
		for g := range f.World.Groups.All {
			match("group", g.Name, "/volumes?group="+url.QueryEscape(g.Name))
		}
	}
	for _, a := range []Hit{{"action", "New volume", "/do/spawn"}, {"action", "Add node", "/do/add-node"},
		{"action", "New group", "/do/add-group"},
		{"action", "Add storage", "/storage/disks"}, {"action", "Restore a backup", "/do/restore-backup"},
		{"action", "Add an S3 bucket", "/do/add-bucket"}, {"action", "New token", "/do/add-token"},
		{"page", "Settings", "/settings"}, {"page", "Activity", "/activity"}} {
		match(a.Kind, a.Text, a.Href)
	}
	all := slices.Concat(prefixHits, actionHits(f.World, key), substringHits)
	out.Found = len(all)
	out.Hits = all[:min(len(all), maxHits)]
	return out
}

// maxActionHits limits the number of results that are actions on an object.
const maxActionHits = 8

// searchAction is an action with the keyword by which it is found.
type searchAction struct {
	keyword string
	Action
}

// actionHits finds actions on objects. For example, "grow web" finds the form that grows the volume web, and
// the exact name of an object finds all of its actions.
func actionHits(w *model.World, key string) []Hit {
	var out []Hit
	first, rest, hasObject := strings.Cut(key, " ")
	match := func(field, name string, actions []searchAction) {
		nameKey := model.Key(name)
		named := hasObject && strings.Contains(nameKey, strings.TrimSpace(rest))
		if nameKey != key && !named {
			return
		}
		for _, d := range actions {
			if (nameKey == key || strings.HasPrefix(model.Key(d.keyword), first)) && len(out) < maxActionHits {
				v := url.Values{field: {name}}
				out = append(out, Hit{"action", d.Title(v), "/do/" + d.Name + "?" + v.Encode()})
			}
		}
	}
	volumeActions := []searchAction{{"grow", growAction()}, {"snapshot", takeSnapshotAction()},
		{"replica", addReplicaAction()},
		{"clone", cloneAction()}, {"backup", backUpAction()}, {"delete", deleteVolumeAction()}}
	for d := range w.Definitions.All {
		match("volume", d.Name, volumeActions)
	}
	nodeActions := []searchAction{{"evacuate", evacuateAction()}, {"maintenance", maintenanceAction(false)}}
	for n := range w.Nodes.All {
		match("node", n.Name, nodeActions)
	}
	return out
}
