package ha

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd/embedded"
	"github.com/holdfast-storage/holdfast/test/dbfill"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// BenchmarkFailover measures three controllers with the embedded database and default settings. Three simulated
// satellites follow the leader; the other nodes have none. HOLDFAST_KILLS overrides the number of kills, and
// HOLDFAST_ROUNDS that of handovers and stalls.
func BenchmarkFailover(b *testing.B) {
	tools.AnnounceFailure(b)
	for _, replicas := range []int{300, 300_000} {
		b.Run(fmt.Sprint(replicas, "-replicas"), func(b *testing.B) {
			c := newCluster(b, "127.0.0")
			c.prepare = func(dir embedded.Dir) {
				db, err := dir.Open(b.Context(), slog.New(slog.DiscardHandler))
				if err != nil {
					b.Fatal(err)
				}
				defer db.Close()
				dbfill.Fill(b.Context(), b, db, replicas/3, 3)
			}
			c.startMembers()
			c.startSatellites(3)
			kills, rounds := envInt("HOLDFAST_KILLS", 30), envInt("HOLDFAST_ROUNDS", 11)
			b.ReportMetric(0, "ns/op")
			reportDelays(b, "kill", c.measureKills(kills), 2*time.Second, 4*time.Second)
			handovers := c.measureDisruptions(rounds, c.terminate, c.start)
			reportDelays(b, "handover", handovers, 300*time.Millisecond, 300*time.Millisecond)
			c.measureDisruptions(rounds, c.stall, func(stalled int) {
				if c.awaitStandbys() != stalled {
					b.Error("a stall shorter than the lease caused a failover")
				}
			})
		})
	}
}

func reportDelays(b *testing.B, what string, delays []time.Duration, medianTarget, worstTarget time.Duration) {
	slices.Sort(delays)
	median, worst := delays[len(delays)/2], delays[len(delays)-1]
	b.ReportMetric(median.Seconds(), "s-median-"+what)
	b.ReportMetric(worst.Seconds(), "s-worst-"+what)
	if median > medianTarget || worst > worstTarget {
		b.Logf("MISS: the targets for a %s are %s in the median and %s at worst: %v", what, medianTarget, worstTarget,
			delays)
	}
}

// write creates a resource definition through a controller.
func (c *cluster) write(i int) bool {
	return c.post(i, "/v1/resource-definitions", v1.ResourceDefinitionCreate{
		ResourceDefinition: &v1.ResourceDefinition{Name: fmt.Sprint("w", rand.Uint64())},
	})
}

// measureKills returns the times from kill -9 of the leader to the next acknowledged write.
func (c *cluster) measureKills(n int) (delays []time.Duration) {
	for range n {
		leader := c.awaitStandbys()
		c.write(leader)
		time.Sleep(rand.N(time.Second)) // any point in the renewal cycle
		killed := time.Now()
		c.kill(leader)
		for standby := (leader + 1 + rand.IntN(2)) % controllerCount; !c.write(standby); {
			if time.Since(killed) > time.Minute {
				c.dumpLogs()
				c.t.Fatal("no failover")
			}
		}
		delays = append(delays, time.Since(killed))
		c.start(leader)
	}
	return delays
}

// stall pauses a controller for almost the default lease.
func (c *cluster) stall(i int) {
	_ = c.procs[i].Process.Signal(syscall.SIGSTOP)
	time.Sleep(950 * time.Millisecond)
	_ = c.procs[i].Process.Signal(syscall.SIGCONT)
}

// measureDisruptions disrupts the leader n times while a client writes through each standby. It returns the
// longest write of each round. No write may fail.
func (c *cluster) measureDisruptions(n int, disrupt, restore func(leader int)) (delays []time.Duration) {
	for range n {
		leader := c.awaitStandbys()
		var stop atomic.Bool
		var clients sync.WaitGroup
		var longest [2]time.Duration
		for k := range longest {
			clients.Go(func() {
				for !stop.Load() {
					began := time.Now()
					if !c.write((leader + 1 + k) % controllerCount) {
						c.t.Error("a write failed")
					}
					longest[k] = max(longest[k], time.Since(began))
				}
			})
		}
		time.Sleep(time.Second + rand.N(time.Second))
		disrupt(leader)
		time.Sleep(time.Second)
		stop.Store(true)
		clients.Wait()
		delays = append(delays, max(longest[0], longest[1]))
		restore(leader)
	}
	return delays
}
