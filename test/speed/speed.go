// Package speed compares the results of benchmarks with their targets. A missed target is logged in the form that
// "make release-check" lists. It does not fail the benchmark, because speed depends on the host.
package speed

import "testing"

// AtMost logs a miss if value exceeds target. The name of the measurement includes its unit.
func AtMost(tb testing.TB, measurement string, value, target float64) {
	tb.Helper()
	if value > target {
		tb.Logf("MISS: %s: %.3g, target at most %g", measurement, value, target)
	}
}

// AtLeast logs a miss if value is below target. The name of the measurement includes its unit.
func AtLeast(tb testing.TB, measurement string, value, target float64) {
	tb.Helper()
	if value < target {
		tb.Logf("MISS: %s: %.3g, target at least %g", measurement, value, target)
	}
}
