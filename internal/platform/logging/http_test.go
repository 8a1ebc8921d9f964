package logging_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/logging"
)

func TestAcceptErrorIsLoggedAsError(t *testing.T) {
	var out strings.Builder
	l := logging.NewHTTPErrorLogger(slog.New(slog.NewTextHandler(&out, nil)))
	l.Print("http: TLS handshake error from 10.0.0.1:1: EOF")
	l.Print("http: Accept error: accept tcp: too many open files; retrying in 5ms")
	if got := out.String(); !strings.Contains(got, "level=ERROR") || !strings.Contains(got, "LimitNOFILE") ||
		strings.Contains(got, "handshake") {
		t.Errorf("%s", got)
	}
}
