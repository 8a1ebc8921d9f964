package webui

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
)

// tokenCookie holds the credentials of a logged-in user for the API requests that the web UI makes. Scripts
// cannot read it, and it is not sent with cross-site requests.
const tokenCookie = "holdfast-token"

// authorize reports whether the user may see the web UI. It asks the API, so that access is decided in only
// one place. If access is denied, it writes a page with the reason and, if credentials would help, a login
// form.
func (s *Site) authorize(w http.ResponseWriter, r *http.Request) bool {
	status, data := s.callAPI(r, page.Call{Method: http.MethodGet, Path: "/v1/nodes"}, url.Values{"limit": {"1"}})
	if status < http.StatusBadRequest {
		return true
	}
	body := page.LoginPage{Login: status == http.StatusUnauthorized, Next: s.returnURL(r)}
	if !body.Login {
		body.Errors = parseMessages(status, data)
	} else if len(r.CookiesNamed(tokenCookie)) > 0 {
		body.Notice = "Your session has ended. Log in again."
	}
	s.renderLogin(w, r, status, body)
	return false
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

// login verifies a token, or a user name and password, against the API and stores the credentials in a
// cookie.
func (s *Site) login(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimSpace(r.PostFormValue("name"))
	token := strings.TrimSpace(r.PostFormValue("token"))
	next := r.PostFormValue("next")
	if !isLocalPath(next) {
		next = "/"
	}
	r.Header.Set("Authorization", "Bearer "+token)
	if name != "" {
		r.SetBasicAuth(name, r.PostFormValue("token"))
		token = s.sealer.seal(r.Header.Get("Authorization"), s.cfg.Now())
	}
	status, data := s.callAPI(r, page.Call{Method: http.MethodGet, Path: "/v1/nodes"}, url.Values{"limit": {"1"}})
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
	http.SetCookie(w, &http.Cookie{
		Name:     tokenCookie,
		Value:    token,
		Path:     "/",
		HttpOnly: true,
		Secure:   r.TLS != nil,
		SameSite: http.SameSiteStrictMode,
	})
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// logout deletes the credentials cookie.
func (s *Site) logout(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{
		Name:     tokenCookie,
		Path:     "/",
		MaxAge:   -1,
		HttpOnly: true,
		Secure:   r.TLS != nil,
		SameSite: http.SameSiteStrictMode,
	})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// addCredentials adds the credentials of the browser session to the headers of an API request.
func (s *Site) addCredentials(h http.Header, r *http.Request) {
	c, err := r.Cookie(tokenCookie)
	if err != nil || h.Get("Authorization") != "" {
		return
	}
	if !strings.HasPrefix(c.Value, sealedPrefix) {
		h.Set("Authorization", "Bearer "+c.Value)
	} else if text, ok := s.sealer.open(c.Value, s.cfg.Now()); ok {
		h.Set("Authorization", text)
	}
}

// isLocalPath reports whether a redirect to target stays on this host.
func isLocalPath(target string) bool {
	// Browsers treat a backslash as a slash and ignore tabs, either of which could redirect to another host.
	ambiguous := strings.Contains(target, `\`) || strings.ContainsFunc(target, unicode.IsControl)
	return strings.HasPrefix(target, "/") && !strings.HasPrefix(target, "//") && !ambiguous
}
