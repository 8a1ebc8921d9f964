package webui

import (
	"io/fs"
	"net/http"
	"strings"
)

// guiPath is where users of LINSTOR look for its GUI.
const guiPath = "/ui/"

// hasGUI tells whether LINBIT's GUI is installed. It may come and go while the controller runs.
func (s *Site) hasGUI() bool {
	if s.cfg.GUI == nil {
		return false
	}
	_, err := fs.Stat(s.cfg.GUI, "index.html")
	return err == nil
}

// gui serves LINBIT's GUI: files that everybody may read. What they ask of the API is refused or
// allowed like the calls of any other client.
func (s *Site) gui(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "SAMEORIGIN")
	h.Set("Referrer-Policy", "same-origin")
	switch {
	case !s.hasGUI():
		http.Error(w, "LINBIT's GUI is not installed here: there is no index.html in the folder that [webUi] directory names. "+
			"Holdfast's own pages are at / of this address.", http.StatusNotFound)
	case r.URL.Path == "/ui":
		http.Redirect(w, r, guiPath, http.StatusMovedPermanently)
	case r.URL.Path != guiPath && strings.HasSuffix(r.URL.Path, "/"):
		http.NotFound(w, r) // Folders are not listed.
	default:
		http.StripPrefix("/ui", http.FileServerFS(s.cfg.GUI)).ServeHTTP(w, r)
	}
}
