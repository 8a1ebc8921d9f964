package volume

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// interrupting is a user who presses Ctrl-C during the first request.
type interrupting context.CancelFunc

func (cancel interrupting) RoundTrip(*http.Request) (*http.Response, error) {
	cancel()
	return nil, context.Canceled
}

func TestMessagesWithoutResponse(t *testing.T) {
	for command, want := range map[string]string{
		"volume clone db copy": "the change continues. Check with 'holdfast volume show copy'.",
		"volume mount db /mnt": "Error: Mounting needs root. Run the command with sudo.",
	} {
		ctx, cancel := context.WithCancel(t.Context())
		var stderr strings.Builder
		app := &cli.App{Prog: "holdfast", Commands: []*cli.Command{Command()}, Env: cli.Env{
			Out: io.Discard, Err: &stderr, Getenv: func(string) string { return "" }, Unprivileged: true,
			Files: cli.Files{Root: t.TempDir()}, Transport: interrupting(cancel)}}
		if code := app.Run(ctx, strings.Fields(command)); code != 1 || !strings.HasSuffix(stderr.String(), want+"\n") {
			t.Errorf("%s: exit code %d, %s", command, code, &stderr)
		}
		cancel()
	}
}

// refusingCluster is a mountCluster that refuses the requests with a path that contains path.
type refusingCluster struct {
	mountCluster
	path   string
	status int
	rc     v1.ApiCallRc
}

func (c *refusingCluster) RoundTrip(r *http.Request) (*http.Response, error) {
	if !strings.Contains(r.URL.Path, c.path) {
		return c.mountCluster.RoundTrip(r)
	}
	body, err := json.Marshal([]v1.ApiCallRc{c.rc})
	return &http.Response{StatusCode: c.status, Body: io.NopCloser(bytes.NewReader(body)), Request: r}, err
}

func TestRefusedMount(t *testing.T) {
	root := t.TempDir()
	if err := os.CopyFS(root, fstest.MapFS{"proc/sys/kernel/hostname": {Data: []byte("here")}}); err != nil {
		t.Fatal(err)
	}
	for want, cluster := range map[string]*refusingCluster{
		"There is no volume": {path: "/db", status: http.StatusNotFound,
			rc: v1.ApiCallRc{RetCode: v1.FailNotFoundResourceDefinition}},
		"'holdfast volume show db' lists": {path: "make-available", status: http.StatusBadRequest,
			rc: v1.ApiCallRc{RetCode: v1.FailSatelliteDoesNotSupportLayer, Correction: "Use --layer-list."}},
	} {
		cluster.other = overDRBD
		var stderr strings.Builder
		app := &cli.App{Prog: "holdfast", Commands: []*cli.Command{Command()}, Env: cli.Env{
			Out: io.Discard, Err: &stderr, Getenv: func(string) string { return "" }, Files: cli.Files{Root: root},
			Transport: cluster, RunSatellite: cluster.satellite}}
		code := app.Run(t.Context(), strings.Fields("volume mount db /mnt"))
		if code != cli.ExitAPI || !strings.Contains(stderr.String(), want) {
			t.Errorf("exit code %d, %s; want %q", code, &stderr, want)
		}
	}
}
