package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ErrStop lets a custom Transport abort a request. If the Transport's error wraps ErrStop, no other
// controller is tried, and the error is returned to the caller unchanged.
var ErrStop = errors.New("stopped by the transport")

// finalError wraps an error that is returned to the caller without trying another controller.
type finalError struct{ err error }

func (e *finalError) Error() string { return e.err.Error() }
func (e *finalError) Unwrap() error { return e.err }

// ErrInsecureAuth is wrapped by the error that is returned instead of sending a password without TLS.
var ErrInsecureAuth = errors.New("password authentication requires TLS")

type insecureAuthError struct{ controller string }

func (e *insecureAuthError) Error() string {
	return "refused to send a password to " + e.controller +
		" without TLS; use linstor+ssl:// or allow insecure authentication"
}

func (e *insecureAuthError) Unwrap() error { return ErrInsecureAuth }

// send performs one HTTP exchange. The caller must close the response body.
func (c *Client) send(
	ctx context.Context, e Endpoint, method, path string, payload []byte, o *requestOptions,
) (*http.Response, error) {
	target := e.BaseURL() + path
	if q := o.query.Encode(); q != "" {
		target += "?" + q
	}
	var body io.Reader
	if payload != nil {
		body = bytes.NewReader(payload)
	}
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, err
	}
	if payload != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	req.Header.Set("Accept", "application/json")
	for k, v := range o.header {
		req.Header.Set(k, v)
	}
	if c.cfg.UserAgent != "" {
		req.Header.Set("User-Agent", c.cfg.UserAgent)
	}
	if err := c.authorize(req, e); err != nil {
		return nil, c.probeRedirect(ctx, e, err)
	}
	return c.exchange(req, e)
}

func (c *Client) exchange(req *http.Request, e Endpoint) (*http.Response, error) {
	res, err := c.http.Do(req)
	if err != nil {
		if errors.Is(err, ErrStop) {
			return nil, &finalError{unwrapURLError(err)}
		}
		return nil, err
	}
	if to, ok := e.redirectTarget(res.Header.Get("Location")); ok && isRedirect(res.StatusCode) {
		res.Body.Close()
		if to == e {
			return nil, &finalError{errors.New("the controller at " + e.String() + " redirects to itself")}
		}
		return nil, redirectError{to}
	}
	if res.Header.Get(v1.HeaderStandby) != "" && len(c.endpoints) > 1 {
		res.Body.Close()
		return nil, errNoLeader
	}
	return res, nil
}

// errNoLeader means that a controller did not execute the request, so it is safe to try the next controller.
var errNoLeader = errors.New("this controller is not the leader and cannot reach one")

func isRedirect(status int) bool {
	switch status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther,
		http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return true
	}
	return false
}

func (c *Client) authorize(req *http.Request, e Endpoint) error {
	switch {
	case c.cfg.Token != "":
		req.Header.Set("Authorization", "Bearer "+c.cfg.Token)
	case c.cfg.User != "":
		if e.TLS || c.cfg.AllowInsecureAuth {
			req.SetBasicAuth(c.cfg.User, c.cfg.Password)
			return nil
		}
		return &insecureAuthError{e.String()}
	}
	return nil
}

// probeRedirect checks, without sending the password, whether a plain endpoint redirects to TLS. If it does
// not, probeRedirect returns authErr.
func (c *Client) probeRedirect(ctx context.Context, e Endpoint, authErr error) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, e.BaseURL()+"/v1/controller/version", nil)
	if err != nil {
		return err
	}
	res, err := c.exchange(req, e)
	if err != nil {
		return err
	}
	res.Body.Close()
	return authErr
}
