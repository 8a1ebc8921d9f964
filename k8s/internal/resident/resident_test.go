package resident

import (
	"slices"
	"testing"
)

// TestUnchanged: only pages that the kernel can read again from a file are released.
func TestUnchanged(t *testing.T) {
	got := unchanged(`00400000-00500000 r-xp 00000000 fe:00 7 /operator
Anonymous:             0 kB
VmFlags: rd ex mr mw me
00500000-00600000 r--p 00100000 fe:00 7 /operator
Anonymous:            12 kB
00600000-00700000 rw-p 00200000 fe:00 7 /operator
Anonymous:             0 kB
00700000-00800000 r--p 00000000 00:00 0
Anonymous:             0 kB
00800000-00900000 r-xp 00000000 00:00 0 [vdso]
Anonymous:             0 kB
`)
	if want := []mapping{{0x400000, 0x500000}}; !slices.Equal(got, want) {
		t.Errorf("the mappings are %x, want %x", got, want)
	}
}

// TestRelease: the kernel agrees, and the program goes on.
func TestRelease(t *testing.T) {
	if err := release(); err != nil {
		t.Error(err)
	}
}
