package daemon

import (
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

// SetMemoryLimit sets Go's soft memory limit below the cgroup limit of the service or container, so that the
// garbage collector runs more often before the process would be killed. GOMEMLIMIT takes precedence.
func SetMemoryLimit() {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	if limit := memoryLimit(os.ReadFile); limit > 0 {
		// Leave room for kernel stacks, the page cache and data in flight.
		debug.SetMemoryLimit(limit / 10 * 8)
	}
}

// memoryLimit returns the lowest memory limit of the process's cgroups in bytes, or 0 if there is none.
func memoryLimit(read func(string) ([]byte, error)) int64 {
	const root = "/sys/fs/cgroup"
	lowest := int64(math.MaxInt64)
	readLimit := func(file string) {
		data, err := read(file)
		if err != nil {
			return
		}
		// Without a limit, cgroup v2 reports "max" and cgroup v1 reports a huge number.
		if n, err := strconv.ParseInt(strings.TrimSpace(string(data)), 10, 64); err == nil && n > 0 && n < 1<<50 {
			lowest = min(lowest, n)
		}
	}
	readLimit(root + "/memory.max")
	readLimit(root + "/memory/memory.limit_in_bytes")
	groups, _ := read("/proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		group, ok := strings.CutPrefix(strings.TrimSpace(line), "0::/")
		for ; ok && group != "" && group != "."; group = path.Dir(group) {
			readLimit(path.Join(root, group, "memory.max"))
		}
	}
	if lowest == math.MaxInt64 {
		return 0
	}
	return lowest
}
