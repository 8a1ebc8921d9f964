package webui

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// authorize reports whether the user may see the web UI. It asks the API, so that access is decided in only
// one place. If access is denied, it writes a page with the reason and, if credentials would help, a login
// form.
func (s *Site) authorize(w http.ResponseWriter, r *http.Request) bool {
	status, data := s.probeAccess(r)
	if status < http.StatusBadRequest {
		return true
	}
	body := page.LoginPage{Login: status == http.StatusUnauthorized, Next: s.returnURL(r)}
	if !body.Login {
		body.Errors = parseMessages(status, data)
	} else if len(r.CookiesNamed(sessionCookie)) > 0 {
		body.Notice = "Your session has ended. Log in again."
	}
	s.renderLogin(w, r, status, body)
	return false
}

// probeAccess makes an API request that every user of the web UI may make.
func (s *Site) probeAccess(r *http.Request) (status int, body []byte) {
	return s.callAPI(r, page.Call{Method: http.MethodGet, Path: "/v1/nodes"}, url.Values{"limit": {"1"}})
}

func (s *Site) renderLogin(w http.ResponseWriter, r *http.Request, status int, body page.LoginPage) {
	body.Passwords = s.cfg.PasswordLogin
	frame := page.Frame{Title: "Access denied", Bare: true, Body: body}
	if body.Login {
		frame.Title = "Log in"
	}
	s.render(w, r, status, "login", frame)
}

// isReadOnly reports whether the user has read-only access.
func (s *Site) isReadOnly(r *http.Request) bool {
	if s.cfg.IsReadOnly == nil {
		return false
	}
	in := r.Clone(r.Context())
	s.addCredentials(in.Header, r)
	return s.cfg.IsReadOnly(in)
}

// showLogin shows the login form, so that a user who already has access can log in with a higher role.
func (s *Site) showLogin(w http.ResponseWriter, r *http.Request) {
	s.renderLogin(w, r, http.StatusOK, page.LoginPage{Login: true, Next: "/"})
}

// returnURL returns the URL to continue at after a login. It includes the submitted form values, except for
// secrets.
func (s *Site) returnURL(r *http.Request) string {
	if r.Method != http.MethodPost || r.ParseForm() != nil || !strings.HasPrefix(r.URL.Path, "/do/") {
		return r.URL.RequestURI()
	}
	values := r.Form
	for _, k := range []string{"step", "plan_hash", "confirm", "revision"} {
		values.Del(k)
	}
	if a, ok := page.FindAction(strings.TrimPrefix(r.URL.Path, "/do/")); ok {
		for _, k := range a.SecretFields(s.facts(), values) {
			values.Del(k)
		}
	}
	return r.URL.Path + "?" + values.Encode()
}

// login verifies a token, or a user name and password, against the API and starts a session.
func (s *Site) login(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimSpace(r.PostFormValue("name"))
	token := strings.TrimSpace(r.PostFormValue("token"))
	next := r.PostFormValue("next")
	if !isLocalPath(next) {
		next = "/"
	}
	r.Header.Set("Authorization", "Bearer "+token)
	lifetime := tokenLifetime
	if name != "" {
		r.SetBasicAuth(name, r.PostFormValue("token"))
		lifetime = passwordLifetime
	}
	status, data := s.probeAccess(r)
	if status >= http.StatusBadRequest {
		body := page.LoginPage{Login: true, Next: next, Errors: parseMessages(status, data)}
		if status == http.StatusUnauthorized && len(body.Errors) > 0 {
			// The rest of the API's message is advice for clients other than browsers.
			reason := cmp.Or(body.Errors[0].Cause, body.Errors[0].Message)
			body.Notice, body.Errors = "Login failed: "+strings.TrimSuffix(reason, ".")+".", nil
		}
		s.renderLogin(w, r, status, body)
		return
	}
	cookie, err := s.startSession(r, lifetime)
	if err != nil {
		s.renderLogin(w, r, http.StatusServiceUnavailable,
			page.LoginPage{Login: true, Next: next, Notice: "Cannot store the session: " + err.Error()})
		return
	}
	setSessionCookie(w, r, cookie)
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// logout ends the session. The cookie is deleted even if that fails, because the user may leave the computer.
func (s *Site) logout(w http.ResponseWriter, r *http.Request) {
	setSessionCookie(w, r, "")
	if id, _ := s.sessionOf(r); id != "" {
		if err := s.cfg.UpdateSessions(r.Context(), func(tx *model.Tx) { tx.DeleteWebSession(id) }); err != nil {
			s.renderLogin(w, r, http.StatusServiceUnavailable, page.LoginPage{Login: true, Next: "/",
				Notice: "This browser is logged out, but copies of its cookie remain valid: " + err.Error()})
			return
		}
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// addCredentials adds the credentials of the browser session to the headers of an API request.
func (s *Site) addCredentials(h http.Header, r *http.Request) {
	if _, authorization := s.sessionOf(r); authorization != "" && h.Get("Authorization") == "" {
		h.Set("Authorization", authorization)
	}
}

// isLocalPath reports whether a redirect to target stays on this host.
func isLocalPath(target string) bool {
	// Browsers treat a backslash as a slash and ignore tabs, either of which could redirect to another host.
	ambiguous := strings.Contains(target, `\`) || strings.ContainsFunc(target, unicode.IsControl)
	return strings.HasPrefix(target, "/") && !strings.HasPrefix(target, "//") && !ambiguous
}
