// Package spdkrpc creates logical volumes on an SPDK target and exports them over NVMe over Fabrics, using
// SPDK's JSON-RPC API. It is a subcommand of the satellite that the spdk provider runs.
//
// Invariant: every change can safely be repeated, and a subsystem with a foreign serial number is never
// changed.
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
	// defaultSocket is the default RPC socket of SPDK applications.
	defaultSocket = "/var/tmp/spdk.sock"
	// callTimeout is the timeout for one call. It is long because deleting a large volume unmaps it first.
	callTimeout = 5 * time.Minute
)

// Endpoint specifies how to reach a target. If Host is set, SPDK's HTTP proxy is used. Otherwise the local
// socket is used, whose path HOLDFAST_SPDK_SOCKET can override. UserEnv and PasswordEnv are the names of
// environment variables.
type Endpoint struct {
	Host, Port           string
	User, Password       string
	UserEnv, PasswordEnv string
}

type params map[string]any

// call invokes a method and decodes its result into out, which may be nil.
func (e Endpoint) call(ctx context.Context, method string, in params, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	request := params{"jsonrpc": "2.0", "id": 1, "method": method}
	if in != nil {
		request["params"] = in
	}
	body, _ := json.Marshal(request) // Marshaling plain data cannot fail.
	send := e.post
	if e.Host == "" {
		send = sendLocal
	}
	stream, err := send(ctx, body)
	if err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	defer stream.Close()
	var response struct {
		Result json.RawMessage
		Error  *struct{ Message string }
	}
	switch err := json.NewDecoder(stream).Decode(&response); {
	case err != nil:
		return fmt.Errorf("%s: cannot read the response: %w", method, err)
	case response.Error != nil:
		return fmt.Errorf("%s: %s", method, response.Error.Message)
	case out == nil:
		return nil
	}
	return json.Unmarshal(response.Result, out)
}

func sendLocal(ctx context.Context, body []byte) (io.ReadCloser, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", cmp.Or(os.Getenv("HOLDFAST_SPDK_SOCKET"), defaultSocket))
	if err != nil {
		return nil, fmt.Errorf("no SPDK target is running on this host: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	_, err = conn.Write(body)
	return conn, err
}

func (e Endpoint) post(ctx context.Context, body []byte) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost,
		"http://"+net.JoinHostPort(e.Host, cmp.Or(e.Port, "8000")), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for _, name := range []string{e.UserEnv, e.PasswordEnv} {
		// Without this check, a user who can set the property could send any secret in the environment to any
		// host.
		if name != "" && (!strings.Contains(name, "SPDK") || os.Getenv(name) == "") {
			return nil, fmt.Errorf("the environment variable %s is not set for the controller, "+
				"or its name does not contain SPDK", name)
		}
	}
	req.SetBasicAuth(cmp.Or(e.User, os.Getenv(e.UserEnv)), cmp.Or(e.Password, os.Getenv(e.PasswordEnv)))
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("the proxy responded with %s", resp.Status), resp.Body.Close())
	}
	return resp.Body, nil
}
