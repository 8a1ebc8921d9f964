//go:build linux

package oshost

import (
	"os/exec"
	"runtime"

	"golang.org/x/sys/unix"
)

// startProcess starts a process, if requested with the lowest real-time priority. The process inherits that from the
// calling thread, so that it also applies to its first children. Where real-time scheduling is not permitted, as in
// some containers, the process runs normally.
func startProcess(p *exec.Cmd, realtime bool) error {
	if !realtime {
		return p.Start()
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	previous, err := unix.SchedGetAttr(0, 0)
	if err == nil && unix.SchedSetAttr(0, &unix.SchedAttr{Policy: unix.SCHED_RR, Priority: 1}, 0) == nil {
		defer func() { _ = unix.SchedSetAttr(0, previous, 0) }() // a thread may always lower its priority
	}
	return p.Start()
}
