package provider_test

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestExecute(t *testing.T) {
	m := simhost.NewMachine("n1")
	m.Register("lvremove", func(_ *simhost.Machine, c hostio.Cmd) hostio.Result {
		return hostio.Result{ExitCode: 5, Stderr: []byte("first\nlast line\n")}
	})
	remove := hostio.Command("lvremove", "vg/lv")
	for name, c := range map[string]struct {
		step   provider.Step
		want   string // substring of the expected error; empty for success
		wantIs error
	}{
		"write": {step: provider.Step{Write: &hostio.File{Path: "/tmp/a", Exclusive: true}}},
		"write to a missing directory": {
			step:   provider.Step{Why: "write note", Write: &hostio.File{Path: "/no/a"}},
			want:   "write note: write /no/a",
			wantIs: fs.ErrNotExist,
		},
		"remove": {step: provider.Step{Remove: "/tmp/nothing"}},
		"remove a directory": {
			step: provider.Step{Why: "remove note", Remove: "/tmp"},
			want: "remove note: remove /tmp",
		},
		"expected exit code": {step: provider.Step{Cmd: &remove, OKExitCodes: []int{3, 5}}},
		"unexpected exit code": {
			step: provider.Step{Why: "remove volume", Cmd: &remove, OKExitCodes: []int{3}},
			want: "remove volume: lvremove exited with 5: last line",
		},
		"no such tool": {
			step:   provider.Step{Why: "try", Cmd: &hostio.Cmd{Argv: []string{"nope"}}},
			want:   "try: run nope",
			wantIs: fs.ErrNotExist,
		},
		"no action": {
			step:   provider.Step{Why: "idle"},
			want:   "idle",
			wantIs: provider.ErrMalformedStep,
		},
		"two actions": {
			step:   provider.Step{Cmd: &remove, Remove: "/tmp/a"},
			want:   "exactly one",
			wantIs: provider.ErrMalformedStep,
		},
	} {
		t.Run(name, func(t *testing.T) {
			err := provider.Execute(context.Background(), m, c.step)
			switch {
			case c.want == "" && err != nil:
				t.Errorf("unexpected error: %v", err)
			case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
				t.Errorf("error = %v, want %q", err, c.want)
			case c.wantIs != nil && !errors.Is(err, c.wantIs):
				t.Errorf("error = %v, want it to wrap %v", err, c.wantIs)
			}
		})
	}
	var exit *hostio.ExitError
	err := provider.Execute(context.Background(), m, provider.Step{Cmd: &remove})
	if !errors.As(err, &exit) || exit.Result.ExitCode != 5 {
		t.Errorf("error = %v, want a *hostio.ExitError", err)
	}
}

func TestExecuteReportsUnknownOutcome(t *testing.T) {
	m := simhost.NewMachine("n1")
	m.SetFaults(simhost.AfterChange(1, simhost.Fault{Kind: simhost.Hang}))
	c := hostio.Command("truncate", "--size=1", "/tmp/a")
	err := provider.Execute(context.Background(), m, provider.Step{Cmd: &c})
	var exit *hostio.ExitError
	if !errors.Is(err, context.DeadlineExceeded) || errors.As(err, &exit) {
		t.Errorf("error = %v, want a deadline error that is not an ExitError", err)
	}
}
