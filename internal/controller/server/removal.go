package server

import (
	"context"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// memberNames returns the name of this controller and of all members, if the database is embedded.
func memberNames(db store.Store) (self string, all []string) {
	if s, ok := db.(memberStore); ok {
		return s.Members()
	}
	return "", nil
}

// revokeRemovedMembers revokes the root tokens of former members. It also reports whether one of the members in
// known has been removed, and updates known.
func (m *member) revokeRemovedMembers(ctx context.Context, eng *engine.Engine, known *[]string) (removed bool) {
	w := eng.World() // before the members, so that they include every member that has a token
	_, all := memberNames(m.db)
	if all == nil {
		return false
	}
	for t := range w.Tokens.All {
		if t.Member == "" || t.Revoked != nil || slices.Contains(all, t.Member) {
			continue
		}
		m.commit(ctx, eng, func(tx *model.Tx) {
			revoked := *t
			revoked.Revoked = new(tx.Now)
			tx.PutToken(&revoked)
		})
	}
	removed = slices.ContainsFunc(*known, func(name string) bool { return !slices.Contains(all, name) })
	*known = all
	return removed
}
