package mount

import (
	"testing"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

func TestFailure(t *testing.T) {
	for name, tt := range map[string]struct {
		mount, superblock string
		probeErr          error
		failed            bool
	}{
		"healthy":              {"rw,relatime", "rw,errors=remount-ro", unix.ENODATA, false},
		"read-only volume":     {"ro", "ro,norecovery", unix.ENODATA, false},
		"read-only pod":        {"ro", "rw", unix.ENODATA, false},
		"no attributes":        {"rw", "rw", unix.EOPNOTSUPP, false},
		"shut down":            {"rw", "rw", unix.EIO, true},
		"remounted by ext4":    {"rw", "ro", unix.ENODATA, true},
		"ext4 of newer kernel": {"rw", "rw,emergency_ro", unix.ENODATA, true},
	} {
		got := failure(&mountinfo.Info{Options: tt.mount, VFSOptions: tt.superblock}, tt.probeErr)
		if (got != "") != tt.failed {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
