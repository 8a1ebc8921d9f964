package rest

import (
	"fmt"
	"net/http"
)

// health tells whether this controller works. With verbose it also says what is in order but
// should not stay so.
func (s *Server) health(w http.ResponseWriter, r *http.Request) {
	if err := s.cfg.Engine.Writable(); err != nil {
		http.Error(w, "Services not running: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(http.StatusOK)
	if !r.URL.Query().Has("verbose") {
		return
	}
	// Anybody may ask: what is told here names nothing of the cluster's.
	world := s.cfg.Engine.World()
	if world.ControllerStatus().SafeModeReason != "" {
		fmt.Fprintln(w, "warning: the nodes get no orders until an operator agrees: see 'linstor status'")
	}
	if world.ControllerStatus().Unauthenticated {
		fmt.Fprintln(w, "warning: whoever reaches this controller's API can change everything (access.mode is open)")
	}
	plain := 0
	for st := range world.NodeStatus.All {
		if st.Host != nil && st.Host.Plaintext {
			plain++
		}
	}
	if plain > 0 {
		fmt.Fprintf(w, "warning: satellites without TLS: %d; whoever reaches them commands their disks\n", plain)
	}
}
