//go:build linux

package oshost

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// progressMonitor detects whether a command's processes use CPU time, read, write or discard. For example,
// mkfs on a huge disk makes progress. A command that waits for a lock or a dead disk does not, even if the
// kernel wakes it occasionally.
type progressMonitor struct {
	pid   int
	last  activity
	since time.Time
}

// activity is the cumulative activity of a command and its descendants.
type activity struct {
	// ioCounters changes whenever one of the processes reads, writes, starts or exits.
	ioCounters string
	// ticks is the CPU time that the processes have used.
	ticks int64
}

// tick is the unit of CPU time in proc(5). A command that uses less than 1/idleRatio of a CPU is assumed to
// be polling rather than working.
const (
	tick      = 10 * time.Millisecond
	idleRatio = 100
)

func newProgressMonitor(pid int, now time.Time) *progressMonitor {
	return &progressMonitor{pid: pid, last: activityOf(pid), since: now}
}

// stalledFor samples the command's activity and returns how long it has made no progress.
func (p *progressMonitor) stalledFor(now time.Time) time.Duration {
	return p.observe(activityOf(p.pid), now)
}

func (p *progressMonitor) observe(a activity, now time.Time) time.Duration {
	stalled := now.Sub(p.since)
	used := time.Duration(a.ticks-p.last.ticks) * tick
	busy := used > 0 && used*idleRatio >= stalled
	if a.ioCounters != p.last.ioCounters || used < 0 || busy {
		p.last, p.since, stalled = a, now, 0
	}
	return stalled
}

// activityOf includes descendants, because many tools delegate their work to another process.
func activityOf(pid int) activity {
	var a activity
	var b strings.Builder
	for _, child := range append([]int{pid}, descendants(pid)...) {
		a.ticks += cpuTicks(child)
		fmt.Fprintf(&b, "%d %s\n", child, readIOCounters(child))
	}
	a.ioCounters = b.String()
	return a
}

// descendants returns the children of a process, recursively.
func descendants(pid int) []int {
	var out []int
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // the pattern is valid
	for _, f := range files {
		data, err := os.ReadFile(f)
		if err != nil {
			continue // the task has exited
		}
		for field := range strings.FieldsSeq(string(data)) {
			if child, err := strconv.Atoi(field); err == nil {
				out = append(out, child)
				out = append(out, descendants(child)...)
			}
		}
	}
	return out
}

// cpuTicks returns the sum of utime, stime, cutime and cstime of a process; see proc(5). Fields are counted
// from the end of the process name, which may contain spaces and parentheses.
func cpuTicks(pid int) int64 {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	fields := strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
	if len(fields) < 15 {
		return 0
	}
	var sum int64
	for _, f := range fields[11:15] {
		if n, err := strconv.ParseInt(f, 10, 64); err == nil {
			sum += n
		}
	}
	return sum
}

// readIOCounters returns the byte and system call counters of a process. The system call counters also cover
// pipes and sockets. If the file cannot be read, the process appears to do no I/O.
func readIOCounters(pid int) string {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		return ""
	}
	return strings.Join(strings.Fields(string(data)), " ")
}
