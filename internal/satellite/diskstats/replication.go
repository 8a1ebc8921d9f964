package diskstats

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

const (
	// To bound the cost, a node with more than volumesPerSample volumes reads the counters only for some samples. The
	// others repeat the last rates.
	volumesPerSample = 100
	// readWait is how long a sample waits for the counters. A later sample uses them if they take longer.
	readWait = 2 * time.Second
)

// VolumeID names a volume of a resource.
type VolumeID struct {
	Resource string
	Number   int
}

// PeerCounters holds the KiB that a volume has sent and received, by the node ID of the peer.
type PeerCounters map[int][2]int64

// CounterReader returns DRBD's counters of all volumes.
//
// It must not use debugfs. Opening one of DRBD's files there while its peer or volume is being deleted deadlocks the
// kernel, and the resource cannot be changed until a reboot (DRBD 9.3.3).
type CounterReader func(context.Context) (map[VolumeID]PeerCounters, error)

type reading struct {
	at       time.Time
	counters map[VolumeID]PeerCounters
}

// traffic measures the replication of all volumes.
type traffic struct {
	read    CounterReader
	pending chan reading
	skipped int
	last    reading
	rates   map[VolumeID]*v1.ReplicationRates
}

// addRates completes the volumes with the given indexes.
func (t *traffic) addRates(ctx context.Context, volumes []link.VolumeStats, replicated []int) {
	ratesOf := func(i int) *v1.ReplicationRates { return t.rates[VolumeID{volumes[i].Resource, volumes[i].Number}] }
	mayChange := func(i int) bool {
		v, rates := volumes[i], ratesOf(i)
		isIdle := v.Application.IOPS() == 0 && (v.Disk == nil || v.Disk.IOPS() == 0)
		return !isIdle || rates == nil || *rates != v1.ReplicationRates{}
	}
	switch {
	case !slices.ContainsFunc(replicated, mayChange):
		t.last.at = time.Now() // there is no traffic without I/O
	case t.pending == nil && t.skipped < (len(replicated)-1)/volumesPerSample:
		t.skipped++
	default:
		t.update(ctx)
	}
	for _, i := range replicated {
		volumes[i].Replication = ratesOf(i)
	}
}

// update leaves the rates unknown while the reader fails or hangs, and never has two reads in progress.
func (t *traffic) update(ctx context.Context) {
	if t.pending == nil {
		done := make(chan reading, 1)
		t.pending, t.skipped = done, 0
		go func() {
			counters, _ := t.read(context.WithoutCancel(ctx))
			done <- reading{time.Now(), counters}
		}()
	}
	t.rates = map[VolumeID]*v1.ReplicationRates{}
	select {
	case current := <-t.pending:
		for id, counters := range current.counters {
			t.rates[id] = replicationRates(t.last.counters[id], counters, current.at.Sub(t.last.at))
		}
		t.last, t.pending = current, nil
	case <-time.After(readWait):
	}
}

// replicationRates returns nil if a counter has decreased, which happens at a reconnect and after 2 TiB.
func replicationRates(old, current PeerCounters, elapsed time.Duration) *v1.ReplicationRates {
	if elapsed <= 0 {
		return nil
	}
	var rates v1.ReplicationRates
	for peer, kib := range current {
		before, ok := old[peer]
		if !ok || kib[0] < before[0] || kib[1] < before[1] {
			return nil
		}
		perSecond := 1024 / elapsed.Seconds()
		rates.SentBytes += math.Round(float64(kib[0]-before[0]) * perSecond)
		rates.ReceivedBytes += math.Round(float64(kib[1]-before[1]) * perSecond)
	}
	return &rates
}
