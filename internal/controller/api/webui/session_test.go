package webui

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

type sessionState struct{ world *model.World }

func (s *sessionState) World() *model.World      { return s.world }
func (*sessionState) Journal() []v1.JournalEntry { return nil }

// TestPasswordSession checks that the password in the cookie is encrypted and authenticated, and that it expires.
func TestPasswordSession(t *testing.T) {
	const password = "Basic YWxpY2U6c2VjcmV0"
	now, state := time.Date(2031, 1, 1, 0, 0, 0, 0, time.UTC), &sessionState{model.NewWorld()}
	s := &Site{cfg: Config{
		State:    state,
		Now:      func() time.Time { return now },
		UserName: func(*http.Request) string { return "alice" },
		UpdateSessions: func(_ context.Context, change func(*model.Tx)) error {
			tx := state.world.Begin(model.Env{Now: now})
			change(tx)
			state.world = tx.Commit(0)
			return nil
		},
	}}
	login := &http.Request{Header: http.Header{"Authorization": {password}}}
	cookie, err := s.startSession(login, passwordLifetime)
	if err != nil || strings.Contains(cookie, "YWxpY2U6c2VjcmV0") {
		t.Fatalf("cookie = %q, %v", cookie, err)
	}
	expect := func(name, cookie, want string) {
		t.Helper()
		r := &http.Request{Header: http.Header{"Cookie": {sessionCookie + "=" + cookie}}}
		if _, got := s.sessionOf(r); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	expect("valid", cookie, password)
	expect("tampered", strings.Replace(cookie, ".", ".AAAA", 1), "")
	expect("only the ID", cookie[:strings.Index(cookie, ".")+1], "")
	now = now.Add(passwordLifetime + time.Minute)
	expect("expired", cookie, "")
	if _, err := s.startSession(login, passwordLifetime); err != nil || state.world.WebSessions.Len() != 1 {
		t.Errorf("the expired session was kept: %v", err)
	}
}
