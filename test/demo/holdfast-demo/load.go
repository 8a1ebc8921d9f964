package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// loadGenerator invents the kernel's I/O counters, so that the charts have something to show. The load of a resource
// depends on its name and on the time, and comes from the Primary, or else from the first usable replica.
type loadGenerator struct {
	mu    sync.Mutex
	nodes []*node
	// devices holds the counters of each node's devices; the index is the minor number.
	devices map[*node][]*loadedDevice
}

type loadedDevice struct {
	path string
	// since and at are the times of the first and the last sample.
	since, at time.Time
	// The arrays hold reads and writes, or the sent and the received KiB.
	requests, ms, replicated [2]float64
	busyMS                   float64
}

const (
	loadMajor    = 250
	requestKiB   = 16
	spareDevices = 64
	// fillDelay is how long a volume stays empty, so that the examples in the documentation are reproducible.
	fillDelay = 3 * time.Minute
)

// DeviceNumber implements hostio.Resolver.
func (h host) DeviceNumber(device string) ([2]uint32, bool) {
	g := h.node.load
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.IndexFunc(g.devices[h.node], func(d *loadedDevice) bool { return d.path == device })
	if i < 0 {
		i = len(g.devices[h.node])
		g.devices[h.node] = append(g.devices[h.node], &loadedDevice{path: device, since: time.Now(), at: time.Now()})
	}
	return [2]uint32{loadMajor, uint32(i)}, device != ""
}

// replicationStatus returns the counters in the format of drbdsetup, with one peer that stands for all.
func (h host) replicationStatus() []byte {
	const format = `{"name": %q, "node-id": 0, "role": "Secondary",
		"devices": [{"volume": 0, "minor": 0, "disk-state": "UpToDate"}],
		"connections": [{"peer-node-id": 1, "connection-state": "Connected",
			"peer_devices": [{"volume": 0, "sent": %.0f, "received": %.0f}]}]}`
	g := h.node.load
	g.mu.Lock()
	defer g.mu.Unlock()
	resources := map[string]string{}
	for _, d := range g.devices[h.node] {
		if name := d.resource(); name != "" {
			resources[name] = fmt.Sprintf(format, name, d.replicated[0], d.replicated[1])
		}
	}
	return []byte("[" + strings.Join(slices.Collect(maps.Values(resources)), ",") + "]")
}

// ReadFile adds the file with the counters.
func (h host) ReadFile(ctx context.Context, file string) ([]byte, error) {
	if file != "/proc/diskstats" {
		return h.Process.ReadFile(ctx, file)
	}
	g := h.node.load
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, d := range g.devices[h.node] {
		g.advance(h.node, d)
	}
	var text []byte
	for i, d := range g.devices[h.node] {
		text = fmt.Appendf(text, "%d %d x %.0f 0 %.0f %.0f %.0f 0 %.0f %.0f 0 %.0f %.0f\n", loadMajor, i, d.requests[0],
			2*requestKiB*d.requests[0], d.ms[0], d.requests[1], 2*requestKiB*d.requests[1], d.ms[1], d.busyMS,
			d.ms[0]+d.ms[1])
	}
	// A device gets its number only after this read. Listing it in advance makes its first rates appear sooner.
	for i := range spareDevices {
		text = fmt.Appendf(text, "%d %d x 0 0 0 0 0 0 0 0 0 0 0\n", loadMajor, len(g.devices[h.node])+i)
	}
	return text, nil
}

// resource returns the resource whose first volume the device holds, or "".
func (d *loadedDevice) resource() string {
	if name, ok := strings.CutSuffix(path.Base(d.path), "_00000"); ok {
		return name
	}
	return ""
}

// advance adds the load since the last call to a backing device, and to its DRBD device if the node is the user.
func (g *loadGenerator) advance(n *node, disk *loadedDevice) {
	name, seconds := disk.resource(), time.Since(disk.at).Seconds()
	disk.at = time.Now()
	if name == "" {
		return
	}
	holders := slices.DeleteFunc(slices.Clone(g.nodes), func(o *node) bool {
		view := o.drbd.Inspect(name, 0)
		return view.Disk != upToDate || !view.HasQuorum
	})
	user := max(slices.IndexFunc(holders, func(o *node) bool { return o.drbd.Inspect(name, 0).Primary }), 0)
	if !slices.Contains(holders, n) {
		return
	}
	seed, now := float64(crc32.ChecksumIEEE([]byte(name))%1000), float64(disk.at.Unix())
	wave := func(period float64) float64 {
		return 1 + 0.4*math.Sin(now/period+seed) + 0.15*math.Sin(now/7+seed*period)
	}
	reads, writes := (200+2*seed)*wave(61)*seconds, (80+seed/2)*wave(37)*seconds
	if time.Since(disk.since) > fillDelay {
		n.lvm.GrowThinVolume(dataPool, path.Base(disk.path), int64(writes)*requestKiB<<10)
	}
	latency := func(o *node) float64 {
		if o.diskIsSlow.Load() {
			return 40 * (0.9 + 0.2*rand.Float64())
		}
		return 0.2 + 0.1*wave(37) + 0.05*rand.Float64()
	}
	if holders[user] != n {
		disk.add(0, writes, 0, latency(n))
		disk.replicated[1] += writes * requestKiB
		return
	}
	local, slowest := latency(n), 0.0
	for _, o := range holders {
		slowest = max(slowest, latency(o))
	}
	disk.add(reads, writes, 0.6*local, local)
	disk.replicated[0] += writes * requestKiB * float64(len(holders)-1)
	top := n.drbd.Inspect(name, 0).Path
	if i := slices.IndexFunc(g.devices[n], func(d *loadedDevice) bool { return d.path == top }); i >= 0 {
		g.devices[n][i].add(reads, writes, 0.7*local, slowest+0.3)
	}
}

func (d *loadedDevice) add(reads, writes, readMS, writeMS float64) {
	d.requests[0], d.requests[1] = d.requests[0]+reads, d.requests[1]+writes
	d.ms[0], d.ms[1] = d.ms[0]+reads*readMS, d.ms[1]+writes*writeMS
	d.busyMS += 0.7 * (reads*readMS + writes*writeMS)
}
