package torture

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/tools"
)

var (
	duration = flag.String("duration", "", "how long to run operations, such as 30m; without it the test is skipped")
	binaries = flag.String("bin", "../../bin", "the directory of the binaries under test")
	seed     = flag.Uint64("seed", 1, "the seed of the operations and faults")
	store    = flag.String("store", "etcd", "the controller's database: etcd, which can be stalled, or sqlite")
)

// interruptible returns a context that Ctrl-C cancels, so that the test still removes its mounts and loop devices.
// It then ends the process, or the next test would start.
func interruptible(t *testing.T) context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	t.Cleanup(func() {
		if ctx.Err() != nil {
			os.Exit(1)
		}
		stop()
	})
	tools.AnnounceFailure(t)
	return ctx
}

func TestFilePools(t *testing.T) {
	if *duration == "" {
		t.Skip("this test needs an otherwise idle host; run it with 'make torture'")
	}
	length, err := time.ParseDuration(*duration)
	if err != nil || length <= 0 {
		t.Fatalf("invalid DURATION %q: use a positive number with a unit, such as 90s or 30m", *duration)
	}
	if *store != "etcd" && *store != "sqlite" {
		t.Fatalf("invalid STORE %q: use etcd or sqlite", *store)
	}
	ctx := interruptible(t)
	bed, logs := startHost(t, *binaries, *store)
	file, err := os.Create(filepath.Join(logs, "torture.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	events := log.New(file, "", log.Ltime|log.Lmicroseconds)
	options := Options{Seed: *seed, Duration: length, Round: time.Minute, Workers: 6,
		Reconfigure: 700 * time.Millisecond, Logf: events.Printf}
	counts, err := Run(ctx, bed, options)
	t.Logf("seed %d, %s:\n%s", *seed, *duration, counts)
	if err != nil {
		t.Fatal(err)
	}
}
