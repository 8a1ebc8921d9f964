package engine

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// kindJournal is the record kind of journal entries. The journal is a ring buffer: a new entry replaces the
// entry from journalLength revisions ago.
const (
	kindJournal   = "journal"
	journalLength = 1000
	// maxJournalChanges limits how many changes one entry lists.
	maxJournalChanges = 50
)

// IsInternalKind reports whether records of a kind belong to the engine rather than to the model.
func IsInternalKind(kind string) bool { return kind == kindJournal || kind == store.KindSafeMode }

// journal records who changed what in the most recent revisions. An entry is stored in the same batch as its
// change.
type journal struct {
	mu      sync.Mutex
	entries map[string]v1.JournalEntry
}

func journalKey(rev uint64) string { return fmt.Sprintf("%04d", rev%journalLength) }

// load adds a stored entry. An unreadable entry is skipped, because the journal is only informational.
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

// journalEntry builds the journal entry for a batch.
func (e *Engine) journalEntry(rev uint64, done []evaluatedRequest, changes []store.Change) v1.JournalEntry {
	out := v1.JournalEntry{Revision: int64(rev), Time: e.cfg.Now().UTC()}
	for _, d := range done {
		if d.tx.Actor != "" && !slices.Contains(out.Actors, d.tx.Actor) {
			out.Actors = append(out.Actors, d.tx.Actor)
		}
	}
	for i, c := range changes {
		if i == maxJournalChanges {
			out.Changes = append(out.Changes, fmt.Sprintf("… and %d more", len(changes)-i))
			break
		}
		out.Changes = append(out.Changes,
			changeVerb(done[0].out.Base, done[len(done)-1].out.World, c)+" "+c.Kind+" "+c.Key)
	}
	return out
}

// changeVerb classifies a change as create, modify or delete. A deletion is recorded twice: when it is
// requested, because that entry names the user, and when the nodes have completed it.
func changeVerb(before, after *model.World, c store.Change) string {
	if c.Data == nil {
		return "delete"
	}
	was, is := presenceIn(before, c), presenceIn(after, c)
	switch {
	case was == absent:
		return "create"
	case was == present && is == beingDeleted:
		return "delete"
	}
	return "modify"
}

// Journal returns the entries of the most recent revisions, newest first.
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
