package bootstrap

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// relayTransport sends API requests through the remote shell to Relay on the first host. The API port
// therefore does not have to be reachable, and root's token never leaves that host.
type relayTransport struct{ installer *Installer }

// RoundTrip implements http.RoundTripper.
func (t relayTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	var request bytes.Buffer
	if err := r.Write(&request); err != nil {
		return nil, err
	}
	out, err := t.installer.run(r.Context(), t.installer.first(), "holdfast-controller cluster relay", request.Bytes())
	if err != nil {
		return nil, errors.New(describe(err))
	}
	return http.ReadResponse(bufio.NewReader(strings.NewReader(out)), r)
}

// Relay reads one HTTP request from in, sends it with the token to the controller at address (HOST:PORT), and
// writes the response to out.
func Relay(ctx context.Context, in io.Reader, out io.Writer, address, token string) error {
	r, err := http.ReadRequest(bufio.NewReader(in))
	if err != nil {
		return fmt.Errorf("cannot read the request: %w", err)
	}
	r.URL.Scheme, r.URL.Host, r.Host, r.RequestURI = "http", address, address, ""
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	// The default transport would send the token to a proxy from the environment.
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r.WithContext(ctx))
	if err != nil {
		return fmt.Errorf("cannot reach the controller: %w", err)
	}
	defer response.Body.Close()
	return response.Write(out)
}
