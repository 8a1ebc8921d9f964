package agent

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestRate: what all works move together takes as long as the limit says, and without one no time.
func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &Agent{ships: newShips()}
		both := []*shipWork{{a: a, rate: newBandwidth()}, {a: a, rate: newBandwidth()}}
		move := func() time.Duration {
			begun := time.Now()
			for _, w := range both {
				w.went(t.Context(), 10<<20)
			}
			return time.Since(begun).Round(time.Second)
		}
		if took := move(); took != 0 {
			t.Errorf("without a limit 20 MiB take %s", took)
		}
		a.ships.rate.limit(1024)
		if took := move(); took != 20*time.Second {
			t.Errorf("at 1 MiB a second 20 MiB take %s", took)
		}
		a.ships.rate.limit(0)
		if took := move(); took != 0 {
			t.Errorf("once the limit is gone 20 MiB take %s", took)
		}
		both[0].rate.limit(1024)
		if took := move(); took != 10*time.Second {
			t.Errorf("with one job of 10 MiB at 1 MiB a second both take %s", took)
		}
	})
}
