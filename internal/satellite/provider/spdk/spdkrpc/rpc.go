// Package spdkrpc makes logical volumes at an SPDK target and exports them by NVMe over fabrics, through
// SPDK's JSON-RPC. It is a command of the satellite's program, which the provider spdk drives.
//
// Invariant: every change can be repeated, and a subsystem with a foreign serial number is never changed.
package spdkrpc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

const (
	// defaultSocket is where SPDK's applications listen.
	defaultSocket = "/var/tmp/spdk.sock"
	// callLimit bounds a call; deleting a large volume unmaps it first.
	callLimit = 5 * time.Minute
)

// Endpoint is how a target is reached: by SPDK's HTTP proxy, or without Host by the local socket,
// which HOLDFAST_SPDK_SOCKET can name. UserEnv and PasswordEnv name environment variables.
type Endpoint struct {
	Host, Port           string
	User, Password       string
	UserEnv, PasswordEnv string
}

type params map[string]any

// call calls a method and decodes its result into out, which may be nil.
func (e Endpoint) call(ctx context.Context, method string, in params, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	request := params{"jsonrpc": "2.0", "id": 1, "method": method}
	if in != nil {
		request["params"] = in
	}
	body, _ := json.Marshal(request) // plain data cannot fail
	send := e.post
	if e.Host == "" {
		send = sendLocal
	}
	stream, err := send(ctx, body)
	if err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	defer stream.Close()
	var answer struct {
		Result json.RawMessage
		Error  *struct{ Message string }
	}
	switch err := json.NewDecoder(stream).Decode(&answer); {
	case err != nil:
		return fmt.Errorf("%s: read the answer: %w", method, err)
	case answer.Error != nil:
		return fmt.Errorf("%s: %s", method, answer.Error.Message)
	case out == nil:
		return nil
	}
	return json.Unmarshal(answer.Result, out)
}

func sendLocal(ctx context.Context, body []byte) (io.ReadCloser, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", cmp.Or(os.Getenv("HOLDFAST_SPDK_SOCKET"), defaultSocket))
	if err != nil {
		return nil, fmt.Errorf("no SPDK target runs on this host: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	_, err = conn.Write(body)
	return conn, err
}

func (e Endpoint) post(ctx context.Context, body []byte) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+net.JoinHostPort(e.Host, cmp.Or(e.Port, "8000")), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for _, name := range []string{e.UserEnv, e.PasswordEnv} {
		// Whoever sets the property could else have any secret of the environment sent to any host.
		if name != "" && (!strings.Contains(name, "SPDK") || os.Getenv(name) == "") {
			return nil, fmt.Errorf("the environment variable %s is not set for the controller, or lacks SPDK in its name", name)
		}
	}
	req.SetBasicAuth(cmp.Or(e.User, os.Getenv(e.UserEnv)), cmp.Or(e.Password, os.Getenv(e.PasswordEnv)))
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("the proxy answers %s", resp.Status), resp.Body.Close())
	}
	return resp.Body, nil
}
