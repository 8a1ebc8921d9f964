package rangedigest

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/speed"
)

func unlimited(int64) error { return nil }

func TestDigestDependsOnlyOnTheData(t *testing.T) {
	data := make([]byte, 3<<20+1024)
	whole := v1.Extent{Length: int64(len(data))}
	digest := func(allocated ...v1.Extent) string {
		sum, _, err := New(bytes.NewReader(data), allocated, unlimited).Digest(whole)
		if err != nil {
			t.Fatal(err)
		}
		return sum
	}
	seen := map[string]bool{digest(): true}
	for _, offset := range []int64{1, 4095, 4097, 1<<20 - 1, 1 << 20, whole.Length - 1} {
		data[offset] = 1
		sum := digest(whole)
		if seen[sum] || sum != digest(v1.Extent{Length: 1}, v1.Extent{Offset: offset, Length: 1}) {
			t.Errorf("byte %d is missed, or its digest depends on the allocation", offset)
		}
		seen[sum], data[offset] = true, 0
	}
}

func TestOnlyAllocatedDataIsRead(t *testing.T) {
	var read int64
	r := New(bytes.NewReader(bytes.Repeat([]byte{1}, 8192)), []v1.Extent{{Length: 8192}},
		func(n int64) error { read += n; return nil })
	if _, dataKiB, err := r.Digest(v1.Extent{Length: 1 << 40}); err != nil || read != 8192 || dataKiB != 1024 {
		t.Errorf("read %d bytes in windows of %d KiB: %v", read, dataKiB, err)
	}
}

func TestShortDeviceIsAnError(t *testing.T) {
	whole := v1.Extent{Length: 8192}
	if _, _, err := New(bytes.NewReader(make([]byte, 4096)), []v1.Extent{whole}, unlimited).Digest(whole); err == nil {
		t.Error("the missing part was taken for zeros")
	}
}

// BenchmarkThinVolume compares a node's part of a scrub of 1 TiB with 1 GiB of data with reading that data.
func BenchmarkThinVolume(b *testing.B) {
	disk, allocated := thinVolume(b)
	var reading, digesting time.Duration
	for b.Loop() {
		buffer, start := make([]byte, windowBytes), time.Now()
		for _, e := range allocated {
			for at := e.Offset; at < e.Offset+e.Length; at += windowBytes {
				if _, err := disk.ReadAt(buffer, at); err != nil {
					b.Fatal(err)
				}
			}
		}
		reading += time.Since(start)
		start = time.Now()
		if _, _, err := New(disk, allocated, unlimited).Digest(v1.Extent{Length: disk.Size()}); err != nil {
			b.Fatal(err)
		}
		digesting += time.Since(start)
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	b.ReportMetric(digesting.Seconds()/reading.Seconds(), "x-reading")
	b.ReportMetric(float64(memory.Sys>>20), "MiB")
	speed.AtMost(b, "duration of a digest relative to reading the data", digesting.Seconds()/reading.Seconds(), 2)
	speed.AtMost(b, "memory of a digest in MiB", float64(memory.Sys>>20), 64)
}

// thinVolume returns a sparse file that is read without the page cache, and its allocated ranges.
func thinVolume(b *testing.B) (disk hostio.Disk, allocated []v1.Extent) {
	b.Helper()
	path := filepath.Join(b.TempDir(), "volume")
	if err := cmp.Or(os.WriteFile(path, nil, 0o600), os.Truncate(path, 1<<40)); err != nil {
		b.Fatal(err)
	}
	disk, err := new(oshost.Host).OpenDisk(b.Context(), path, true)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = disk.Close() })
	data := make([]byte, 4<<20)
	_, _ = rand.Read(data)
	for offset := int64(0); offset < 1<<40; offset += 4 << 30 {
		if _, err := disk.WriteAt(data, offset); err != nil {
			b.Fatal(err)
		}
		allocated = append(allocated, v1.Extent{Offset: offset, Length: int64(len(data))})
	}
	if err := disk.Sync(); err != nil {
		b.Fatal(err)
	}
	return disk, allocated
}
