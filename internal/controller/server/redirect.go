package server

import (
	"crypto/tls"
	"net"
	"net/http"
	"strings"
)

// toHTTPS sends the clients of plain HTTP on to HTTPS, as they know it from LINSTOR. What
// monitoring asks for is still answered.
func (c *Controller) toHTTPS(port string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		metrics := r.URL.Path == "/metrics" && strings.EqualFold(c.eng.World().Props()["REST/disable-http-metrics"], "true")
		if r.URL.Path == "/health" || strings.HasPrefix(r.URL.Path, "/metrics") && !metrics {
			c.api.ServeHTTP(w, r)
			return
		}
		sendTo(w, r, port)
	})
}

// sendTo answers with where the same is served by HTTPS.
func sendTo(w http.ResponseWriter, r *http.Request, port string) {
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = strings.Trim(r.Host, "[]")
	}
	to := *r.URL
	to.Scheme, to.Host = "https", net.JoinHostPort(host, port)
	w.Header().Set("Location", to.String())
	w.WriteHeader(http.StatusFound)
}

// securePort is the port of HTTPS, empty where it is off.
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
