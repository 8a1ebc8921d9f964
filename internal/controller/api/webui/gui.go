package webui

import (
	"io/fs"
	"net/http"
	"strings"
)

// guiPath is the path at which LINSTOR serves its GUI.
const guiPath = "/ui/"

// hasGUI reports whether LINBIT's GUI is installed. It may be installed or removed while the controller runs.
func (s *Site) hasGUI() bool {
	if s.cfg.GUI == nil {
		return false
	}
	_, err := fs.Stat(s.cfg.GUI, "index.html")
	return err == nil
}

// serveGUI serves the static files of LINBIT's GUI without authentication. Its API requests are authorized like
// those of any other client.
func (s *Site) serveGUI(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "SAMEORIGIN")
	h.Set("Referrer-Policy", "same-origin")
	switch {
	case !s.hasGUI():
		http.Error(w, "LINBIT's GUI is not installed: there is no index.html in the path set by 'directory' in the "+
			"[webUi] section of linstor.toml. Holdfast's own web UI is at / on this address.", http.StatusNotFound)
	case r.URL.Path == "/ui":
		http.Redirect(w, r, guiPath, http.StatusMovedPermanently)
	case r.URL.Path != guiPath && strings.HasSuffix(r.URL.Path, "/"):
		http.NotFound(w, r) // Directories are not listed.
	default:
		http.StripPrefix("/ui", http.FileServerFS(s.cfg.GUI)).ServeHTTP(w, r)
	}
}
