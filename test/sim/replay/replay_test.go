//go:build !race

package replay_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdfast-storage/holdfast/test/tools"
)

var (
	runs         = flag.Int("runs", 60, "number of runs; make sim runs more")
	seed         = flag.Uint64("seed", 1, "seed of the first run")
	interleaving = flag.Uint64("chance", 0, "selects a different interleaving of concurrent events")
	seedStep     = flag.Uint64("every", 1,
		"run only every n-th seed; 2 selects only the replicated or only the unreplicated seeds")
	replicated  = flag.Bool("replicated", true, "use DRBD for every second seed, and LUKS below it for every sixth")
	printLogs   = flag.Bool("log", false, "print the controller and satellite logs")
	maxFailures = flag.Int("failures", 3, "stop after this many failures")
)

// runSeed runs one seed in a fresh instance.
func (p *simModule) runSeed(t *testing.T, seed uint64) (result, error) {
	t.Helper()
	r, text, err := p.run(context.Background(), seed+*interleaving<<32, "-runs=1", fmt.Sprintf("-seed=%d", seed),
		fmt.Sprintf("-replicated=%t", *replicated), fmt.Sprintf("-log=%t", *printLogs))
	if *printLogs {
		fmt.Print(text)
	}
	if err != nil {
		return r, fmt.Errorf("%w\n%s", err, text)
	}
	return r, nil
}

// TestSeeds runs the simulation for a range of seeds and stops early after too many failures.
func TestSeeds(t *testing.T) {
	tools.AnnounceFailure(t)
	p := loadModule(t)
	n := *runs
	if testing.Short() {
		n = min(n, 20)
	}
	var (
		mu           sync.Mutex
		totals       = map[string]int64{}
		wg           sync.WaitGroup
		next, failed atomic.Int64
	)
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for failed.Load() < int64(*maxFailures) {
				i := next.Add(1) - 1
				if i >= int64(n) {
					return
				}
				s := *seed + uint64(i)**seedStep
				r, err := p.runSeed(t, s)
				if err != nil || len(r.Reports) > 0 {
					failed.Add(1)
					t.Errorf("seed %d: %v\n%s\n\nto reproduce:\n  make sim SEED=%d RUNS=1 CHANCE=%d REPLICATED=%t",
						s, err, strings.Join(r.Reports, "\n"), s, *interleaving, *replicated)
				}
				mu.Lock()
				for k, v := range r.Totals {
					totals[k] += v
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	t.Log(formatTotals(totals))
}

// TestSeedIsDeterministic checks that the same seed produces the same run. Otherwise, failures could not be
// reproduced.
func TestSeedIsDeterministic(t *testing.T) {
	p := loadModule(t)
	for s := *seed; s < *seed+6; s++ {
		a, err := p.runSeed(t, s)
		if err != nil {
			t.Fatal(err)
		}
		b, err := p.runSeed(t, s)
		if err != nil {
			t.Fatal(err)
		}
		if a.Digest != b.Digest || a.Digest == "" {
			t.Errorf("seed %d produced different digests: %q and %q", s, a.Digest, b.Digest)
		}
	}
}

func formatTotals(totals map[string]int64) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(totals)) {
		parts = append(parts, fmt.Sprintf("%s %d", k, totals[k]))
	}
	return strings.Join(parts, ", ")
}

var cachedModule struct {
	sync.Once
	p   *simModule
	err error
}

// loadModule builds the simulation module once.
func loadModule(t *testing.T) *simModule {
	t.Helper()
	cachedModule.Do(func() { cachedModule.p, cachedModule.err = build(context.Background(), t.TempDir()) })
	if cachedModule.err != nil {
		t.Fatal(cachedModule.err)
	}
	return cachedModule.p
}
