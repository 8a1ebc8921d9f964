package logging

import (
	"log"
	"log/slog"
	"strings"
)

// HTTPErrors takes what an HTTP server complains about. Most of it is about single clients
// and is of interest only when one looks for it; that no connection can be accepted any
// more, as when the process has no file descriptor left, concerns all.
func HTTPErrors(to *slog.Logger) *log.Logger { return log.New(httpErrors{to}, "", 0) }

type httpErrors struct{ log *slog.Logger }

func (h httpErrors) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if strings.Contains(text, "Accept error") {
		h.log.Error("connections cannot be accepted; if there are too many open files, raise LimitNOFILE of the service or find out who connects so often", "err", text)
	} else {
		h.log.Debug(text)
	}
	return len(line), nil
}
