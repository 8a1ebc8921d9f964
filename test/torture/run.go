package torture

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// Options are the parameters of a run.
type Options struct {
	Seed uint64
	// Duration is how long new operations are started. It does not include the final verification.
	Duration time.Duration
	// Round is the time between two checkpoints, at which the cluster must settle.
	Round   time.Duration
	Workers int
	// Reconfigure is the time between two changes of a setting of all storage pools.
	Reconfigure time.Duration
	// Stages names the stages that follow the rounds, to repeat one that has failed. By default, all of them run.
	Stages []string
	// Logf receives every operation and fault.
	Logf func(format string, args ...any)
}

// Counts maps events, such as completed operations and injected faults, to their number.
type Counts map[string]int

// String lists the counts, one per line.
func (c Counts) String() string {
	var b strings.Builder
	for _, event := range slices.Sorted(maps.Keys(c)) {
		fmt.Fprintf(&b, "%6d  %s\n", c[event], event)
	}
	return b.String()
}

// run is the state that workers, the fault injector and checkpoints share.
type run struct {
	Testbed
	opts    Options
	start   time.Time
	workers []*worker
	faults  *injector

	mu     sync.Mutex
	counts Counts
}

// Run tortures a cluster. It returns the first violation, and the counts up to then.
func Run(ctx context.Context, bed Testbed, opts Options) (Counts, error) {
	r := &run{Testbed: bed, opts: opts, start: time.Now(), counts: Counts{}}
	r.faults = newInjector(r, rand.New(rand.NewPCG(opts.Seed, 0)))
	for id := 1; id <= opts.Workers; id++ {
		r.workers = append(r.workers, &worker{run: r, id: id, random: rand.New(rand.NewPCG(opts.Seed, uint64(id)))})
	}
	if err := r.createGroups(ctx); err != nil {
		return r.counts, err
	}
	for end := r.start.Add(opts.Duration); time.Now().Before(end); {
		if err := r.round(ctx, time.Now().Add(min(opts.Round, time.Until(end)))); err != nil {
			return r.counts, err
		}
		if err := r.checkpoint(ctx); err != nil {
			return r.counts, fmt.Errorf("checkpoint: %w", err)
		}
		if err := r.restoreDatabase(ctx); err != nil {
			return r.counts, fmt.Errorf("restore an old database: %w", err)
		}
		if err := r.replaceReplicas(ctx); err != nil {
			return r.counts, fmt.Errorf("replace the replicas of an offline node: %w", err)
		}
	}
	if err := r.exerciseUpkeep(ctx); err != nil {
		return r.counts, err
	}
	if err := r.finish(ctx); err != nil {
		return r.counts, fmt.Errorf("final verification: %w", err)
	}
	return r.counts, nil
}

// groupName names the resource group whose resources have a number of disks.
func groupName(disks int) string { return fmt.Sprint("disks", disks) }

// diskCounts returns the numbers of disks that resources are created with. Two disks without
// DRBD are unrelated, and only one of them is written to.
func (r *run) diskCounts() []int {
	if r.Replicated {
		return []int{2, 3}
	}
	return []int{1, 2}
}

func (r *run) createGroups(ctx context.Context) error {
	for _, disks := range r.diskCounts() {
		filter := &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(disks)), StoragePool: Pool}
		if !r.Replicated {
			filter.LayerStack = []string{"storage"}
		}
		group := v1.ResourceGroup{Name: groupName(disks), SelectFilter: filter}
		if _, err := r.API.ResourceGroups.Create(ctx, group); err != nil {
			return fmt.Errorf("create resource group %s: %w", group.Name, err)
		}
	}
	return nil
}

// round runs the workers and the faults until end, and then waits for the operations in progress.
func (r *run) round(ctx context.Context, end time.Time) error {
	all, ctx := errgroup.WithContext(ctx)
	monitoring, stopMonitor := context.WithCancel(ctx)
	var busy sync.WaitGroup
	start := func(f func() error) {
		busy.Add(1)
		all.Go(func() error {
			defer busy.Done()
			err := f()
			if err != nil && ctx.Err() == nil {
				// The other workers can take minutes to stop, and an interruption must not hide this.
				fmt.Println("FAIL", err)
			}
			return err
		})
	}
	start(func() error { return r.faults.injectUntil(ctx, end) })
	start(func() error { return r.backUpDatabase(ctx, end) })
	for _, w := range r.workers {
		start(func() error { return w.work(ctx, end) })
	}
	all.Go(func() error { return r.monitor(monitoring) })
	all.Go(func() error { r.reconfigure(monitoring); return nil })
	busy.Wait()
	stopMonitor()
	return all.Wait()
}

// reconfigure changes a harmless setting repeatedly. Each change makes the satellites rescan and reconcile
// everything in the middle of other work, which they otherwise do only once a minute.
func (r *run) reconfigure(ctx context.Context) {
	for i := 0; sleep(ctx, r.opts.Reconfigure) == nil; i++ {
		props := map[string]string{"StorDriver/WaitTimeoutAfterCreate": fmt.Sprint(5000 + i)}
		if _, err := r.API.Controller.Modify(ctx, v1.ControllerPropsModify{OverrideProps: props},
			client.Wait(false)); err == nil {
			r.count("operation: reconfigure", 1)
		}
	}
}

// monitor polls the cluster as a monitoring system does. No single fault may cause a split brain.
func (r *run) monitor(ctx context.Context) error {
	for sleep(ctx, r.interval()*3) == nil {
		// The API is unavailable during some faults.
		if status, err := r.API.Status(ctx); err == nil {
			if err := r.checkNoSplitBrain(ctx, status); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *run) logf(format string, args ...any) {
	r.opts.Logf("%7.1fs %s", time.Since(r.start).Seconds(), fmt.Sprintf(format, args...))
}

func (r *run) count(event string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[event] += n
}
