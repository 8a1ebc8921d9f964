package webui

import "net/http"

// schemeCookie remembers which colours a browser shows.
const schemeCookie = "holdfast-scheme"

func scheme(r *http.Request) string {
	c, err := r.Cookie(schemeCookie)
	if err != nil || c.Value != "light" && c.Value != "dark" {
		return ""
	}
	return c.Value
}

// setScheme takes the choice of colours.
func (s *Site) setScheme(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: schemeCookie, Value: r.FormValue("scheme"), Path: "/", MaxAge: 1 << 28, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	http.Redirect(w, r, "/settings", http.StatusSeeOther)
}
