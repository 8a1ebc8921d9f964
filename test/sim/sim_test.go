package sim_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/test/tools"
)

var (
	runs       = flag.Int("runs", 50, "number of runs; make sim runs more")
	seed       = flag.Uint64("seed", 0, "seed of the first run; 0 starts at 1")
	steps      = flag.Int("steps", 0, "number of steps per run; 0 derives it from the seed")
	repeat     = flag.Int("repeat", 1, "number of times to run each seed")
	randomSeed = flag.Bool("fresh", false, "start at a random seed")
	// Replicated runs are off by default here. Package test/sim/replay runs them instead, because it can
	// reproduce a failure exactly.
	withDRBD       = flag.Bool("replicated", false, "use DRBD for every second seed, and LUKS below it for every sixth")
	withOperations = flag.Bool("operations", false, "use long-running operations in every seed, not every fifth")
	printResult    = flag.Bool("result", false, "print a machine-readable result for test/sim/replay")
	printLogs      = flag.Bool("log", false, "print the controller and satellite logs")
	maxFailures    = flag.Int("failures", 3, "stop after this many failures")
)

// TestSim runs the simulation for a range of seeds and stops early after too many failures.
func TestSim(t *testing.T) {
	if !*printResult {
		tools.AnnounceFailure(t)
	}
	first := max(*seed, 1)
	if *randomSeed {
		first = rand.Uint64() >> 20
		t.Logf("first seed %d", first)
	}
	n := *runs
	var total counts
	var next, failed atomic.Int64
	start := time.Now()
	t.Run("runs", func(t *testing.T) {
		for range min(runtime.GOMAXPROCS(0), n) {
			t.Run("worker", func(t *testing.T) {
				t.Parallel()
				for failed.Load() < int64(*maxFailures) {
					i := next.Add(1) - 1
					if i >= int64(n)*int64(max(*repeat, 1)) {
						return
					}
					if !runSeed(t, first+uint64(i)/uint64(max(*repeat, 1)), &total) {
						failed.Add(1)
					}
				}
			})
		}
	})
	if *printResult {
		total.print()
	}
	t.Logf("%s, %.1f seconds", total.String(), time.Since(start).Seconds())
}

// runSeed runs one seed in its own synctest bubble and reports whether it passed.
func runSeed(t *testing.T, seed uint64, total *counts) (passed bool) {
	var s *simulation
	defer func() {
		if p := recover(); p != nil {
			stacks := make([]byte, 1<<20)
			t.Errorf("seed %d: %v\n%s\n\nall goroutines:\n%s",
				seed, p, s.failureReport(), stacks[:runtime.Stack(stacks, true)])
			passed = false
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		s = newSimulation(seed)
		s.run()
	})
	total.add(s.counts)
	total.record(s)
	if len(s.violations) == 0 {
		return true
	}
	t.Errorf("%s", s.failureReport())
	return false
}

// counts holds the statistics of one or more runs.
type counts struct {
	mu    sync.Mutex
	n     map[string]int64
	order []string
	// digest is a hash of all journals, and reports holds the reports of the failed runs.
	digest  uint64
	reports []string
}

func (c *counts) inc(name string, delta int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.n == nil {
		c.n = map[string]int64{}
	}
	if _, known := c.n[name]; !known {
		c.order = append(c.order, name)
	}
	c.n[name] += delta
}

func (c *counts) add(o *counts) {
	for _, k := range o.order {
		c.inc(k, o.n[k])
	}
}

// String lists the main counts first, followed by the others in alphabetical order.
func (c *counts) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := ""
	main := []string{"runs", "operations", "acknowledged", "revisions", "crashes", "writes checked", "faults"}
	shown := map[string]bool{}
	for _, k := range main {
		out += fmt.Sprintf("%d %s, ", c.n[k], k)
		shown[k] = true
	}
	for _, k := range sortedKeys(c.n) {
		if !shown[k] {
			out += fmt.Sprintf("%s %d, ", k, c.n[k])
		}
	}
	return out[:max(0, len(out)-2)]
}

// record adds the journal of a run to the digest, and its report if the run failed.
func (c *counts) record(s *simulation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := fnv.New64a()
	s.journal.mu.Lock()
	fmt.Fprint(h, c.digest, s.journal.lines, len(c.n))
	s.journal.mu.Unlock()
	c.digest = h.Sum64()
	if len(s.violations) > 0 {
		c.reports = append(c.reports, s.failureReport())
	}
}

// print writes the result in the format that test/sim/replay reads.
func (c *counts) print() {
	c.mu.Lock()
	defer c.mu.Unlock()
	data, err := json.Marshal(map[string]any{
		"totals":  c.n,
		"digest":  fmt.Sprintf("%016x", c.digest),
		"reports": c.reports,
	})
	if err != nil {
		panic(err)
	}
	fmt.Printf("result: %s\n", data)
}
