package engine

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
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
	// maxJournalChanges limits how many changes of one entry are shown.
	maxJournalChanges = 50
	// maxFollowedChanges limits how many changes one entry lists in a database that standbys follow.
	maxFollowedChanges = 20_000
	// omittedFormat is the last element of a list of changes that is incomplete.
	omittedFormat = "… and %d more"
)

// IsInternalKind reports whether records of a kind belong to the engine rather than to the model.
func IsInternalKind(kind string) bool { return kind == kindJournal || kind == store.KindSafeMode }

// journal records who changed what in the most recent revisions. An entry is stored in the same batch as its
// change. Standbys read the entries to find the changed records.
type journal struct {
	mu      sync.Mutex
	entries map[string]v1.JournalEntry
}

func journalKey(rev uint64) string { return fmt.Sprintf("%04d", rev%journalLength) }

// decodeJournalEntry returns the zero entry for an unreadable one. That entry is not shown, and makes a standby
// load the state again.
func decodeJournalEntry(data []byte) (e v1.JournalEntry) {
	if json.Unmarshal(data, &e) != nil {
		return v1.JournalEntry{}
	}
	return e
}

// abridged returns an entry as it is shown.
func abridged(e v1.JournalEntry) v1.JournalEntry {
	if len(e.Changes) <= maxJournalChanges {
		return e
	}
	total, omitted := len(e.Changes), 0
	if _, err := fmt.Sscanf(e.Changes[total-1], omittedFormat, &omitted); err == nil {
		total += omitted - 1
	}
	e.Changes = append(e.Changes[:maxJournalChanges:maxJournalChanges],
		fmt.Sprintf(omittedFormat, total-maxJournalChanges))
	return e
}

// changedRecords returns the records that the entries list, and whether those are all that were changed.
func changedRecords(entries []v1.JournalEntry) (ids []store.RecordID, complete bool) {
	seen := map[store.RecordID]bool{}
	for _, e := range entries {
		for _, change := range e.Changes {
			verb, record, _ := strings.Cut(change, " ")
			if !slices.Contains([]string{"create", "modify", "delete"}, verb) {
				return nil, false
			}
			kind, key, _ := strings.Cut(record, " ")
			if id := (store.RecordID{Kind: kind, Key: key}); !seen[id] {
				seen[id], ids = true, append(ids, id)
			}
		}
	}
	return ids, true
}

func (j *journal) replace(entries map[string]v1.JournalEntry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = entries
}

func (j *journal) put(key string, e v1.JournalEntry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries[key] = abridged(e)
}

// journalEntry builds the journal entry for a batch.
func (e *Engine) journalEntry(rev uint64, done []evaluatedRequest, changes []store.Change) v1.JournalEntry {
	out := v1.JournalEntry{Revision: int64(rev), Time: e.cfg.Now().UTC()}
	for _, d := range done {
		// A status report can share a batch with a change that it has not made.
		if d.tx.Actor != "" && d.tx.HasDurableChanges() && !slices.Contains(out.Actors, d.tx.Actor) {
			out.Actors = append(out.Actors, d.tx.Actor)
		}
	}
	limit := maxJournalChanges
	if e.shared != nil {
		limit = maxFollowedChanges
	}
	for i, c := range changes {
		if i == limit {
			out.Changes = append(out.Changes, fmt.Sprintf(omittedFormat, len(changes)-i))
			break
		}
		out.Changes = append(out.Changes,
			changeVerb(done[0].out.Base, done[len(done)-1].out.World, c)+" "+c.Kind+" "+c.Key)
	}
	return out
}

// isJournaled reports whether an entry is stored. Standbys need an entry for every revision.
func (e *Engine) isJournaled(entry v1.JournalEntry) bool {
	return len(entry.Actors) > 0 || e.shared != nil
}

// withJournalEntry adds a batch's entry to its changes, if the entry is stored.
func (e *Engine) withJournalEntry(changes []store.Change, entry v1.JournalEntry) ([]store.Change, error) {
	if !e.isJournaled(entry) {
		return changes, nil
	}
	data, err := json.Marshal(entry)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the journal entry: %w", err)
	}
	return append(changes, store.Change{Kind: kindJournal, Key: journalKey(uint64(entry.Revision)), Data: data}), nil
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
		if len(x.Actors) > 0 { // the other entries exist only for the standbys
			out = append(out, x)
		}
	}
	slices.SortFunc(out, func(a, b v1.JournalEntry) int { return int(b.Revision - a.Revision) })
	return out
}
