package webui

import "net/http"

// schemeCookie stores the color scheme that the user has selected.
const schemeCookie = "holdfast-scheme"

func colorScheme(r *http.Request) string {
	c, err := r.Cookie(schemeCookie)
	if err != nil || (c.Value != "light" && c.Value != "dark") {
		return ""
	}
	return c.Value
}

// setScheme stores the selected color scheme.
func (s *Site) setScheme(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{
		Name:     schemeCookie,
		Value:    r.FormValue("scheme"),
		Path:     "/",
		MaxAge:   1 << 28, // in seconds; more than eight years
		HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
	})
	http.Redirect(w, r, "/settings", http.StatusSeeOther)
}
