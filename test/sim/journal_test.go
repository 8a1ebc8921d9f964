package sim_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// journal is the ordered event log of a run.
type journal struct {
	mu    sync.Mutex
	start time.Time
	lines []string
}

func (j *journal) logf(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	line := fmt.Sprintf("%9.3fs  %s", time.Since(j.start).Seconds(), fmt.Sprintf(format, args...))
	if *printLogs {
		fmt.Fprintln(os.Stderr, line)
	}
	j.lines = append(j.lines, line)
}

// length returns the number of lines.
func (j *journal) length() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.lines)
}

// fail records a violated invariant.
func (s *simulation) fail(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line := fmt.Sprintf(format, args...)
	s.journal.logf("VIOLATION: %s", line)
	if len(s.violations) < 12 {
		s.violations = append(s.violations, line)
	}
}

func (s *simulation) failed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.violations) > 0
}

// failureReport returns the violations and the journal of a failed run, and the command that reproduces it.
func (s *simulation) failureReport() string {
	if s == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d:\n  %s\n\njournal:\n", s.seed, strings.Join(s.violations, "\n  "))
	s.journal.mu.Lock()
	for _, l := range s.journal.lines {
		fmt.Fprintf(&b, "  %s\n", l)
	}
	s.journal.mu.Unlock()
	fmt.Fprintf(&b, "\nto reproduce:\n  go test ./test/sim -run TestSim -count=1 -v -args -runs=1 -seed=%d -repeat=20",
		s.seed)
	fmt.Fprintf(&b, " -replicated=%t", *withDRBD)
	if *steps > 0 {
		fmt.Fprintf(&b, " -steps=%d", *steps)
	}
	return b.String()
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
