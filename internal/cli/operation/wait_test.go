package operation_test

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/clitest"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
)

func TestWait(t *testing.T) {
	const (
		path    = "/v1/operations/abc"
		prefix  = `{"id":"abc","kind":"backup","subject":"db at s3","started":1000,`
		running = prefix + `"state":"running","phase":"uploading",` +
			`"progress":{"percent":50,"rate_kib":2048,"remaining_ms":90000}}`
		succeeded = prefix + `"state":"succeeded","ended":4000}`
		failed    = prefix + `"state":"failed","ended":4000,"problem":{"ret_code":-1,"message":"m","cause":"no space"}}`
		canceled  = prefix + `"state":"canceled","ended":4000}`
		outage    = "outage"
		interrupt = "interrupt"
	)
	for name, c := range map[string]struct {
		// events happen one per poll, after the first response.
		events []string
		code   int
		want   string
	}{
		"progress":  {[]string{succeeded}, 0, "[##########----------] 50%, 2 MiB/s, 1m30s left"},
		"failover":  {[]string{outage, outage, succeeded}, 0, "The backup of db at s3 succeeded after 3s."},
		"failure":   {[]string{failed}, cli.ExitAPI, "no space"},
		"canceled":  {[]string{canceled}, cli.ExitAPI, "was canceled"},
		"timeout":   {nil, cli.ExitTimeout, "uploading"},
		"interrupt": {[]string{interrupt}, cli.ExitUnknown, "'holdfast operation cancel abc'"},
	} {
		t.Run(name, func(t *testing.T) {
			srv := clitest.New()
			defer srv.Close()
			srv.Respond(http.MethodGet, path, http.StatusOK, []byte(running))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			now, events := time.Unix(1, 0), c.events
			sleep := func(d time.Duration) {
				if now = now.Add(d); len(events) == 0 {
					return
				}
				switch events[0] {
				case interrupt:
					cancel()
				case outage:
					srv.Respond(http.MethodGet, path, http.StatusBadGateway, nil)
				default:
					srv.Respond(http.MethodGet, path, http.StatusOK, []byte(events[0]))
				}
				events = events[1:]
			}
			var out bytes.Buffer
			app := &cli.App{Prog: "holdfast", Commands: []*cli.Command{operation.Command()}, Env: cli.Env{
				Out: &out, Err: &out, OutTTY: true, Width: 80, Getenv: func(string) string { return "" },
				Now: func() time.Time { return now }, Sleep: sleep, Files: cli.Files{Root: t.TempDir()},
			}}
			code := app.Run(ctx, strings.Fields("--controllers "+srv.Address()+" operation wait abc --wait-timeout=5"))
			if code != c.code || !strings.Contains(out.String(), c.want) {
				t.Errorf("got exit code %d and %q, want %d and %q", code, out.String(), c.code, c.want)
			}
		})
	}
}
