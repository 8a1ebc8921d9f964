package authn

import (
	"fmt"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// originGuard protects against cross-site request forgery: it prevents other web pages from using the API
// through the browser of an authorized user. A browser attaches certificates and passwords automatically.
// Even if no credentials are required, the browser can reach controllers that the attacker cannot reach
// directly.
type originGuard struct {
	protection http.CrossOriginProtection
	// origins are the origins of other web pages that may use the API. hosts are the host names under which
	// browsers may reach this controller.
	origins, hosts []string
}

func newOriginGuard(origins, hosts []string) (*originGuard, error) {
	g := &originGuard{origins: origins}
	for _, o := range origins {
		if err := g.protection.AddTrustedOrigin(o); err != nil {
			return nil, fmt.Errorf("invalid origin %q; use SCHEME://HOST:PORT: %w", o, err)
		}
	}
	for _, h := range hosts {
		g.hosts = append(g.hosts, hostName(h))
	}
	return g, nil
}

// check rejects a request that an untrusted web page caused the browser to send.
func (g *originGuard) check(r *http.Request) error {
	if err := g.checkCrossOrigin(r); err != nil {
		return err
	}
	if r.ContentLength == 0 {
		return nil
	}
	return checkContentType(r)
}

// checkOrigin rejects a cross-origin request regardless of its method. It is used for mutating routes,
// because any web page can cause a browser to send a GET request.
func (g *originGuard) checkOrigin(r *http.Request) error {
	asPost := *r
	asPost.Method = http.MethodPost
	return g.checkCrossOrigin(&asPost)
}

func (g *originGuard) checkCrossOrigin(r *http.Request) error {
	err := g.protection.Check(r)
	if err == nil {
		return nil
	}
	return apierror.New(v1.FailAccessDeniedCommand, "Cross-origin requests may not make changes.").
		Because("%v", err).
		Fix("If you trust the web page, add its origin to 'access.origins' in the controller's linstor.toml.")
}

// checkContentType accepts only bodies that a cross-origin page cannot send without a preflight request. Some
// clients omit the content type, and curl sends the form type by default.
func checkContentType(r *http.Request) error {
	contentType := r.Header.Get("Content-Type")
	media, _, err := mime.ParseMediaType(contentType)
	switch {
	case contentType == "", err == nil && (media == "application/json" || strings.HasSuffix(media, "+json")):
		return nil
	case err == nil && media == "application/x-www-form-urlencoded" && !isBrowser(r):
		return nil
	}
	return apierror.New(v1.APICallParseError, "The request body is not JSON.").
		Because("its Content-Type is %q", contentType).
		Fix("Send JSON with 'Content-Type: application/json'.").WithStatus(http.StatusUnsupportedMediaType)
}

// checkHost protects against DNS rebinding, in which an attacker's host name resolves to this controller so
// that the attacker's page counts as same-origin. This matters for requests without credentials, because a
// browser does not send the controller's credentials to another host name.
func (g *originGuard) checkHost(r *http.Request) error {
	host := hostName(r.Host)
	if !isBrowser(r) || isLocalName(host) || slices.Contains(g.hosts, host) {
		return nil
	}
	return apierror.New(v1.FailAccessDeniedCommand, "Host name '%s' is not allowed for this controller.", host).
		Because("a web page could direct a browser to this controller under its own host name (DNS rebinding)").
		Fix("Use the controller's address, or add the name to 'access.hosts' in the controller's linstor.toml.")
}

// isLocalName reports whether host cannot have been registered by an attacker because it is an IP address or
// a name without a public domain.
func isLocalName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || !strings.Contains(host, ".") || strings.HasSuffix(host, ".localhost")
}

// hostName returns the normalized name, without the port, from a Host header or a configuration value.
func hostName(hostport string) string {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = strings.Trim(hostport, "[]")
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// isBrowser reports whether a browser sent the request. Scripts can change some headers but cannot remove
// Accept-Language, which other clients do not send.
func isBrowser(r *http.Request) bool {
	for _, h := range []string{"Origin", "Sec-Fetch-Site", "Accept-Language", "Referer", "Cookie"} {
		if len(r.Header.Values(h)) > 0 {
			return true
		}
	}
	return strings.HasPrefix(r.UserAgent(), "Mozilla/")
}

// setCORSHeaders allows the configured origins to read the response.
func (g *originGuard) setCORSHeaders(h http.Header, r *http.Request) {
	if len(g.origins) == 0 {
		return
	}
	h.Add("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if !slices.Contains(g.origins, origin) {
		return
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Credentials", "true")
	h.Set("Access-Control-Allow-Headers", "origin, content-type, accept, authorization")
	h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, PATCH, DELETE, OPTIONS, HEAD")
}

// isPreflight reports whether r is a CORS preflight request.
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
}
