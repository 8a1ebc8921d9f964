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
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// relayTransport sends API requests through the remote shell to Relay on the first host. The API port
// therefore does not have to be reachable, and root's token never leaves that host.
type relayTransport struct {
	installer *Installer
	// mu allows one request at a time. Each is a login and a process on the first host: sshd drops more than ten
	// concurrent logins by default, and the load can make the leader on a small host lose its lease.
	mu sync.Mutex
}

// RoundTrip implements http.RoundTripper. It repeats a request that was not executed because there was no leader,
// which happens when the installation overloads a small host.
func (t *relayTransport) RoundTrip(r *http.Request) (response *http.Response, err error) {
	var request bytes.Buffer
	if err := r.Write(&request); err != nil {
		return nil, err
	}
	// After the timeout, the last response explains the problem.
	_ = await(r.Context(), func() error {
		response, err = t.send(r, request.Bytes())
		if err == nil && response.Header.Get(v1.HeaderStandby) != "" {
			return errors.New("no leader")
		}
		return nil
	})
	return response, err
}

func (t *relayTransport) send(r *http.Request, request []byte) (*http.Response, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	out, err := t.installer.run(r.Context(), t.installer.first(), "nice holdfast-controller cluster relay", request)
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
