package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// creationLimit is how long a request waits for its first usable device; see docs/reference/api.md.
const creationLimit = 4 * time.Minute

// spawnTwenty spawns 20 replicated volumes concurrently.
func spawnTwenty(ctx context.Context, t *testing.T, l *vm.Lab) {
	const count = 20
	c := bringUpReplicated(ctx, t, l)
	start := time.Now()
	shellOnAll(ctx, t, l, "date +%s >/run/spawn-started")
	expired := spawnConcurrently(ctx, t, l.Node(1), count)
	c.awaitProgress(ctx, t, "all volumes UpToDate on all nodes", func() (bool, string) {
		ready, pending := 0, ""
		for _, n := range l.Nodes() {
			kernel := c.drbdStatus(ctx, t, n)
			for i := range count {
				name := fmt.Sprintf("vol%d", i)
				disk := kernel[name].disk()
				if disk == upToDate {
					ready++
				} else {
					pending += fmt.Sprintf("%s on %s: %q\n", name, n.Name(), disk)
				}
			}
		}
		return ready == count*len(l.Nodes()), pending
	})
	t.Logf("%d volumes are UpToDate on all nodes after %s", count, time.Since(start).Round(time.Second))
	busy := creationTime(ctx, t, l)
	t.Logf("the last logical volume was created after %s; %d requests reached their time limit", busy, len(expired))
	// Emulated nodes can need all of the limit. Otherwise, the requests have waited in vain.
	if len(expired) > 0 && busy < creationLimit-time.Minute {
		t.Error(errors.Join(expired...))
	}
	minors := map[int]bool{}
	for _, r := range c.drbdStatus(ctx, t, l.Node(2)) {
		minors[r.Devices[0].Minor] = true
	}
	if len(minors) != count {
		t.Errorf("%d different minors, want %d", len(minors), count)
	}
}

// spawnConcurrently returns the errors of the requests that have reached creationLimit. Others fail the test.
func spawnConcurrently(ctx context.Context, t *testing.T, n *vm.Node, count int) (expired []error) {
	t.Helper()
	errs := make(chan error, count)
	start := time.Now()
	for i := range count {
		go func() {
			_, err := n.Run(ctx, vm.BinaryClient, "resource-group", "spawn-resources", threeReplicaGroup,
				fmt.Sprintf("vol%d", i), "20M")
			errs <- err
		}()
	}
	for range count {
		switch err := <-errs; {
		case err == nil:
			continue
		case time.Since(start) >= creationLimit && strings.Contains(err.Error(), "The change is saved"):
			expired = append(expired, err)
		default:
			t.Error(err)
		}
	}
	return expired
}

// creationTime returns how long the slowest node took from /run/spawn-started to its last logical volume.
func creationTime(ctx context.Context, t *testing.T, l *vm.Lab) (longest time.Duration) {
	t.Helper()
	const script = `last=$(lvs --noheadings -o lv_time --config 'report { time_format = "%s" }' | sort -n | tail -1)
echo $((last - $(cat /run/spawn-started)))s`
	for _, n := range l.Nodes() {
		took, err := time.ParseDuration(mustShell(ctx, t, n, script))
		noError(t, err)
		longest = max(longest, took)
	}
	return longest
}
