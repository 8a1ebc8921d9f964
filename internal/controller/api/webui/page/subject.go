package page

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// splitByVolume divides a form into one form for each selected volume.
func splitByVolume(v url.Values) []url.Values {
	const field = "volume"
	if len(v[field]) == 0 {
		return []url.Values{v}
	}
	out := make([]url.Values, 0, len(v[field]))
	seen := map[string]bool{}
	for _, value := range v[field] {
		// Skip duplicates, which would be planned once but executed twice.
		if seen[model.Key(value)] {
			continue
		}
		seen[model.Key(value)] = true
		form := maps.Clone(v)
		form[field] = []string{value}
		out = append(out, form)
	}
	return out
}

// subjectName returns the name of the object of an action, or the number of objects if there are several.
func subjectName(v url.Values, field, noun string) string {
	if n := len(v[field]); n > 1 {
		return FormatCount(n, noun)
	}
	return v.Get(field)
}

func volumeSubject(v url.Values) string { return subjectName(v, "volume", "volume") }

func volumeLink(v url.Values) Link {
	if len(v["volume"]) != 1 {
		return Link{"Volumes", "/volumes"}
	}
	return Link{v.Get("volume"), "/volumes/" + url.PathEscape(v.Get("volume"))}
}

func nodeLink(v url.Values) Link {
	return Link{v.Get("node"), "/nodes/" + url.PathEscape(v.Get("node"))}
}

// ChangesSince returns the changes that users made to the objects of a form after a revision.
func ChangesSince(w *model.World, journal []v1.JournalEntry, v url.Values, revision int64) []Change {
	objects := map[string]bool{}
	for field, kind := range map[string]string{
		"volume": "resource-definition",
		"node":   "node",
		"group":  "resource-group",
	} {
		for _, name := range v[field] {
			objects[kind+" "+model.Key(name)] = true
		}
	}
	if v.Has("pool") {
		objects["storage-pool "+model.Key(v.Get("node"), v.Get("pool"))] = true
	}
	if v.Get("on") == onController {
		objects["controller CONTROLLER"] = true
	}
	var out []Change
	for _, e := range journal {
		if e.Revision <= revision {
			break
		}
		if isUserChange(e) && slices.ContainsFunc(e.Changes, func(c string) bool {
			_, object, _ := strings.Cut(c, " ")
			return objects[object]
		}) {
			out = append(out, newChange(w, e))
		}
	}
	return out
}
