package webui

import (
	"strings"
	"testing"
	"time"
)

// TestPasswordsAreSealed: a browser keeps the password of who has logged in, and cannot read it.
func TestPasswordsAreSealed(t *testing.T) {
	now := time.Date(2031, 1, 1, 0, 0, 0, 0, time.UTC)
	v := newVault()
	cookie := v.seal("Basic YWxpY2U6c2VjcmV0", now)
	if strings.Contains(cookie, "YWxpY2U6c2VjcmV0") {
		t.Error("the cookie shows the password")
	}
	if got, ok := v.open(cookie, now.Add(session/2)); !ok || got != "Basic YWxpY2U6c2VjcmV0" {
		t.Errorf("got %q, %v", got, ok)
	}
	for name, open := range map[string]func() (string, bool){
		"too old":     func() (string, bool) { return v.open(cookie, now.Add(session+time.Minute)) },
		"changed":     func() (string, bool) { return v.open(cookie[:len(cookie)-2]+"AA", now) },
		"another run": func() (string, bool) { return newVault().open(cookie, now) },
		"nothing":     func() (string, bool) { return v.open(sealed, now) },
	} {
		if got, ok := open(); ok {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
