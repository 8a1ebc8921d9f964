package engine

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// kindJournal is the stored kind of journal entries. They are a ring: a new one
// takes the place of the one journalLength revisions ago.
const (
	kindJournal   = "journal"
	journalLength = 1000
	// journalChanges bounds how many changes one entry lists.
	journalChanges = 50
)

// Own tells whether records of a kind are the engine's own, and no objects of the model.
func Own(kind string) bool { return kind == kindJournal || kind == store.KindHeldBack }

// journal is who changed what, of the newest revisions. It is written in the same
// batch as the change itself.
type journal struct {
	mu      sync.Mutex
	entries map[string]v1.JournalEntry
}

func slot(rev uint64) string { return fmt.Sprintf("%04d", rev%journalLength) }

// load takes over a stored entry; one that cannot be read is only a lost note.
func (j *journal) load(key string, data []byte) {
	var e v1.JournalEntry
	if json.Unmarshal(data, &e) == nil {
		j.put(key, e)
	}
}

func (j *journal) put(key string, e v1.JournalEntry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.entries == nil {
		j.entries = map[string]v1.JournalEntry{}
	}
	j.entries[key] = e
}

// entry makes the note for a batch.
func (e *Engine) entry(rev uint64, done []worked, changes []store.Change) v1.JournalEntry {
	out := v1.JournalEntry{Revision: int64(rev), Time: e.cfg.Now().UTC()}
	for _, d := range done {
		if d.tx.Actor != "" && !slices.Contains(out.Actors, d.tx.Actor) {
			out.Actors = append(out.Actors, d.tx.Actor)
		}
	}
	for i, c := range changes {
		if i == journalChanges {
			out.Changes = append(out.Changes, fmt.Sprintf("… and %d more", len(changes)-i))
			break
		}
		out.Changes = append(out.Changes, verb(done[0].out.Base, done[len(done)-1].out.World, c)+" "+c.Kind+" "+c.Key)
	}
	return out
}

// verb says what became of an object. A deletion is noted when it is ordered, since that entry
// names who wanted it, and again when the nodes have done it.
func verb(before, after *model.World, c store.Change) string {
	if c.Data == nil {
		return "delete"
	}
	was, is := presenceIn(before, c), presenceIn(after, c)
	switch {
	case was == absent:
		return "create"
	case was == present && is == leaving:
		return "delete"
	}
	return "modify"
}

// Journal lists the newest revisions, newest first.
func (e *Engine) Journal() []v1.JournalEntry {
	e.journal.mu.Lock()
	defer e.journal.mu.Unlock()
	out := make([]v1.JournalEntry, 0, len(e.journal.entries))
	for _, x := range e.journal.entries {
		out = append(out, x)
	}
	slices.SortFunc(out, func(a, b v1.JournalEntry) int { return int(b.Revision - a.Revision) })
	return out
}
