package logging

import (
	"log"
	"log/slog"
	"strings"
)

// NewHTTPErrorLogger returns a logger for http.Server.ErrorLog. Most messages concern a single client and are logged
// at debug level. Accept errors, which occur for example when the process runs out of file descriptors,
// affect all clients and are logged as errors.
func NewHTTPErrorLogger(to *slog.Logger) *log.Logger { return log.New(httpErrorWriter{to}, "", 0) }

type httpErrorWriter struct{ log *slog.Logger }

func (h httpErrorWriter) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if strings.Contains(text, "Accept error") {
		h.log.Error("cannot accept connections; if there are too many open files, "+
			"raise the service's LimitNOFILE or find the client that opens too many connections", "err", text)
	} else {
		h.log.Debug(text)
	}
	return len(line), nil
}
