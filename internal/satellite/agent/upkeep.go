package agent

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/diskhealth"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// upkeep checks the health of disks and trims file systems, periodically.
type upkeep struct {
	agent *Agent
	// disks holds the result of the latest disk check, by the backing storage of the pool.
	disks atomic.Pointer[map[string][]v1.DiskHealth]
	// diskHistory is used only by checkDisks.
	diskHistory diskhealth.History
}

const (
	// diskCheckDelay gives the controller time to send the pools before the first check.
	diskCheckDelay    = time.Minute
	diskCheckInterval = 15 * time.Minute
	defaultTrimDays   = 7
	trimTimeout       = time.Hour
)

// repeat calls f after a delay, and again at an interval after each call, until the context is done.
func repeat(ctx context.Context, delay, interval time.Duration, f func(context.Context)) {
	for ; ; delay = interval {
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
			f(ctx)
		}
	}
}

// checkDisks reads the health of the pools' disks for the next reports. It is not part of a scan, because a failing
// disk can take minutes to respond.
func (up *upkeep) checkDisks(ctx context.Context) {
	disks := map[string][]v1.DiskHealth{}
	isAvailable := diskhealth.IsAvailable(ctx, up.agent.cfg.Host)
	for _, s := range up.agent.scanners {
		lister, ok := s.provider.(provider.DiskLister)
		if !ok || !isAvailable {
			continue
		}
		for _, p := range s.pools() {
			devices, err := lister.ListDisks(ctx, up.agent.cfg.Host, p)
			if err != nil {
				up.agent.cfg.Log.Warn("cannot list the disks of a storage pool", "pool", p.Name, "err", err)
			}
			disks[p.Backing] = diskhealth.Check(ctx, up.agent.cfg.Host, devices)
			if err := up.rateDisks(ctx, disks[p.Backing]); err != nil {
				up.agent.cfg.Log.Warn("cannot read or store the history of disk defects", "err", err)
			}
		}
	}
	up.disks.Store(&disks)
}

// trimLoop discards the unused blocks of mounted volumes, which returns them to their thin pools.
func (up *upkeep) trimLoop(ctx context.Context) {
	last := time.Now()
	repeat(ctx, time.Hour, time.Hour, func(ctx context.Context) {
		now := time.Now()
		if err := up.trim(ctx, up.dueForTrim(last, now)); err != nil {
			up.agent.cfg.Log.Warn("scheduled fstrim failed", "err", err)
		}
		last = now
	})
}

// dueForTrim returns the devices whose scheduled time lies between two times.
func (up *upkeep) dueForTrim(from, to time.Time) map[string]bool {
	up.agent.mu.Lock()
	defer up.agent.mu.Unlock()
	due := map[string]bool{}
	for _, it := range up.agent.items {
		reported := up.agent.outbox.volumesOf(it.spec.Name)
		for _, v := range it.spec.Volumes {
			i := slices.IndexFunc(reported, func(r link.VolumeReport) bool { return r.Number == v.Number })
			if i >= 0 && !v.Delete && !v.Stop && isTrimDue(v, from, to) {
				due[reported[i].DevicePath] = true
			}
		}
	}
	delete(due, "")
	return due
}

// isTrimDue derives a volume's time from its UUID, which spreads the load and needs no stored state.
func isTrimDue(v link.Volume, from, to time.Time) bool {
	days, err := strconv.ParseInt(v.Props[prop.KeyTrimInterval], 10, 32)
	if err != nil {
		days = defaultTrimDays
	}
	period, offset := days*24*3600, int64(crc32.ChecksumIEEE([]byte(v.UUID)))
	return period > 0 && (from.Unix()+offset)/period < (to.Unix()+offset)/period
}

func (up *upkeep) trim(ctx context.Context, devices map[string]bool) error {
	if len(devices) == 0 {
		return nil
	}
	mounts, errs := hostio.Mounts(ctx, up.agent.cfg.Host)
	for _, m := range mounts {
		if !devices[m.Source] || m.ReadOnly {
			continue
		}
		delete(devices, m.Source) // a file system may be mounted several times
		c := hostio.Command("fstrim", m.Dir)
		c.Timeout = trimTimeout
		r, err := hostio.RunChecked(ctx, up.agent.cfg.Host, c)
		if !bytes.Contains(r.Stderr, []byte("not supported")) {
			errs = errors.Join(errs, err)
		}
	}
	return errs
}
