package simhost

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestStreamOfDRBDEvents checks that events are delivered as they occur, until the context is canceled, the
// process crashes or the power fails.
func TestStreamOfDRBDEvents(t *testing.T) {
	for name, end := range map[string]struct {
		do   func(m *Machine, cancel func())
		want error
	}{
		"context": {func(_ *Machine, cancel func()) { cancel() }, context.Canceled},
		"crash":   {func(m *Machine, _ func()) { m.Crash() }, ErrCrashed},
		"power":   {func(m *Machine, _ func()) { m.PowerLoss(0) }, ErrPowerLoss},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				lab := newDRBDLab(t, 2, 2)
				lab.createMetadata(true)
				lab.adjustAll()
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				process := lab.machines[0].Process()
				var got []string
				ended := make(chan error, 1)
				go func() {
					ended <- process.Stream(ctx, hostio.Command("drbdsetup", "events2", "--statistics"),
						func(l string) { got = append(got, l) })
				}()
				synctest.Wait()
				if n := len(got); n < 4 || got[n-1] != "exists -" {
					t.Fatalf("initial events: %q", got)
				}
				lab.drbds[0].Events()
				got = nil
				lab.net.Cut("n1", "n2")
				synctest.Wait()
				if want := lab.drbds[0].Events(); len(want) == 0 || !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
				end.do(lab.machines[0], cancel)
				if err := <-ended; !errors.Is(err, end.want) {
					t.Errorf("error: %v", err)
				}
				lab.machines[0].withLock(func() {
					if n := len(lab.machines[0].streams); n > 0 {
						t.Errorf("%d streams are still active", n)
					}
				})
			})
		})
	}
}

func TestStreamRejectsUnsupportedCommands(t *testing.T) {
	m := newDRBDLab(t, 1, 1).machines[0]
	for _, argv := range [][]string{{"drbdsetup", "status"}, {"drbdsetup", "events2"},
		{"drbdsetup", "events2", "--statistics", "--guess"}} {
		if err := m.Stream(bg, hostio.Command(argv...), func(string) {}); err == nil {
			t.Errorf("Stream(%q) succeeded, want an error", argv)
		}
	}
	if err := m.Stream(bg, hostio.Command("udevadm", "monitor"), func(string) {}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Stream of a missing tool: %v", err)
	}
}
