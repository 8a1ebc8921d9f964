package mounts

import (
	"os"
	"strings"
	"testing"
)

func TestGrowthIsReported(t *testing.T) {
	f := newFixture(t)
	f.must(f.mount())
	f.wantPass("mount", "resize2fs", "resize2fs")
	oldKiB := f.device.UsableKiB
	f.device.UsableKiB, f.onlyOffline = 2*oldKiB, true
	f.wantPass("resize2fs")
	if f.filled["db"][0] != oldKiB || !strings.Contains(f.problems["db"], "Permission denied") {
		t.Errorf("filled = %v, problems = %v after a failure", f.filled, f.problems)
	}
	f.onlyOffline = false
	f.wantPass("resize2fs")
	if f.filled["db"][0] != 2*oldKiB {
		t.Errorf("filled = %v, want the new size", f.filled)
	}
}

func TestMountGrowsOffline(t *testing.T) {
	const grown = "mount resize2fs umount e2fsck resize2fs mount"
	for name, tt := range map[string]struct {
		change func(*fixture)
		want   string
	}{
		"clean":            {func(*fixture) {}, grown},
		"corrected":        {func(f *fixture) { f.fsckExit = 1 }, grown},
		"damaged":          {func(f *fixture) { f.fsckExit = 4 }, "mount resize2fs umount e2fsck mount"},
		"shared storage":   {func(f *fixture) { f.entry.AtBoot = false }, "mount resize2fs"},
		"already mounted":  {func(f *fixture) { f.mounted[f.entry.Dir] = f.entry.Device }, "resize2fs"},
		"cannot be opened": {func(f *fixture) { f.must(os.Remove(f.entry.Device)) }, "mount resize2fs umount mount"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.onlyOffline = true
			tt.change(f)
			f.must(f.mount())
			f.wantPass(append(strings.Fields(tt.want), "resize2fs")...) // the last is that of the supervisor
		})
	}
}
