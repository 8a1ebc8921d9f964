package logged

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

type fakeHost struct{ hostio.Host }

func (fakeHost) Run(context.Context, hostio.Cmd) (hostio.Result, error) {
	return hostio.Result{Stdout: []byte("confidential output"), ExitCode: 3}, nil
}

// TestLoggedKeepsSecrets checks that the log contains the command and its result, but not its input or
// output.
func TestLoggedKeepsSecrets(t *testing.T) {
	var out bytes.Buffer
	h := Host(fakeHost{}, slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	if _, err := h.Run(context.Background(), hostio.Cmd{
		Argv:  []string{"cryptsetup", "open"},
		Stdin: []byte("the passphrase"),
	}); err != nil {
		t.Fatal(err)
	}
	got := out.String()
	for _, want := range []string{`command="cryptsetup open"`, "exit=3", "took="} {
		if !strings.Contains(got, want) {
			t.Errorf("the log does not contain %q: %s", want, got)
		}
	}
	for _, secret := range []string{"passphrase", "confidential"} {
		if strings.Contains(got, secret) {
			t.Errorf("the log contains %q: %s", secret, got)
		}
	}
	if _, isStreamer := h.(hostio.Streamer); isStreamer {
		t.Error("the wrapper implements Streamer although the wrapped host does not")
	}
}
