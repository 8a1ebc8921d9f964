package rest

import (
	"fmt"
	"net/http"
)

// serveHealth reports whether this controller is operational. With the verbose parameter, it also lists
// warnings.
func (s *Server) serveHealth(w http.ResponseWriter, r *http.Request) {
	if err := s.cfg.Engine.CheckWritable(); err != nil {
		http.Error(w, "Services not running: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(http.StatusOK)
	if !r.URL.Query().Has("verbose") {
		return
	}
	// This endpoint is public, so the warnings must not name any cluster objects.
	world := s.cfg.Engine.World()
	if world.ControllerStatus().SafeModeReason != "" {
		fmt.Fprintln(w, "warning: the controller is in safe mode and changes nothing on the nodes until an operator "+
			"confirms: see 'holdfast status'")
	}
	if world.ControllerStatus().Unauthenticated {
		fmt.Fprintln(w, "warning: authentication is disabled; any client that reaches this controller's API can "+
			"change everything (access.mode is open)")
	}
	withoutTLS := 0
	for st := range world.NodeStatus.All {
		if st.Host != nil && st.Host.Plaintext {
			withoutTLS++
		}
	}
	if withoutTLS > 0 {
		fmt.Fprintf(w, "warning: satellites without TLS: %d; any client that reaches them can control their disks\n",
			withoutTLS)
	}
}
