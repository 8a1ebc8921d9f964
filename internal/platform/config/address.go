package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// splitBind parses a bind address as LINSTOR does: an address with an optional port. An IPv6 address with a
// port requires brackets.
func splitBind(v string) (host, port string, err error) {
	v = strings.TrimSuffix(strings.TrimPrefix(v, "http://"), "/")
	if _, err := netip.ParseAddr(v); err == nil {
		return v, "", nil
	}
	if strings.HasPrefix(v, "[") && strings.HasSuffix(v, "]") {
		return v[1 : len(v)-1], "", nil
	}
	if !strings.Contains(v, ":") {
		return v, "", nil
	}
	host, port, err = net.SplitHostPort(v)
	if err != nil {
		return "", "", fmt.Errorf("%q is not an address; use ADDRESS, ADDRESS:PORT or [IPV6]:PORT", v)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", "", fmt.Errorf("%q has no valid port; use ADDRESS:PORT with a port from 1 to 65535", v)
	}
	return host, port, nil
}

// bindTo returns a function that maps a bind address to an address key and a port key.
func bindTo(addrKey, portKey string) func(string) (map[string]string, error) {
	return func(v string) (map[string]string, error) {
		host, port, err := splitBind(v)
		if err != nil {
			return nil, err
		}
		out := map[string]string{}
		if host != "" {
			out[addrKey] = host
		}
		if port != "" {
			out[portKey] = port
		}
		if len(out) == 0 {
			return nil, errors.New("is empty; use ADDRESS or ADDRESS:PORT")
		}
		return out, nil
	}
}

// hostName matches the names that may be listened on. Any other single word is more likely a mistake.
var hostName = regexp.MustCompile(`^(localhost|([\w-]+\.)+[A-Za-z][\w-]*)$`)

// checkAddress returns a check for a listen address.
func checkAddress(p *string) func() (string, string) {
	return func() (string, string) {
		if _, err := netip.ParseAddr(strings.Trim(*p, "[]")); err == nil || hostName.MatchString(*p) {
			return "", ""
		}
		return fmt.Sprintf("%q is not an IP address", *p), `use one of this host's addresses, or "::" for all`
	}
}

// joinHostPort builds a listen address.
func joinHostPort(host string, port int) string {
	return net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(port))
}
