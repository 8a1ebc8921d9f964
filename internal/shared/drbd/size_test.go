package drbd_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestNetKiBMatchesMeasurements(t *testing.T) {
	for _, c := range []struct{ gross, net int64 }{
		{262144, 262052}, // measured on a device of 256 MiB
		{102400, 102340},
	} {
		if got, err := drbd.NetKiB(c.gross, drbd.MetaLayout{}); err != nil || got != c.net {
			t.Errorf("NetKiB(%d) = %d, %v, want %d", c.gross, got, err, c.net)
		}
	}
}

func TestSizeLimits(t *testing.T) {
	for _, n := range []int64{-1, 0, 3, drbd.MaxSizeKiB + 1} {
		if _, err := drbd.GrossKiB(n, drbd.MetaLayout{}); err == nil {
			t.Errorf("GrossKiB(%d) succeeded, want an error", n)
		}
		if _, err := drbd.ExternalMetaKiB(n, drbd.MetaLayout{}); err == nil {
			t.Errorf("ExternalMetaKiB(%d) succeeded, want an error", n)
		}
	}
	if _, err := drbd.NetKiB(drbd.MinGrossKiB-1, drbd.MetaLayout{Peers: 1}); err == nil {
		t.Error("a device below the minimum size was accepted")
	}
	for _, m := range []drbd.MetaLayout{{Peers: 32}, {Peers: -1}, {ALStripes: 1025}, {ALStripeSizeKiB: 3},
		{ALStripeSizeKiB: 4}, {BitmapBlockKiB: 12}, {BitmapBlockKiB: 2048}} {
		if _, err := drbd.GrossKiB(1024, m); err == nil {
			t.Errorf("invalid layout %+v was accepted", m)
		}
	}
}

func drawLayout(rt *rapid.T) drbd.MetaLayout {
	return drbd.MetaLayout{
		Peers:           rapid.IntRange(1, 31).Draw(rt, "peers"),
		ALStripes:       rapid.IntRange(1, 8).Draw(rt, "stripes"),
		ALStripeSizeKiB: 4 * rapid.IntRange(8, 64).Draw(rt, "stripe size / 4"),
		BitmapBlockKiB:  1 << rapid.IntRange(2, 10).Draw(rt, "block"),
	}
}

func TestSizeRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m := drawLayout(rt)
		net := rapid.Int64Range(drbd.MinNetKiB, drbd.MaxSizeKiB).Draw(rt, "net")
		gross, err := drbd.GrossKiB(net, m)
		if err != nil {
			rt.Fatal(err)
		}
		if gross%4 != 0 {
			rt.Fatalf("gross %d is not aligned", gross)
		}
		if gross > drbd.MinGrossKiB {
			if less, err := drbd.NetKiB(gross-4, m); err == nil && less >= net &&
				less >= (net+int64(m.BitmapBlockKiB)-1)/int64(m.BitmapBlockKiB)*int64(m.BitmapBlockKiB) {
				rt.Fatalf("gross %d is not minimal: NetKiB(%d) = %d", gross, gross-4, less)
			}
		}
		if net > drbd.MaxSizeKiB-int64(m.BitmapBlockKiB) {
			return
		}
		usable, err := drbd.NetKiB(gross, m)
		if err != nil || usable < net {
			rt.Fatalf("NetKiB(%d) = %d, %v; want at least %d", gross, usable, err, net)
		}
	})
}
