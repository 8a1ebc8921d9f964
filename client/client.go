package client

import (
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"
)

// Client sends requests to the controllers of one cluster. It is safe for concurrent use.
type Client struct {
	Services

	cfg       Config
	http      *http.Client
	log       *slog.Logger
	endpoints []atomic.Pointer[Endpoint]
	current   atomic.Int64
	selected  atomic.Bool // the current controller has responded to a probe
}

// New returns a client. It does not connect until the first request.
func New(cfg Config) (*Client, error) {
	endpoints, err := ParseEndpoints(cfg.Controllers)
	if err != nil {
		return nil, err
	}
	if cfg.User != "" && cfg.Token != "" {
		return nil, fmt.Errorf("specify either a user with a password or a token, not both")
	}
	if cfg.Timeout == 0 {
		cfg.Timeout = DefaultTimeout
	}
	c := &Client{cfg: cfg, log: cfg.logger(), endpoints: make([]atomic.Pointer[Endpoint], len(endpoints))}
	for i := range endpoints {
		c.endpoints[i].Store(&endpoints[i])
	}
	c.http = &http.Client{
		Transport:     cfg.transport(),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	c.Services = newServices(c)
	return c, nil
}

// Endpoint returns the controller that is currently in use.
func (c *Client) Endpoint() Endpoint { return *c.endpoints[c.current.Load()].Load() }

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// timeout returns the timeout of a request, or 0 if there is none.
func (c *Client) timeout(o *requestOptions) time.Duration {
	switch {
	case o.timeout != 0:
		return max(o.timeout, 0)
	case c.cfg.Timeout < 0:
		return 0
	default:
		return c.cfg.Timeout
	}
}
