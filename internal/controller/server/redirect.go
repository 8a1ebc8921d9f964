package server

import (
	"crypto/tls"
	"net"
	"net/http"
	"strings"
)

// redirectToHTTPS redirects plain HTTP to HTTPS, as LINSTOR does. The monitoring endpoints are still served
// over HTTP.
func (c *Controller) redirectToHTTPS(port string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		metricsDisabled := r.URL.Path == "/metrics" &&
			strings.EqualFold(c.eng.World().Props()["REST/disable-http-metrics"], "true")
		if r.URL.Path == "/health" || (strings.HasPrefix(r.URL.Path, "/metrics") && !metricsDisabled) {
			c.api.ServeHTTP(w, r)
			return
		}
		redirect(w, r, port)
	})
}

// redirect responds with the HTTPS URL of the request.
func redirect(w http.ResponseWriter, r *http.Request, port string) {
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = strings.Trim(r.Host, "[]")
	}
	to := *r.URL
	to.Scheme, to.Host = "https", net.JoinHostPort(host, port)
	w.Header().Set("Location", to.String())
	w.WriteHeader(http.StatusFound)
}

// securePort returns the HTTPS port, or "" if HTTPS is disabled.
func (c *Controller) securePort() string { return securePort(c.listeners) }

func securePort(listeners map[net.Listener]*tls.Config) string {
	for l, t := range listeners {
		if t != nil {
			_, port, _ := net.SplitHostPort(l.Addr().String())
			return port
		}
	}
	return ""
}
