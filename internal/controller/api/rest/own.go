package rest

import (
	"fmt"
	"net/http"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

// ownEndpoint is an endpoint about the server itself.
type ownEndpoint struct {
	route route.Route
	serve http.HandlerFunc
}

// OwnRoutes describes the endpoints that a Server has in addition to Config.Routes.
func OwnRoutes() (out []route.Route) {
	for _, own := range new(Server).ownEndpoints() {
		out = append(out, own.route)
	}
	return out
}

func (s *Server) ownEndpoints() []ownEndpoint {
	return []ownEndpoint{
		{serve: s.serveHealth, route: route.Declare("GET /health", route.Spec{
			Access: authz.Anyone, Query: "verbose", Failure: "text/plain", Response: "text/plain",
			Summary: "Check that the controller can store changes.",
		})},
		{serve: s.serveMetrics, route: route.Declare("GET /metrics", route.Spec{
			Access: authz.Readers, Query: "resource error_reports", Response: "text/plain",
			Summary: "Get the Prometheus metrics. With storage_pools=false, those of storage pools are omitted.",
		})},
		{serve: serveOpenAPI, route: route.Declare("GET /v1/openapi.json", route.Spec{
			Access: authz.Readers, Response: "map[string]any",
			Summary: "Get the OpenAPI document.",
		})},
		{serve: s.serveVersion, route: route.Declare("GET /v1/controller/version", route.Spec{
			Access: authz.Anyone, Response: "ControllerVersion",
			Summary: "Get the version of the controller and the fingerprint of the cluster.",
		})},
		{serve: s.serveAuditEvents, route: route.Declare("GET /v1/events/audit", route.Spec{
			Access: authz.Administrators, Response: "text/event-stream",
			Summary: "Follow the audit log.",
		})},
	}
}

func (s *Server) serveMetrics(w http.ResponseWriter, r *http.Request) { s.cfg.Metrics.ServeHTTP(w, r) }

func (s *Server) serveAuditEvents(w http.ResponseWriter, r *http.Request) {
	s.serveEvents(w, r, &s.streams.audit, nil)
}

// serveVersion also challenges a client that would gain permissions by authenticating; see RFC 9110, 11.6.1.
func (s *Server) serveVersion(w http.ResponseWriter, r *http.Request) {
	out := s.cfg.Version
	out.Version, out.HoldfastVersion = version.Linstor, out.Version
	if a := s.cfg.Engine.World().ClusterCA(); a != nil {
		out.Cluster = a.Cluster
	}
	if caller(r).Role != authz.Administrator {
		s.cfg.Authenticator.Challenge(w.Header(), r)
	}
	s.write(w, http.StatusOK, out)
}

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
