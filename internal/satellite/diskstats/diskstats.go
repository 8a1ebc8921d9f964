// Package diskstats measures the I/O of a node's volumes from the kernel's counters. It opens no device, so it also
// works while a disk hangs.
package diskstats

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// maxInterval is the age beyond which a sample is no basis for current rates.
const maxInterval = 3 * time.Minute

// Sampler compares each sample with the previous sample.
type Sampler struct {
	host hostio.Host

	mu      sync.Mutex
	at      time.Time
	devices map[string]device
	traffic traffic
}

type device struct {
	// volume is needed because a loop device keeps its counters when another volume reuses it.
	volume VolumeID
	number [2]uint32
	counters
}

// New returns a Sampler.
func New(host hostio.Host, replication CounterReader) *Sampler {
	return &Sampler{host: host, traffic: traffic{read: replication}}
}

// Sample returns the I/O of the reported volumes since the last call.
func (s *Sampler) Sample(ctx context.Context, reports []link.ResourceReport) (out link.StatsResponse, err error) {
	resolver, ok := s.host.(hostio.Resolver)
	if !ok || !s.mu.TryLock() { // requests must not pile up behind a read that hangs
		return out, nil
	}
	defer s.mu.Unlock()
	text, err := s.host.ReadFile(ctx, "/proc/diskstats")
	if err != nil {
		return out, fmt.Errorf("cannot read the I/O counters: %w", err)
	}
	now, previous := time.Now(), s.devices
	if elapsed := now.Sub(s.at); elapsed <= maxInterval {
		out.Seconds = elapsed.Seconds()
	}
	all := parse(text)
	s.at, s.devices = now, make(map[string]device, len(previous))
	measure := func(volume VolumeID, path string) *v1.IORates {
		number, exists := resolver.DeviceNumber(path)
		current, isListed := all[number]
		if !exists || !isListed {
			return nil
		}
		s.devices[path] = device{volume, number, current}
		if old := previous[path]; old.volume == volume && old.number == number && out.Seconds > 0 {
			return ratesBetween(old.counters, current, out.Seconds)
		}
		return nil
	}
	var replicated []int
	out.Volumes = make([]link.VolumeStats, 0, len(reports))
	for _, r := range reports {
		for _, v := range r.Volumes {
			stats := link.VolumeStats{Resource: r.Name, Number: v.Number}
			id := VolumeID{r.Name, v.Number}
			stats.Application = measure(id, v.DevicePath)
			for _, l := range v.Layers {
				if l.Layer == v1.LayerTypeStorage && l.Suffix == "" {
					stats.Disk = measure(id, l.DevicePath)
				}
			}
			if r.DRBD != nil && stats.Application != nil {
				replicated = append(replicated, len(out.Volumes))
			}
			out.Volumes = append(out.Volumes, stats)
		}
	}
	s.traffic.addRates(ctx, out.Volumes, replicated)
	return out, nil
}
