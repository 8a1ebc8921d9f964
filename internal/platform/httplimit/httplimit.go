// Package httplimit limits the resources that an unauthenticated client can tie up in the daemons' HTTP
// servers.
package httplimit

import (
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/logging"
)

const (
	// maxHeaderBytes is the maximum size of a request header. It includes the URL, whose filters can name
	// many objects.
	maxHeaderBytes = 64 << 10
	// headerTimeout is the time allowed for reading a request header.
	headerTimeout = 20 * time.Second
)

// NewServer returns an HTTP server with header limits, and the listener that it must serve instead of l,
// which limits the connections of each host. It closes connections that are idle for longer than idleTimeout.
func NewServer(
	l net.Listener, h http.Handler, idleTimeout time.Duration, log *slog.Logger,
) (*http.Server, net.Listener) {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: headerTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		IdleTimeout:       idleTimeout,
		ErrorLog:          logging.NewHTTPErrorLogger(log),
	}, Limit(l, log)
}
