package authn

import (
	"fmt"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// pages keeps web pages of others from using the API through the browser of somebody
// who may use it: a browser adds certificates and passwords by itself, and where nobody
// needs any it reaches what the page's author cannot.
type pages struct {
	cross http.CrossOriginProtection
	// origins are those of foreign pages that may use the API, hosts the names by which
	// browsers may call this controller.
	origins, hosts []string
}

func newPages(origins, hosts []string) (*pages, error) {
	p := &pages{origins: origins}
	for _, o := range origins {
		if err := p.cross.AddTrustedOrigin(o); err != nil {
			return nil, fmt.Errorf("%q is no origin; write SCHEME://HOST:PORT: %w", o, err)
		}
	}
	for _, h := range hosts {
		p.hosts = append(p.hosts, hostName(h))
	}
	return p, nil
}

// check refuses what a page of somebody else has the browser send.
func (p *pages) check(r *http.Request) error {
	if err := p.foreign(r); err != nil {
		return err
	}
	if r.ContentLength == 0 {
		return nil
	}
	return checkType(r)
}

// checkOrigin is for calls that change something, whatever their method: a browser makes those
// with GET for any page.
func (p *pages) checkOrigin(r *http.Request) error {
	as := *r
	as.Method = http.MethodPost
	return p.foreign(&as)
}

func (p *pages) foreign(r *http.Request) error {
	err := p.cross.Check(r)
	if err == nil {
		return nil
	}
	return apierror.New(v1.FailAccessDeniedCommand, "A web page of another origin may change nothing.").
		Because("%v", err).
		Fix("If the page is yours, add its origin to 'access.origins' in the controller's linstor.toml.")
}

// checkType lets those bodies in that a foreign page cannot have sent without being asked
// first. Clients leave the type out, and curl names that of a form unless it is told.
func checkType(r *http.Request) error {
	given := r.Header.Get("Content-Type")
	media, _, err := mime.ParseMediaType(given)
	switch {
	case given == "", err == nil && (media == "application/json" || strings.HasSuffix(media, "+json")):
		return nil
	case err == nil && media == "application/x-www-form-urlencoded" && !isBrowser(r):
		return nil
	}
	return apierror.New(v1.APICallParseError, "The request's body is not JSON.").Because("its Content-Type is %q", given).
		Fix("Send JSON with 'Content-Type: application/json'.").WithStatus(http.StatusUnsupportedMediaType)
}

// checkHost refuses a browser that has been led here by a name of somebody else's, whose
// page then counts as this controller's own. It matters where nobody needs credentials:
// those that a browser keeps for this controller are not sent under another name.
func (p *pages) checkHost(r *http.Request) error {
	host := hostName(r.Host)
	if !isBrowser(r) || isOwnName(host) || slices.Contains(p.hosts, host) {
		return nil
	}
	return apierror.New(v1.FailAccessDeniedCommand, "This controller is not known as '%s'.", host).
		Because("a web page could lead a browser here by a name of its own").
		Fix("Use the controller's address, or add the name to 'access.hosts' in the controller's linstor.toml.")
}

// isOwnName tells whether a name cannot be one that a stranger has registered: an address,
// or a name without a domain.
func isOwnName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || !strings.Contains(host, ".") || strings.HasSuffix(host, ".localhost")
}

// hostName is the name in a Host header or in a setting, without port.
func hostName(hostport string) string {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = strings.Trim(hostport, "[]")
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// isBrowser tells whether a browser has sent the request. Scripts can change some of the
// headers, but remove none of Accept-Language; programs do not send it.
func isBrowser(r *http.Request) bool {
	for _, h := range []string{"Origin", "Sec-Fetch-Site", "Accept-Language", "Referer", "Cookie"} {
		if len(r.Header.Values(h)) > 0 {
			return true
		}
	}
	return strings.HasPrefix(r.UserAgent(), "Mozilla/")
}

// share tells a browser which foreign pages may read answers.
func (p *pages) share(h http.Header, r *http.Request) {
	if len(p.origins) == 0 {
		return
	}
	h.Add("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if !slices.Contains(p.origins, origin) {
		return
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Credentials", "true")
	h.Set("Access-Control-Allow-Headers", "origin, content-type, accept, authorization")
	h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, PATCH, DELETE, OPTIONS, HEAD")
}

// isPreflight tells whether a browser only asks what a foreign page may do.
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
}
