package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// maxErrorBody limits how much of a non-JSON response body an error retains.
const maxErrorBody = 500

type response struct {
	status int
	header http.Header
	body   []byte
}

// path percent-encodes parts and joins them into a path below /v1.
func path(parts ...string) string {
	var b strings.Builder
	b.WriteString("/v1")
	for _, p := range parts {
		b.WriteString("/" + url.PathEscape(p))
	}
	return b.String()
}

func applyOptions(opts []Option) *requestOptions {
	o := &requestOptions{query: url.Values{}, header: map[string]string{}}
	for _, opt := range opts {
		opt(o)
	}
	return o
}

// get sends a GET request and decodes the response.
func get[T any](ctx context.Context, c *Client, path string, opts []Option) (T, error) {
	return doJSON[T](ctx, c, http.MethodGet, path, nil, opts)
}

// doJSON sends a request with a JSON body and decodes the response.
func doJSON[T any](ctx context.Context, c *Client, method, path string, body any, opts []Option) (T, error) {
	var out T
	o := applyOptions(opts)
	res, err := c.roundTrip(ctx, method, path, body, o)
	if err != nil {
		return out, err
	}
	if res.status >= 400 {
		return out, apiError(method, path, res)
	}
	if len(bytes.TrimSpace(res.body)) == 0 {
		return out, nil
	}
	if err := json.Unmarshal(res.body, &out); err != nil {
		return out, &DecodeError{Path: path, Err: err}
	}
	return out, nil
}

// change sends a mutating request.
func (c *Client) change(ctx context.Context, method, path string, body any, opts []Option) (*Reply, error) {
	o := applyOptions(opts)
	if ctx.Value(dryRunOnlyKey{}) != nil && !o.dryRun {
		return nil, fmt.Errorf("%s %s was not sent, because it is not a dry run", method, path)
	}
	res, err := c.roundTrip(ctx, method, path, body, o)
	if err != nil {
		return nil, err
	}
	if res.status >= 400 {
		return nil, apiError(method, path, res)
	}
	r := &Reply{Status: res.status, Raw: res.body}
	if len(bytes.TrimSpace(res.body)) == 0 {
		return r, nil
	}
	if o.dryRun {
		return r, decodePlan(path, res.body, r)
	}
	if err := json.Unmarshal(res.body, &r.RCs); err != nil {
		return nil, &DecodeError{Path: path, Err: err}
	}
	if v1.HasError(r.RCs) {
		return nil, apiError(method, path, res)
	}
	return r, nil
}

// decodePlan decodes the response to a dry run. It rejects a response that is not a plan, because an old
// controller ignores the dry_run parameter and applies the change.
func decodePlan(path string, body []byte, r *Reply) error {
	if bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) {
		return fmt.Errorf("%s: the controller does not support dry runs and has applied the change", path)
	}
	r.Plan = &v1.Plan{}
	if err := json.Unmarshal(body, r.Plan); err != nil {
		return &DecodeError{Path: path, Err: err}
	}
	r.RCs = r.Plan.Messages
	return nil
}

func apiError(method, path string, res *response) error {
	e := &APIError{Status: res.status, Method: method, Path: path, Raw: res.body}
	var clone struct{ Messages json.RawMessage }
	if json.Unmarshal(res.body, &clone) == nil && clone.Messages != nil {
		e.Raw = clone.Messages // the errors of a clone are wrapped in an object
	}
	if err := json.Unmarshal(e.Raw, &e.RCs); err == nil && len(e.RCs) > 0 {
		return e
	}
	e.RCs = nil
	e.Body = strings.ToValidUTF8(string(res.body[:min(len(res.body), maxErrorBody)]), "?")
	return e
}

// roundTrip sends the request to the current controller, and fails over to the other controllers if it is
// unreachable.
func (c *Client) roundTrip(ctx context.Context, method, path string, body any, o *requestOptions) (*response, error) {
	var payload []byte
	if body != nil {
		var err error
		if payload, err = json.Marshal(body); err != nil {
			return nil, fmt.Errorf("cannot encode the body of %s %s: %w", method, path, err)
		}
	}
	if limit := c.timeout(o); limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	var res *response
	err := c.tryEndpoints(ctx, method, path, func(e Endpoint) error {
		hr, err := c.send(ctx, e, method, path, payload, o)
		if err != nil {
			return err
		}
		defer hr.Body.Close()
		b, err := io.ReadAll(hr.Body)
		if err != nil {
			return fmt.Errorf("cannot read the response: %w", err)
		}
		res = &response{status: hr.StatusCode, header: hr.Header, body: b}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if o.raw != nil {
		*o.raw = res.body
	}
	return res, nil
}

// redirectError asks the caller to repeat the request at a TLS endpoint. The original endpoint has not
// executed the request.
type redirectError struct{ to Endpoint }

func (redirectError) Error() string { return "redirected" }

// tryEndpoints calls try for each controller, starting with the current controller, until a call succeeds.
func (c *Client) tryEndpoints(ctx context.Context, method, path string, try func(Endpoint) error) error {
	if err := c.selectController(ctx); err != nil {
		return err
	}
	var attempts []Attempt
	first := int(c.current.Load())
	for n := range c.endpoints {
		i := (first + n) % len(c.endpoints)
		e := *c.endpoints[i].Load()
		err := try(e)
		if r, ok := errors.AsType[redirectError](err); ok {
			c.endpoints[i].Store(&r.to)
			e = r.to
			err = try(e)
		}
		if err == nil {
			c.current.Store(int64(i))
			return nil
		}
		c.selected.Store(false)
		c.log.LogAttrs(ctx, slog.LevelDebug, "request failed", slog.String("op", method+" "+path),
			slog.String("controller", e.String()), slog.Any("err", err))
		if fatal := c.fatalError(ctx, e, method, path, err); fatal != nil {
			return fatal
		}
		attempts = append(attempts, Attempt{Controller: e.String(), Err: unwrapURLError(err)})
	}
	return &ConnectError{Attempts: attempts}
}

// fatalError returns the error with which to abort the request, or nil if it is safe to try another
// controller.
func (c *Client) fatalError(ctx context.Context, e Endpoint, method, path string, err error) error {
	var auth *insecureAuthError
	var final *finalError
	switch {
	case errors.As(err, &auth):
		return auth
	case errors.As(err, &final):
		return final.err
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case ctx.Err() != nil:
		if isDialError(err) {
			return &ConnectError{Attempts: []Attempt{{Controller: e.String(), Err: unwrapURLError(err)}}}
		}
		return &TimeoutError{Controller: e.String(), Method: method, Path: path, Err: err}
	case isDialError(err), errors.Is(err, errNoLeader), method == http.MethodGet, method == http.MethodOptions:
		return nil
	default:
		return fmt.Errorf("%s %s at %s: the connection was lost, and the change may or may not have been applied: %w",
			method, path, e, unwrapURLError(err))
	}
}

// isDialError reports whether the error occurred before the request was sent.
func isDialError(err error) bool {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		return true
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return true
	}
	// No request is sent after a failed TLS handshake either.
	return strings.Contains(err.Error(), "tls: ") || strings.Contains(err.Error(), "x509: ")
}

// unwrapURLError strips the url.Error wrapper of net/http, which repeats the address.
func unwrapURLError(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}

func formatInt[T int32 | int64](n T) string { return strconv.FormatInt(int64(n), 10) }

// appendOptional appends part to the path base, unless part is empty.
func appendOptional(base, part string) string {
	if part == "" {
		return base
	}
	return base + "/" + url.PathEscape(part)
}

// getOne reads an endpoint that responds with a single-element list.
func getOne[T any](ctx context.Context, c *Client, path string, opts []Option) (T, error) {
	var zero T
	list, err := get[[]T](ctx, c, path, opts)
	if err != nil {
		return zero, err
	}
	if len(list) == 0 {
		return zero, &APIError{Status: http.StatusNotFound, Method: http.MethodGet, Path: path}
	}
	return list[0], nil
}

// download reads an endpoint that responds with a file, and returns its content and name.
func (c *Client) download(ctx context.Context, path string, opts []Option) ([]byte, string, error) {
	res, err := c.roundTrip(ctx, http.MethodGet, path, nil, applyOptions(append(opts, withHeader("Accept", "*/*"))))
	if err != nil {
		return nil, "", err
	}
	if res.status >= 400 {
		return nil, "", apiError(http.MethodGet, path, res)
	}
	_, params, err := mime.ParseMediaType(res.header.Get("Content-Disposition"))
	if err != nil {
		return res.body, "", nil // the file name is optional
	}
	return res.body, params["filename"], nil
}
