// Package httplimit stands before the daemons' HTTP handlers. It bounds what somebody can make a
// daemon hold who has not shown any credentials yet.
package httplimit

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/logging"
)

const (
	// headerBytes is the longest header. Filters are in it, which can name many objects.
	headerBytes = 64 << 10
	// headerTime is how long a header may take to arrive.
	headerTime = 20 * time.Second
)

// Server makes a server; a connection may wait for its next call as long as idle says.
func Server(h http.Handler, idle time.Duration, log *slog.Logger) *http.Server {
	return &http.Server{Handler: h, ReadHeaderTimeout: headerTime, MaxHeaderBytes: headerBytes, IdleTimeout: idle, ErrorLog: logging.HTTPErrors(log)}
}
