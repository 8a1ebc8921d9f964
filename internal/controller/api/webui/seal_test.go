package webui

import (
	"strings"
	"testing"
	"time"
)

// TestPasswordsAreSealed checks that the password in the session cookie is encrypted and authenticated.
func TestPasswordsAreSealed(t *testing.T) {
	now := time.Date(2031, 1, 1, 0, 0, 0, 0, time.UTC)
	v := newCookieSealer()
	cookie := v.seal("Basic YWxpY2U6c2VjcmV0", now)
	if strings.Contains(cookie, "YWxpY2U6c2VjcmV0") {
		t.Error("the cookie contains the password")
	}
	if got, ok := v.open(cookie, now.Add(sessionLifetime/2)); !ok || got != "Basic YWxpY2U6c2VjcmV0" {
		t.Errorf("got %q, %v", got, ok)
	}
	for name, open := range map[string]func() (string, bool){
		"expired":         func() (string, bool) { return v.open(cookie, now.Add(sessionLifetime+time.Minute)) },
		"tampered":        func() (string, bool) { return v.open(cookie[:len(cookie)-2]+"AA", now) },
		"after a restart": func() (string, bool) { return newCookieSealer().open(cookie, now) },
		"empty":           func() (string, bool) { return v.open(sealedPrefix, now) },
	} {
		if got, ok := open(); ok {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
