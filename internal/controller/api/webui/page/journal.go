package page

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Change is a journal entry prepared for display.
type Change struct {
	Revision int64
	At       time.Time
	Actor    string
	// Kind and Object identify the most significant object of the change.
	Kind, Object string
	// Verb is created, changed or deleted.
	Verb string
	// More is the number of other objects in the same change.
	More    int
	Details []string
}

// recentChanges returns the newest changes that users requested. Automatic changes are omitted because they
// are consequences of those.
func recentChanges(w *model.World, journal []v1.JournalEntry, limit int) []Change {
	var out []Change
	for _, e := range journal {
		if len(out) == limit {
			break
		}
		if isUserChange(e) {
			out = append(out, newChange(w, e))
		}
	}
	return out
}

// isUserChange reports whether a user requested a change. The API records the client address in the actor.
func isUserChange(e v1.JournalEntry) bool {
	return slices.ContainsFunc(e.Actors, func(a string) bool {
		return strings.HasPrefix(a, "rest ") || strings.Contains(a, " at ")
	})
}

// kindNames returns pairs of stored object kinds and their display names, most significant first.
func kindNames() [][2]string {
	return [][2]string{{"node", "node"}, {"resource-definition", "volume"}, {"snapshot-definition", "snapshot"},
		{"resource", "replica"},
		{"resource-group", "group"}, {"storage-pool", "storage pool"}, {"gateway-target", "export"},
		{"transfer", "backup of"}, {"schedule", "schedule"},
		{"remote", "remote"}, {"token", "token"}, {"external-file", "file"}, {"controller", "settings"},
		{"notification-receiver", "receiver"}, {"silence", "silence"}}
}

// kindName returns the display name of a stored object kind.
func kindName(kind string) string {
	for _, k := range kindNames() {
		if k[0] == kind && kind != "transfer" {
			return k[1]
		}
	}
	return strings.ReplaceAll(kind, "-", " ")
}

func newChange(w *model.World, e v1.JournalEntry) Change {
	out := Change{Revision: e.Revision, At: e.Time, Verb: "changed", Actor: formatActors(e.Actors), Details: e.Changes}
	kinds := kindNames()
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
		// Creations and deletions rank before modifications. For example, a new replica is more significant
		// than the accompanying modification of its volume.
		rank, pastTense := i, verb+"d"
		if verb == "modify" {
			rank, pastTense = i+len(kinds), "changed"
		}
		if rank < best {
			best, out.Kind, out.Object, out.Verb = rank, kinds[i][1], displayName(w, kind, key), pastTense
		}
	}
	out.More = max(0, out.More-1)
	if out.Kind == "" && len(e.Changes) > 0 {
		_, out.Kind, _ = strings.Cut(e.Changes[0], " ")
	}
	return out
}

// displayName returns the name of the object with a journal key, in its original spelling if the object still
// exists.
func displayName(w *model.World, kind, key string) string {
	parts := strings.Split(key, "/")
	switch kind {
	case "controller":
		return ""
	case "token":
		return strings.TrimLeft(key, "0")
	case "transfer":
		return displayName(w, "resource-definition", parts[0])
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
	return nameFromKey(kind, strings.ToLower(key))
}

// nameFromKey derives the name of a deleted object from its key.
func nameFromKey(kind, key string) string {
	owner, name, _ := strings.Cut(key, "/")
	switch kind {
	case "resource":
		return owner + " on " + name
	case "snapshot-definition":
		return name + " of " + owner
	case "storage-pool":
		return name + " on " + owner
	}
	return strings.ReplaceAll(key, "/", " ")
}

// formatActors formats the actors of a journal entry for display.
func formatActors(actors []string) string {
	var out []string
	for _, a := range actors {
		// Omit the port, which differs for each request.
		at := strings.LastIndexByte(a, ' ') + 1
		if from, err := netip.ParseAddrPort(a[at:]); err == nil {
			a = strings.TrimPrefix(a[:at]+from.Addr().String(), "rest ")
		}
		if !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return JoinWithAnd(out)
}
