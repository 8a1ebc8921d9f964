package agent

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/file"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// slowHost is a host on which every command and every removal takes a second.
type slowHost struct{ hostio.Host }

func (s slowHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	time.Sleep(time.Second)
	return s.Host.Run(ctx, c)
}

func (s slowHost) Remove(ctx context.Context, p string) error {
	time.Sleep(time.Second)
	return s.Host.Remove(ctx, p)
}

// startAgent starts an agent on a simulated host with the pool "p" in /pool.
func startAgent(t *testing.T) (*Agent, *simhost.Machine) {
	t.Helper()
	m := simhost.NewMachine("n1")
	m.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 30})
	a := New(Config{
		Host:      slowHost{m.Process()},
		Providers: []provider.Provider{file.New()},
		Log:       slog.New(slog.DiscardHandler),
		Workers:   2,
	})
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { a.Run(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	return a, m
}

func apply(t *testing.T, a *Agent, set link.Set) {
	t.Helper()
	set.Base, set.Number = a.SetNumber(), a.SetNumber()+1
	if _, err := a.Apply(set); err != nil {
		t.Fatal(err)
	}
}

func replica(uuid, fingerprint string, remove bool) link.Resource {
	return link.Resource{
		Name:        "r",
		UUID:        uuid,
		Fingerprint: fingerprint,
		Stack:       []v1.LayerType{v1.LayerTypeStorage},
		Delete:      remove,
		Volumes:     []link.Volume{{Number: 0, UUID: uuid, Pool: "p", SizeKiB: 4096, Create: true, Delete: remove}},
	}
}

func testPools() []link.Pool {
	return []link.Pool{{Name: "p", Kind: v1.ProviderKindFileThin, Backing: "/pool"}}
}

// lastReport returns the latest report for the resource.
func lastReport(a *Agent) link.ResourceReport {
	a.outbox.mu.Lock()
	defer a.outbox.mu.Unlock()
	return a.outbox.resources["r"]
}

func lastProgress(a *Agent) string { return lastReport(a).Progress }

// TestLateFullSet checks that a delayed full set is rejected, because it is older than the changes sent
// since.
func TestLateFullSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := startAgent(t)
		late := link.Set{Full: true, Base: a.SetNumber(), Number: a.SetNumber() + 1}
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{replica("u", "f", false)}})
		if _, err := a.Apply(late); !errors.Is(err, ErrNeedFull) {
			t.Errorf("applying a late full set returned %v", err)
		}
	})
}

// TestDeletionCanceledInTime checks that the satellite destroys nothing after it learns that the deletion was
// canceled.
func TestDeletionCanceledInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, m := startAgent(t)
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{replica("u", "f1", false)}})
		time.Sleep(time.Minute)
		if lastProgress(a) != progressReady {
			t.Fatalf("progress %q", lastProgress(a))
		}
		if err := m.WriteContent("/dev/loop0", simhost.KeyUserData, "precious"); err != nil {
			t.Fatal(err)
		}
		apply(t, a, link.Set{Resources: []link.Resource{replica("u", "f2", true)}})
		time.Sleep(2500 * time.Millisecond) // the agent is still rescanning
		apply(t, a, link.Set{Resources: []link.Resource{replica("u", "f3", false)}})
		time.Sleep(time.Minute)
		if got := m.ReadContent("/dev/loop0", simhost.KeyUserData); lastProgress(a) != progressReady ||
			got != "precious" {
			t.Errorf("progress %q, data %q", lastProgress(a), got)
		}
	})
}

// TestForgottenWhileRunning checks that a new resource with the same name waits until the pass for the
// forgotten resource has ended.
func TestForgottenWhileRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, m := startAgent(t)
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{replica("u1", "f1", false)}})
		time.Sleep(1500 * time.Millisecond)
		apply(t, a, link.Set{ForgetResources: []string{"r"}})
		apply(t, a, link.Set{Resources: []link.Resource{replica("u2", "f2", false)}})
		a.mu.Lock()
		n, running := len(a.items), a.items["r"].running
		a.mu.Unlock()
		if n != 1 || !running {
			t.Fatalf("%d items, running %v", n, running)
		}
		time.Sleep(time.Minute)
		if got := lastReport(a); got.Fingerprint != "f2" {
			t.Errorf("the report has fingerprint %q", got.Fingerprint)
		}
		if n := len(m.LoopsOf("/pool/r_00000.img")); n > 1 {
			t.Errorf("the image is attached %d times", n)
		}
	})
}

// TestUnreadableSidecarIsNotDeleted checks that a volume whose owner cannot be determined is not reported as
// deleted.
func TestUnreadableSidecarIsNotDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, m := startAgent(t)
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{replica("u", "f1", false)}})
		time.Sleep(time.Minute)
		m.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.Path == "/pool/.r_00000.img.holdfast" && !p.After {
				return simhost.Fault{Kind: simhost.Fail}
			}
			return simhost.Fault{}
		}))
		a.rescanAll()
		apply(t, a, link.Set{Resources: []link.Resource{replica("u", "f2", true)}})
		time.Sleep(30 * time.Second)
		if lastProgress(a) != progressFailed {
			t.Errorf("progress %q", lastProgress(a))
		}
		m.SetFaults(nil)
		time.Sleep(10 * time.Minute)
		if _, exists := m.File("/pool/r_00000.img"); exists || lastProgress(a) != progressDeleted {
			t.Errorf("progress %q, image exists: %v", lastProgress(a), exists)
		}
	})
}

// TestRetryKeepsOneTimer checks that a failed resource has a single retry timer, no matter how often it is
// rescanned.
func TestRetryKeepsOneTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, m := startAgent(t)
		m.Uninstall("truncate")
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{replica("u", "f1", false)}})
		for range 20 {
			time.Sleep(20 * time.Second)
			a.rescanAll()
		}
		time.Sleep(20 * time.Minute)
		m.ForgetCommands()
		time.Sleep(time.Hour)
		scans := 0
		for _, c := range m.Commands() {
			if c.Argv[0] == "find" {
				scans++
			}
		}
		// Each periodic scan restarts the timer, so any further scan comes from a second timer.
		if scans > int(time.Hour/rescanInterval) {
			t.Errorf("%d scans in an hour", scans)
		}
	})
}
