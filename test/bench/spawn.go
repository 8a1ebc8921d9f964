package main

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// load describes a number of spawn requests and their arrival pattern.
type load struct {
	prefix, query string
	spawns        int
	// inFlight limits the number of concurrent requests. Without a rate, the load is a closed loop: each
	// client sends its next request as soon as it has a response.
	inFlight int
	// perSecond is the arrival rate; 0 means unlimited.
	perSecond int
}

// outcome holds the measurements for one load.
type outcome struct {
	took  []time.Duration
	total time.Duration
	// cpu is the CPU time of the entire process: the controller, the satellites and the simulated hosts.
	cpu time.Duration
}

// spawnMany applies a load to a cluster. With an arrival rate, latency is measured from when a request was
// due, so that it includes queuing time.
func spawnMany(c *cluster.Cluster, l load) outcome {
	var mu sync.Mutex
	var out outcome
	type job struct {
		number int
		due    time.Time
	}
	jobs := make(chan job)
	if l.perSecond > 0 {
		jobs = make(chan job, l.spawns)
	}
	var wg sync.WaitGroup
	start, used := time.Now(), cpuTime()
	for range l.inFlight {
		wg.Go(func() {
			for j := range jobs {
				due := j.due
				if l.perSecond == 0 {
					due = time.Now()
				}
				c.Must("POST", "/v1/resource-groups/grp/spawn"+l.query,
					v1.ResourceGroupSpawn{
						ResourceDefinitionName: fmt.Sprintf("%s%05d", l.prefix, j.number),
						VolumeSizes:            []int64{1 << 20},
					})
				mu.Lock()
				out.took = append(out.took, time.Since(due))
				mu.Unlock()
			}
		})
	}
	for i := range l.spawns {
		due := start
		if l.perSecond > 0 {
			due = start.Add(time.Duration(i) * time.Second / time.Duration(l.perSecond))
			time.Sleep(time.Until(due))
		}
		jobs <- job{i, due}
	}
	close(jobs)
	wg.Wait()
	out.total, out.cpu = time.Since(start), cpuTime()-used
	return out
}

// cpuTime returns the CPU time that the process has used.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// medians holds the medians of several runs of one load.
type medians struct {
	perSecond          float64
	p50, p99, max, cpu time.Duration
}

// spawns runs a load several times, each on a new cluster of 100 satellites.
func (b *bench) spawns(l load) medians {
	var total, p50, p99, longest, cpu []time.Duration
	for range b.runs {
		c, done := newCluster(100)
		for i := range 100 {
			c.Node(nodeName(i)).Machine.DisableRecording()
		}
		// Collect the garbage of earlier runs before measuring.
		runtime.GC()
		o := spawnMany(c, l)
		done()
		total = append(total, o.total)
		p50, p99 = append(p50, percentile(o.took, .5)), append(p99, percentile(o.took, .99))
		longest, cpu = append(longest, slices.Max(o.took)), append(cpu, o.cpu/time.Duration(l.spawns))
	}
	return medians{perSecond: float64(l.spawns) / median(total).Seconds(), p50: median(p50), p99: median(p99),
		max: median(longest), cpu: median(cpu)}
}

func (m medians) String() string {
	tenth := 100 * time.Microsecond
	return fmt.Sprintf("p99 %s (p50 %s, max %s; %.0f/s, CPU %s per spawn)",
		m.p99.Round(tenth), m.p50.Round(tenth), m.max.Round(tenth), m.perSecond, m.cpu.Round(10*time.Microsecond))
}

// closedLoop measures three-replica spawns in a closed loop.
func (b *bench) closedLoop() {
	m := b.spawns(load{prefix: "r", spawns: 1000, inFlight: 16})
	b.add("1 000 three-replica spawns on 100 satellites, 16 in flight", "≥ 300/s", fmt.Sprintf("%.0f/s", m.perSecond),
		m.perSecond >= 300)
	b.add("  latency in that closed loop, until deployed", "p99 < 20 ms", m.String(), m.p99 < 20*time.Millisecond)
}

// pacedLoop measures three-replica spawns that arrive at the target rate.
func (b *bench) pacedLoop() {
	m := b.spawns(load{prefix: "p", spawns: 1000, inFlight: 16, perSecond: 300})
	b.add("  latency at 300 requests/s, until deployed", "p99 < 20 ms", m.String(), m.p99 < 20*time.Millisecond)
}

// commitOnly measures requests that return as soon as the change is committed, while the satellites deploy in the
// background.
func (b *bench) commitOnly() {
	m := b.spawns(load{prefix: "a", query: "?wait=false", spawns: 1000, inFlight: 16})
	b.add("  latency in a closed loop, until committed", "p99 < 20 ms", m.String(), m.p99 < 20*time.Millisecond)
}
