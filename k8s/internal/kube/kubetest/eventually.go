package kubetest

import (
	"strings"
	"time"
)

// Eventually waits until a description of the state contains a text. Its limit only ends a test that hangs.
func Eventually(tb TB, want string, state func() string) {
	tb.Helper()
	tick, limit := time.Tick(200*time.Millisecond), time.After(2*time.Minute)
	for got := state(); !strings.Contains(got, want); got = state() {
		select {
		case <-tick:
		case <-limit:
			tb.Fatalf("no %q in: %s", want, got)
		}
	}
}
