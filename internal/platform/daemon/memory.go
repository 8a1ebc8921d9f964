package daemon

import (
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

// BoundMemory lets the collector work harder before the process reaches the limit that its
// service or container has, instead of being killed there. A limit in GOMEMLIMIT stays.
func BoundMemory() {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	if limit := memoryLimit(os.ReadFile); limit > 0 {
		// The rest is for stacks of the kernel, the file cache, and what is in flight.
		debug.SetMemoryLimit(limit / 10 * 8)
	}
}

// memoryLimit is the lowest limit in bytes of the control groups that the process is in; 0
// for none.
func memoryLimit(read func(string) ([]byte, error)) int64 {
	const root = "/sys/fs/cgroup"
	lowest := int64(math.MaxInt64)
	look := func(file string) {
		data, err := read(file)
		if err != nil {
			return
		}
		// "max" is no number; the first version of control groups has a huge one.
		if n, err := strconv.ParseInt(strings.TrimSpace(string(data)), 10, 64); err == nil && n > 0 && n < 1<<50 {
			lowest = min(lowest, n)
		}
	}
	look(root + "/memory.max")
	look(root + "/memory/memory.limit_in_bytes")
	groups, _ := read("/proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		group, ok := strings.CutPrefix(strings.TrimSpace(line), "0::/")
		for ; ok && group != "" && group != "."; group = path.Dir(group) {
			look(path.Join(root, group, "memory.max"))
		}
	}
	if lowest == math.MaxInt64 {
		return 0
	}
	return lowest
}
