package s3

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/s3"
)

const benchBytes = 512 << 20

// BenchmarkUpload sends the same volume by turns with Holdfast and with "cat | zstd | upload", where cat
// stands for thin_send or zfs send. "x-pipeline" is the ratio of throughputs, "MiB-heap" the most that
// a stream has added to the heap, garbage included.
func BenchmarkUpload(b *testing.B) {
	s := start(b)
	s.remote.Endpoint = "http://" + s.addr
	store, err := s3.New(s.remote)
	noError(b, err)
	volume := benchVolume(b)
	cat := func(ctx context.Context) (io.ReadCloser, error) {
		return oshost.New().OpenOutput(ctx, hostio.Command("cat", volume.Name()))
	}
	for name, src := range map[string]shipping.Source{
		"blocks": {Data: volume, Extents: []shipping.Extent{{Length: benchBytes}}},
		"stream": {Native: &shipping.Native{Open: cat, Bytes: benchBytes}},
	} {
		b.Run(name, func(b *testing.B) {
			var ours, theirs time.Duration
			var heap uint64
			for b.Loop() {
				begun := time.Now()
				pipeline(b, store, volume.Name())
				theirs += time.Since(begun)
				heap = max(heap, heapGrowth(func() {
					begun := time.Now()
					_, err = (&shipping.Sender{Store: store}).Send(b.Context(), "holdfast", src, shipping.Progress{})
					ours += time.Since(begun)
				}))
				noError(b, err)
			}
			b.ReportMetric(theirs.Seconds()/ours.Seconds(), "x-pipeline")
			b.ReportMetric(float64(b.N)*(benchBytes>>20)/ours.Seconds(), "MiB/s")
			b.ReportMetric(float64(heap>>20), "MiB-heap")
		})
	}
}

func noError(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// benchVolume is half program code and half data that cannot be compressed.
func benchVolume(b *testing.B) *os.File {
	program, err := os.ReadFile("/proc/self/exe")
	noError(b, err)
	f, err := os.Create(filepath.Join(b.TempDir(), "volume"))
	noError(b, err)
	b.Cleanup(func() { _ = f.Close() })
	piece := append(random(16<<20), program[:16<<20]...)
	for range benchBytes / len(piece) {
		_, err = f.Write(piece)
		noError(b, err)
	}
	noError(b, f.Sync())
	return f
}

// pipeline uploads part after part, as LINSTOR does.
func pipeline(b *testing.B, store shipping.Store, path string) {
	cmd := exec.CommandContext(b.Context(), "sh", "-c", `cat "$0" | zstd`, path)
	out, err := cmd.StdoutPipe()
	noError(b, errors.Join(err, cmd.Start()))
	id, err := store.CreateUpload(b.Context(), "pipeline")
	noError(b, err)
	var tags []string
	for part := new(bytes.Buffer); ; part.Reset() {
		n, err := part.ReadFrom(io.LimitReader(out, shipping.PartBytes))
		if noError(b, err); n == 0 {
			break
		}
		tag, err := store.PutPart(b.Context(), "pipeline", id, len(tags)+1, part.Bytes(), sha256.Sum256(part.Bytes()))
		noError(b, err)
		tags = append(tags, tag)
	}
	noError(b, errors.Join(cmd.Wait(), store.CompleteUpload(b.Context(), "pipeline", id, tags)))
}

// heapGrowth is the most bytes that were added to the heap while a function ran.
func heapGrowth(f func()) uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	heap := func() uint64 { metrics.Read(sample); return sample[0].Value.Uint64() }
	runtime.GC()
	before, done := heap(), make(chan struct{})
	go func() { defer close(done); f() }()
	for most, tick := before, time.Tick(10*time.Millisecond); ; most = max(most, heap()) {
		select {
		case <-done:
			return most - before
		case <-tick:
		}
	}
}
