package page

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Change is one entry of the journal in words.
type Change struct {
	Revision int64
	At       time.Time
	Who      string
	// What is the object that matters most, with the kind before it.
	Kind, What string
	// Verb is created, changed or deleted.
	Verb string
	// More is the number of other objects that changed with it.
	More    int
	Details []string
}

// recent are the newest changes that somebody asked for: what the cluster does by itself
// follows from them.
func recent(w *model.World, journal []v1.JournalEntry, limit int) []Change {
	var out []Change
	for _, e := range journal {
		if len(out) == limit {
			break
		}
		if byPeople(e) {
			out = append(out, change(w, e))
		}
	}
	return out
}

// byPeople tells whether somebody asked for a change: the API notes where a call has come from.
func byPeople(e v1.JournalEntry) bool {
	return slices.ContainsFunc(e.Actors, func(a string) bool { return strings.HasPrefix(a, "rest ") || strings.Contains(a, " at ") })
}

// kindWords are the stored kinds that pages name, the one that says most first.
func kindWords() [][2]string {
	return [][2]string{{"node", "node"}, {"resource-definition", "volume"}, {"snapshot-definition", "snapshot"}, {"resource", "replica"},
		{"resource-group", "group"}, {"storage-pool", "storage pool"}, {"gateway-target", "export"}, {"transfer", "backup of"}, {"schedule", "schedule"},
		{"remote", "remote"}, {"token", "token"}, {"external-file", "file"}, {"controller", "settings"}}
}

// kindWord is how pages name a stored kind.
func kindWord(kind string) string {
	for _, k := range kindWords() {
		if k[0] == kind && kind != "transfer" {
			return k[1]
		}
	}
	return strings.ReplaceAll(kind, "-", " ")
}

func change(w *model.World, e v1.JournalEntry) Change {
	out := Change{Revision: e.Revision, At: e.Time, Verb: "changed", Who: who(e.Actors), Details: e.Changes}
	kinds := kindWords()
	best := 2 * len(kinds)
	for _, c := range e.Changes {
		verb, rest, _ := strings.Cut(c, " ")
		kind, key, ok := strings.Cut(rest, " ")
		if !ok {
			continue
		}
		out.More++
		i := slices.IndexFunc(kinds, func(k [2]string) bool { return k[0] == kind })
		if i < 0 {
			continue
		}
		// A replica that is made or deleted says more than that its volume has changed with it.
		rank, word := i, verb+"d"
		if verb == "modify" {
			rank, word = i+len(kinds), "changed"
		}
		if rank < best {
			best, out.Kind, out.What, out.Verb = rank, kinds[i][1], spelt(w, kind, key), word
		}
	}
	out.More = max(0, out.More-1)
	if out.Kind == "" && len(e.Changes) > 0 {
		_, out.Kind, _ = strings.Cut(e.Changes[0], " ")
	}
	return out
}

// spelt gives a key the spelling of the object, where that still is there.
func spelt(w *model.World, kind, key string) string {
	parts := strings.Split(key, "/")
	switch kind {
	case "controller":
		return ""
	case "transfer":
		return spelt(w, "resource-definition", parts[0])
	case "snapshot-definition":
		if s, ok := w.Snapshots.Get(parts...); ok {
			return s.Name + " of " + s.Definition
		}
	case "remote":
		if r, ok := w.Remotes.Get(parts...); ok {
			return r.Name
		}
	case "schedule":
		if s, ok := w.Schedules.Get(parts...); ok {
			return s.Name
		}
	case "resource-definition":
		if d, ok := w.Definitions.Get(parts...); ok {
			return d.Name
		}
	case "resource":
		if r, ok := w.Resources.Get(parts...); ok {
			return r.Definition + " on " + r.Node
		}
	case "node":
		if n, ok := w.Nodes.Get(parts...); ok {
			return n.Name
		}
	case "resource-group":
		if g, ok := w.Groups.Get(parts...); ok {
			return g.Name
		}
	case "storage-pool":
		if p, ok := w.Pools.Get(parts...); ok {
			return fmt.Sprintf("%s on %s", p.Name, p.Node)
		}
	}
	return gone(kind, strings.ToLower(key))
}

// gone names an object of which only the key is left.
func gone(kind, key string) string {
	owner, own, _ := strings.Cut(key, "/")
	switch kind {
	case "resource":
		return owner + " on " + own
	case "snapshot-definition":
		return own + " of " + owner
	case "storage-pool":
		return own + " on " + owner
	}
	return strings.ReplaceAll(key, "/", " ")
}

// who names actors as people know them.
func who(actors []string) string {
	var out []string
	for _, a := range actors {
		// The port says nothing: each call has its own.
		at := strings.LastIndexByte(a, ' ') + 1
		if from, err := netip.ParseAddrPort(a[at:]); err == nil {
			a = strings.TrimPrefix(a[:at]+from.Addr().String(), "rest ")
		}
		if !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return And(out)
}
