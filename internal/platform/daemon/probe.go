package daemon

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
)

// HTTPProbe returns a liveness probe that requests path from an HTTP server on this host. Any response counts
// as success.
func HTTPProbe(path string) func(ctx context.Context, addr string) error {
	client := &http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return func(ctx context.Context, addr string) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+loopback(addr)+path, nil)
		if err != nil {
			return fmt.Errorf("cannot create the liveness request: %w", err)
		}
		resp, err := client.Do(req)
		if err != nil {
			return fmt.Errorf("liveness probe: %w", err)
		}
		return resp.Body.Close()
	}
}

// AlwaysAlive is the liveness probe for a server that cannot be probed without credentials.
func AlwaysAlive(context.Context, string) error { return nil }

// loopback replaces a wildcard address with the corresponding loopback address.
func loopback(addr string) string {
	a, err := netip.ParseAddrPort(addr)
	if err != nil || !a.Addr().IsUnspecified() {
		return addr
	}
	host := "127.0.0.1"
	if a.Addr().Is6() {
		host = "::1"
	}
	return net.JoinHostPort(host, fmt.Sprint(a.Port()))
}
