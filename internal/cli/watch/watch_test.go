package watch_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/clitest"
	"github.com/holdfast-storage/holdfast/internal/cli/watch"
)

// runWatch runs a watch command. It calls afterPoll after each poll, with the number of that poll.
func runWatch(
	t *testing.T, ctx context.Context, srv *clitest.Server, afterPoll func(n int), args ...string,
) (code int, out, errOut string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	polls := 0
	app := &cli.App{Prog: "holdfast", Version: "1", Commands: []*cli.Command{watch.Command()}, Env: cli.Env{
		Out:        &stdout,
		Err:        &stderr,
		In:         strings.NewReader(""),
		Getenv:     func(string) string { return "" },
		Width:      80,
		Now:        time.Now,
		Sleep:      func(time.Duration) { polls++; afterPoll(polls) },
		Files:      cli.Files{Root: t.TempDir()},
		LookupHost: func(string) ([]string, error) { return nil, errors.New("no DNS in this test") },
	}}
	code = app.Run(ctx, append([]string{"--no-color", "--controllers", srv.Address()}, args...))
	return code, stdout.String(), stderr.String()
}

// The list is printed again only if it has changed.
func TestWatchPrintsOnlyChanges(t *testing.T) {
	srv := clitest.New()
	defer srv.Close()
	nodes := func(state string) []byte {
		return []byte(`[{"name":"alpha","type":"SATELLITE","connection_status":"` + state + `"}]`)
	}
	srv.Respond(http.MethodGet, "/v1/nodes", http.StatusOK, nodes("ONLINE"))
	code, out, errOut := runWatch(t, t.Context(), srv, func(n int) {
		if n == 2 {
			srv.Respond(http.MethodGet, "/v1/nodes", http.StatusOK, nodes("OFFLINE"))
		}
	}, "watch", "node", "--count", "4")
	if code != 0 || errOut != "" {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	if tables := strings.Count(out, "| NodeType"); tables != 2 {
		t.Errorf("got %d tables for one change, want 2:\n%s", tables, out)
	}
	if online, offline := strings.Index(out, "Online"), strings.Index(out, "OFFLINE"); online < 0 || offline < online {
		t.Errorf("the states are not shown in order:\n%s", out)
	}
}

// An interrupt ends the command without an error.
func TestWatchEndsOnInterrupt(t *testing.T) {
	srv := clitest.New()
	defer srv.Close()
	ctx, stop := context.WithCancel(t.Context())
	code, _, errOut := runWatch(t, ctx, srv, func(int) { stop() }, "watch", "node")
	if code != 0 || errOut != "" {
		t.Errorf("exit code %d: %s", code, errOut)
	}
}

// An unreachable controller is an error.
func TestWatchFailsWithoutController(t *testing.T) {
	srv := clitest.New()
	srv.Close()
	if code, _, errOut := runWatch(t, t.Context(), srv, func(int) {}, "watch", "node"); code == 0 || errOut == "" {
		t.Errorf("exit code %d: %q", code, errOut)
	}
}
