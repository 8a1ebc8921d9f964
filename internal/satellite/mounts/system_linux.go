package mounts

import (
	"os"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

func newHost() hostio.Host { return oshost.New() }

func findOpener(device string) string { return oshost.FindOpener(device) }

func flock(f *os.File, wait bool) error {
	how := syscall.LOCK_EX
	if !wait {
		how |= syscall.LOCK_NB
	}
	return syscall.Flock(int(f.Fd()), how)
}
