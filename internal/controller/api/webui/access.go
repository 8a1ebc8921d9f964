package webui

import (
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
)

// tokenCookie keeps the token of who has logged in, for the calls that pages make. No script
// can read it, and no other site has it sent.
const tokenCookie = "holdfast-token"

// admit lets those see pages whom the API answers: there is one place that knows who may do
// what. Others are told why not, and asked for a token where one would help.
func (s *Site) admit(w http.ResponseWriter, r *http.Request) bool {
	status, data := s.call(r, page.Call{Method: http.MethodGet, Path: "/v1/nodes"}, url.Values{"limit": {"1"}})
	if status < http.StatusBadRequest {
		return true
	}
	body := page.Refused{Why: messages(status, data), Login: status == http.StatusUnauthorized, Names: s.cfg.Passwords, Next: s.back(r)}
	s.show(w, r, status, "refused", page.Frame{Title: "No access", Body: body})
	return false
}

// reader tells whether who asks may look and change nothing.
func (s *Site) reader(r *http.Request) bool {
	if s.cfg.Reader == nil {
		return false
	}
	in := r.Clone(r.Context())
	s.credentials(in.Header, r)
	return s.cfg.Reader(in)
}

// askLogin lets those log in who already see pages, as somebody who may do more.
func (s *Site) askLogin(w http.ResponseWriter, r *http.Request) {
	s.show(w, r, http.StatusOK, "refused", page.Frame{Title: "Log in", Body: page.Refused{Login: true, Names: s.cfg.Passwords, Next: "/"}})
}

// back is the address to go on at after a login. What was typed into a form comes with it, but
// for secrets.
func (s *Site) back(r *http.Request) string {
	if r.Method != http.MethodPost || r.ParseForm() != nil || !strings.HasPrefix(r.URL.Path, "/do/") {
		return r.URL.RequestURI()
	}
	kept := r.Form
	for _, k := range []string{"step", "print", "confirm", "seen"} {
		kept.Del(k)
	}
	if a, ok := page.FindAction(strings.TrimPrefix(r.URL.Path, "/do/")); ok {
		for _, k := range a.Secrets(s.facts(), kept) {
			kept.Del(k)
		}
	}
	return r.URL.Path + "?" + kept.Encode()
}

// login keeps a token that the API takes, or a name with its password.
func (s *Site) login(w http.ResponseWriter, r *http.Request) {
	name, token, next := strings.TrimSpace(r.PostFormValue("name")), strings.TrimSpace(r.PostFormValue("token")), r.PostFormValue("next")
	// Browsers read a backslash as a slash and drop tabs, either of which could lead to a foreign host.
	if !strings.HasPrefix(next, "/") || strings.HasPrefix(next, "//") || strings.Contains(next, `\`) || strings.ContainsFunc(next, unicode.IsControl) {
		next = "/"
	}
	r.Header.Set("Authorization", "Bearer "+token)
	if name != "" {
		r.SetBasicAuth(name, r.PostFormValue("token"))
		token = s.vault.seal(r.Header.Get("Authorization"), s.cfg.Now())
	}
	status, data := s.call(r, page.Call{Method: http.MethodGet, Path: "/v1/nodes"}, url.Values{"limit": {"1"}})
	if status >= http.StatusBadRequest {
		s.show(w, r, status, "refused", page.Frame{Title: "No access", Body: page.Refused{Why: messages(status, data), Login: true, Names: s.cfg.Passwords, Next: next}})
		return
	}
	http.SetCookie(w, &http.Cookie{Name: tokenCookie, Value: token, Path: "/", HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode})
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// logout has the browser forget its credentials.
func (s *Site) logout(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: tokenCookie, Path: "/", MaxAge: -1, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// credentials gives a call of the API those of the browser's session.
func (s *Site) credentials(h http.Header, r *http.Request) {
	c, err := r.Cookie(tokenCookie)
	if err != nil || h.Get("Authorization") != "" {
		return
	}
	if !strings.HasPrefix(c.Value, sealed) {
		h.Set("Authorization", "Bearer "+c.Value)
	} else if text, ok := s.vault.open(c.Value, s.cfg.Now()); ok {
		h.Set("Authorization", text)
	}
}
