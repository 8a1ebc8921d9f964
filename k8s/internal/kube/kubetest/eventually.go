package kubetest

import (
	"strings"
	"time"
)

// Eventually polls state until its result contains want. The timeout only serves to end a test that hangs.
func Eventually(tb TB, want string, state func() string) {
	tb.Helper()
	tick, limit := time.Tick(200*time.Millisecond), time.After(2*time.Minute)
	for got := state(); !strings.Contains(got, want); got = state() {
		select {
		case <-tick:
		case <-limit:
			tb.Fatalf("%q not found in: %s", want, got)
		}
	}
}
