package main

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

const (
	copyMiB    = 2048
	copyRunMiB = 16
)

// BenchmarkCopy compares the block copy with dd between two loop devices, half of whose source is zeros. Both
// start with an empty cache and end with a sync; only the block copy also reads the data back.
func BenchmarkCopy(b *testing.B) {
	if os.Geteuid() != 0 {
		b.Skip("loop devices need root")
	}
	source := loopDevice(b, true)
	var dd, copied time.Duration
	for b.Loop() {
		target := loopDevice(b, false)
		dd += timeUncached(b, source, func() {
			mustRun(b, "dd", "if="+source, "of="+target, "bs=1M", "conv=sparse,fsync")
		})
		target = loopDevice(b, false)
		copied += timeUncached(b, source, func() { blockCopy(b, source, target) })
		mustRun(b, "cmp", source, target)
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(b.N)*copyMiB/copied.Seconds(), "MiB/s")
	b.ReportMetric(dd.Seconds()/copied.Seconds(), "of-dd")
	b.ReportMetric(float64(memory.Sys>>20), "MiB-memory")
}

func blockCopy(b *testing.B, source, target string) {
	from, err := oshost.New().OpenDisk(b.Context(), source, false)
	if err != nil {
		b.Fatal(err)
	}
	defer from.Close()
	to, err := oshost.New().OpenDisk(b.Context(), target, true)
	if err != nil {
		b.Fatal(err)
	}
	defer to.Close()
	c := shipping.Copier{From: from, Extents: []shipping.Extent{{Length: from.Size()}}, To: to, Size: to.Size(),
		Zeros: shipping.SkipZeros, Sync: to.Sync}
	if err := c.Run(b.Context(), 0); err != nil {
		b.Fatal(err)
	}
}

func timeUncached(b *testing.B, source string, f func()) time.Duration {
	mustRun(b, "blockdev", "--flushbufs", source)
	start := time.Now()
	f()
	return time.Since(start)
}

// loopDevice returns a device that bypasses the cache of its image. It is empty unless withData is set.
func loopDevice(b *testing.B, withData bool) string {
	f, err := os.Create(filepath.Join(b.TempDir(), "image"))
	if err == nil {
		defer f.Close()
		err = f.Truncate(copyMiB << 20)
	}
	data, random := make([]byte, 1<<20), rand.NewChaCha8([32]byte{})
	for mib := int64(0); withData && mib < copyMiB && err == nil; mib++ {
		if mib/copyRunMiB%2 == 0 {
			_, _ = random.Read(data) // never fails
			_, err = f.WriteAt(data, mib<<20)
		}
	}
	if err != nil || f.Sync() != nil {
		b.Fatal("cannot create the image:", err)
	}
	device := mustRun(b, "losetup", "--find", "--show", "--direct-io=on", f.Name())
	b.Cleanup(func() { mustRun(b, "losetup", "--detach", device) })
	return device
}

func mustRun(b *testing.B, name string, args ...string) string {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		b.Fatalf("%s: %v\n%s", name, err, out)
	}
	return strings.TrimSpace(string(out))
}
