package webui

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// sessionCookie holds the ID of a model.WebSession and the Authorization header for the API requests that the
// web UI makes, encrypted with the session's key. The API thus keeps deciding whether the credentials are valid.
// Scripts cannot read the cookie, and it is not sent with cross-site requests. Earlier versions stored the token
// itself under this name, so the next login overwrites it.
const sessionCookie = "holdfast-token"

// Lifetimes of the sessions. A token lasts longer, because it is also used for unattended dashboards.
const (
	passwordLifetime = 12 * time.Hour
	tokenLifetime    = 30 * 24 * time.Hour
)

// maxSessionsPerUser limits what a user can store by logging in. Another login ends the oldest session.
const maxSessionsPerUser = 32

// startSession stores a session for the verified credentials of a request, and returns the value of its cookie.
func (s *Site) startSession(r *http.Request, lifetime time.Duration) (string, error) {
	session := &model.WebSession{ID: rand.Text(), User: s.cfg.UserName(r), Key: entropy.Bytes(32),
		Expires: s.cfg.Now().Add(lifetime)}
	aead, err := cipherOf(session)
	if err != nil {
		return "", err
	}
	sealed := aead.Seal(nil, nil, []byte(r.Header.Get("Authorization")), nil)
	err = s.cfg.UpdateSessions(r.Context(), func(tx *model.Tx) {
		all := slices.SortedFunc(tx.WebSessions.All, func(a, b *model.WebSession) int {
			return b.Expires.Compare(a.Expires)
		})
		count := 1
		for _, old := range all {
			if old.User == session.User {
				count++
			}
			if isSurplus := old.User == session.User && count > maxSessionsPerUser; isSurplus ||
				tx.Now.After(old.Expires) {
				tx.DeleteWebSession(old.ID)
			}
		}
		tx.PutWebSession(session)
	})
	return session.ID + "." + base64.RawURLEncoding.EncodeToString(sealed), err
}

// sessionOf returns the ID and the Authorization header of a request's session. Both are empty if there is no
// valid session.
func (s *Site) sessionOf(r *http.Request) (id, authorization string) {
	c, err := r.Cookie(sessionCookie)
	if err != nil {
		return "", ""
	}
	id, text, _ := strings.Cut(c.Value, ".")
	session, ok := s.cfg.State.World().WebSessions.Get(id)
	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if !ok || err != nil || s.cfg.Now().After(session.Expires) {
		return "", ""
	}
	aead, err := cipherOf(session)
	if err != nil {
		return "", ""
	}
	header, err := aead.Open(nil, nil, sealed, nil)
	if err != nil {
		return "", ""
	}
	return id, string(header)
}

func cipherOf(s *model.WebSession) (cipher.AEAD, error) {
	block, err := aes.NewCipher(s.Key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// setSessionCookie stores a session in the browser. An empty value deletes it.
func setSessionCookie(w http.ResponseWriter, r *http.Request, value string) {
	c := &http.Cookie{Name: sessionCookie, Value: value, Path: "/", HttpOnly: true, Secure: r.TLS != nil,
		SameSite: http.SameSiteStrictMode}
	if value == "" {
		c.MaxAge = -1
	}
	http.SetCookie(w, c)
}
