package server

import (
	"context"
	"log/slog"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
)

// embeddedStore is a database with members.
type embeddedStore struct {
	*mem.Store
	names []string
}

func (s *embeddedStore) Members() (string, []string) { return s.names[0], s.names }

func TestRemovedMemberLosesItsRootToken(t *testing.T) {
	db := &embeddedStore{mem.New(), []string{"alpha", "bravo"}}
	cfg := Config{Log: slog.New(slog.DiscardHandler),
		OpenStore: func(context.Context) (store.Store, error) { return db, nil }}
	c, err := New(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- c.eng.Run(ctx) }()
	defer func() { stop(); <-done }()
	// The token of bravo was first registered by an earlier version.
	for _, root := range []rootToken{{Hash: "a", Member: "alpha"}, {Hash: "b"}, {Hash: "b", Member: "bravo"}} {
		if err := c.registerRootToken(ctx, root); err != nil {
			t.Fatal(err)
		}
	}
	m := newMember(cfg, db)
	var known []string
	for _, isRemoved := range []bool{false, true} {
		if isRemoved {
			db.names = db.names[:1]
		}
		removed := m.revokeRemovedMembers(ctx, c.eng, &known)
		w := c.eng.World()
		isRevoked := func(hash string) bool { t, _ := w.TokenByHash(hash); return t.Revoked != nil }
		if removed != isRemoved || isRevoked("a") || isRevoked("b") != isRemoved {
			t.Errorf("members %v: removed %v, revoked a %v, b %v", db.names, removed, isRevoked("a"), isRevoked("b"))
		}
	}
}
