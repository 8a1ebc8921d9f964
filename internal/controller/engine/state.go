package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// storedState is the decoded content of a store.
type storedState struct {
	world *model.World
	// journal holds the journal entries by record key.
	journal map[string]v1.JournalEntry
	bad     []store.BadRecord
}

// loadState reads the entire store.
func loadState(ctx context.Context, db store.Store) (*storedState, error) {
	snap, err := db.Load(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot load the cluster state: %w", err)
	}
	s := &storedState{journal: map[string]v1.JournalEntry{}, bad: snap.Bad}
	loaded := model.Load(snap.Rev, func(yield func(kind, key string, data []byte) bool) {
		for i, r := range snap.Records {
			snap.Records[i].Data = nil // release the JSON early; it is as large as the decoded state
			switch r.Kind {
			case kindJournal:
				s.journal[r.Key] = abridged(decodeJournalEntry(r.Data))
				continue
			case store.KindSafeMode:
				s.bad = append(s.bad, store.BadRecord{Reason: decodeSafeModeReason(r.Data), DataLost: true})
				continue
			}
			if !yield(r.Kind, r.Key, r.Data) {
				return
			}
		}
	})
	s.world = loaded.World
	if i := slices.IndexFunc(s.bad, func(b store.BadRecord) bool { return b.DataLost }); i >= 0 {
		s.world.LoadSafeMode(s.bad[i].Reason)
	}
	for _, b := range loaded.BadRecords {
		s.bad = append(s.bad, store.BadRecord{Kind: b.Kind, Key: b.Key, Reason: b.Reason})
	}
	return s, nil
}

// decodeSafeModeReason decodes the stored reason for safe mode.
func decodeSafeModeReason(data []byte) string {
	var reason string
	if json.Unmarshal(data, &reason) != nil {
		return "the controller is in safe mode"
	}
	return reason
}
