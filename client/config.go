package client

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// DefaultTimeout is the default timeout of a request. It is long because the controller responds to a change
// only after all nodes have applied it.
const DefaultTimeout = 300 * time.Second

const dialTimeout = 10 * time.Second

// Config specifies the controllers and how to connect to them.
type Config struct {
	// Controllers are tried in order. The accepted forms are linstor://host, linstor+ssl://host,
	// http://host:port, https://host:port, host, host:port and [ipv6]:port. An element may be a
	// comma-separated list. The default is localhost.
	Controllers []string
	// TLS configures HTTPS connections. If it is nil, the system's CAs are used.
	TLS *tls.Config
	// User and Password are sent as HTTP Basic authentication, over TLS only,
	// unless AllowInsecureAuth is set.
	User              string
	Password          string
	AllowInsecureAuth bool
	// Token is sent as a bearer token.
	Token string
	// Timeout limits each request. 0 means DefaultTimeout, and a negative value disables the timeout.
	Timeout time.Duration
	// UserAgent is the value of the User-Agent header.
	UserAgent string
	// Logger receives debug records about requests. If it is nil, nothing is logged.
	Logger *slog.Logger
	// Transport replaces the HTTP transport, for tests and proxies. If it is set, the TLS field is ignored.
	Transport http.RoundTripper
}

func (cfg Config) transport() http.RoundTripper {
	if cfg.Transport != nil {
		return cfg.Transport
	}
	return &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: dialTimeout, KeepAlive: 30 * time.Second}).DialContext,
		TLSClientConfig:       cfg.TLS,
		TLSHandshakeTimeout:   dialTimeout,
		IdleConnTimeout:       90 * time.Second,
		MaxIdleConnsPerHost:   8,
		ForceAttemptHTTP2:     true,
		ResponseHeaderTimeout: 0,
	}
}

func (cfg Config) logger() *slog.Logger {
	if cfg.Logger != nil {
		return cfg.Logger
	}
	return slog.New(slog.DiscardHandler)
}
