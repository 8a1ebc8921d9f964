// Package resident keeps the resident set of a program that is mostly idle small.
//
// Programs with client-go touch most of their file while they start, registering the types of
// Kubernetes, and never again. Linux counts these pages as theirs until memory gets scarce.
package resident

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Keep gives unused memory back every minute, until the context ends.
func Keep(ctx context.Context, log *slog.Logger) {
	tick := time.NewTicker(time.Minute)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := release(); err != nil {
			log.Warn("unused memory is not given back", "error", err)
			return
		}
	}
}

// release frees the heap's spare pages and unmaps those of the program's file. They stay in the
// page cache, from which the kernel maps again what is used.
func release() error {
	debug.FreeOSMemory()
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return fmt.Errorf("list the program's mappings: %w", err)
	}
	for _, m := range unchanged(string(smaps)) {
		if _, _, errno := unix.Syscall(unix.SYS_MADVISE, m.from, m.to-m.from, unix.MADV_DONTNEED); errno != 0 {
			return fmt.Errorf("release pages of the program's file: %w", errno)
		}
	}
	return nil
}

type mapping struct{ from, to uintptr }

// unchanged lists the mappings of files that cannot be written and have no changed page: a loader's
// relocations would be lost with theirs.
func unchanged(smaps string) []mapping {
	var (
		out      []mapping
		last     mapping
		readOnly bool
	)
	for line := range strings.Lines(smaps) {
		f := strings.Fields(line)
		switch {
		case len(f) >= 5 && !strings.HasSuffix(f[0], ":"):
			_, err := fmt.Sscanf(f[0], "%x-%x", &last.from, &last.to)
			readOnly = err == nil && strings.HasPrefix(f[1], "r-") && len(f) > 5 && strings.HasPrefix(f[5], "/")
		case readOnly && len(f) > 1 && f[0] == "Anonymous:" && f[1] == "0":
			out = append(out, last)
		}
	}
	return out
}
