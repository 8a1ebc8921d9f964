//go:build linux

package oshost

import (
	"bytes"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

func TestRealtimeAppliesToOneCommand(t *testing.T) {
	h := &Host{}
	_, refused := hostio.RunChecked(t.Context(), h, hostio.Command("chrt", "--rr", "1", "true"))
	for _, realtime := range []bool{true, false} {
		r, err := hostio.RunChecked(t.Context(), h,
			hostio.Cmd{Argv: []string{"sh", "-c", "chrt --pid $$"}, Realtime: realtime})
		if want := realtime && refused == nil; err != nil || bytes.Contains(r.Stdout, []byte("SCHED_RR")) != want {
			t.Errorf("realtime %t: got %q, %v", realtime, r.Stdout, err)
		}
	}
}
