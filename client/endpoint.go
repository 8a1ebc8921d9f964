package client

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
)

// Default ports of a controller.
const (
	DefaultPort    = "3370"
	DefaultTLSPort = "3371"
)

// Endpoint is the address of one controller.
type Endpoint struct {
	// TLS selects HTTPS instead of HTTP.
	TLS  bool
	Host string
	Port string
}

// BaseURL returns the HTTP or HTTPS URL of the endpoint, without a path.
func (e Endpoint) BaseURL() string {
	scheme := "http"
	if e.TLS {
		scheme = "https"
	}
	return scheme + "://" + net.JoinHostPort(e.Host, e.Port)
}

// String returns the address in the linstor:// form that users know.
func (e Endpoint) String() string {
	scheme := "linstor"
	if e.TLS {
		scheme = "linstor+ssl"
	}
	return scheme + "://" + net.JoinHostPort(e.Host, e.Port)
}

// ParseEndpoints parses controller addresses, each of which may be a comma-separated list. If there are none,
// it returns the controller on localhost.
func ParseEndpoints(controllers []string) ([]Endpoint, error) {
	var out []Endpoint
	for _, list := range controllers {
		for addr := range strings.SplitSeq(list, ",") {
			if addr = strings.TrimSpace(addr); addr == "" {
				continue
			}
			e, err := ParseEndpoint(addr)
			if err != nil {
				return nil, err
			}
			out = append(out, e)
		}
	}
	if len(out) == 0 {
		out = []Endpoint{{Host: "localhost", Port: DefaultPort}}
	}
	return out, nil
}

// ParseEndpoint parses one controller address.
func ParseEndpoint(s string) (Endpoint, error) {
	scheme, rest, ok := strings.Cut(s, "://")
	if !ok {
		scheme, rest = "linstor", s
	}
	var e Endpoint
	switch strings.ToLower(scheme) {
	case "linstor", "http":
		e.Port = DefaultPort
	case "linstor+ssl", "linstor+tls", "linstors", "https":
		e.TLS, e.Port = true, DefaultTLSPort
	default:
		return e, fmt.Errorf("controller %q: unknown scheme %q, use linstor://, linstor+ssl://, http:// or https://",
			s, scheme)
	}
	rest, path, _ := strings.Cut(rest, "/")
	if strings.Trim(path, "/") != "" {
		return e, fmt.Errorf("controller %q: a path is not allowed; use scheme://host:port", s)
	}
	if strings.Contains(rest, "@") {
		return e, fmt.Errorf("controller: the address must not contain credentials; use the user and password options")
	}
	host, port, err := splitHostPort(rest)
	if err != nil {
		return e, fmt.Errorf("controller %q: %w", s, err)
	}
	e.Host = host
	if port != "" {
		e.Port = port
	}
	return e, nil
}

func splitHostPort(s string) (host, port string, err error) {
	bracketedWithoutPort := strings.HasPrefix(s, "[") && strings.HasSuffix(s, "]")
	switch {
	case bracketedWithoutPort:
		host = s[1 : len(s)-1]
	case strings.Count(s, ":") > 1 && !strings.HasPrefix(s, "["):
		host = s // an IPv6 address without brackets cannot carry a port
	case strings.Contains(s, ":"):
		if host, port, err = net.SplitHostPort(s); err != nil {
			return "", "", err
		}
	default:
		host = s
	}
	if host == "" {
		return "", "", fmt.Errorf("the host is missing")
	}
	if strings.ContainsAny(host, " \t/?#[]") || (strings.Contains(host, ":") && !isIPv6(host)) {
		return "", "", fmt.Errorf("%q is not a valid host name", host)
	}
	if port != "" {
		if _, err := net.LookupPort("tcp", port); err != nil {
			return "", "", fmt.Errorf("%q is not a valid port", port)
		}
	}
	return host, port, nil
}

// isIPv6 reports whether host is an IPv6 address, with or without a zone.
func isIPv6(host string) bool {
	addr, err := netip.ParseAddr(host)
	return err == nil && addr.Is6()
}

// redirectTarget returns the TLS endpoint to which the Location header of a plain endpoint points.
func (e Endpoint) redirectTarget(location string) (Endpoint, bool) {
	u, err := url.Parse(location)
	if err != nil || u.Scheme != "https" {
		return e, false
	}
	to := Endpoint{TLS: true, Host: e.Host, Port: u.Port()}
	if to.Port == "" {
		to.Port = "443"
	}
	// Only the port is taken from the redirect. The host that the user specified is kept, because it matches
	// the certificate and is known to be reachable.
	return to, true
}
