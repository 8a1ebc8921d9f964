package s3

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/test/speed"
)

// BenchmarkRestic transfers the same volume with and without encryption, and with restic. Holdfast's times include
// the content digests. Each "x-" metric is the throughput of an encrypted transfer divided by that of the other.
func BenchmarkRestic(b *testing.B) {
	if _, err := exec.LookPath("restic"); err != nil {
		b.Skip("restic is not installed")
	}
	s, volume, ctx := startServer(b), benchVolume(b).Name(), b.Context()
	s.remote.Endpoint = "http://" + s.addr
	store, err := openStore(s.remote)
	noError(b, err)
	seconds, heap := map[string]float64{}, uint64(0)
	measure := func(name string, f func()) {
		_ = exec.Command("sync").Run()
		heap = max(heap, heapGrowth(func() { start := time.Now(); f(); seconds[name] += time.Since(start).Seconds() }))
	}
	for i := 0; b.Loop(); i++ {
		dir := b.TempDir()
		var sent shipping.SentObject
		for _, name := range []string{"plain", "backup"} {
			sender := shipping.Sender{Store: store, Encrypt: name == "backup"}
			measure(name, withDigest(b, volume, false, func(disk hostio.Disk) (err error) {
				src := shipping.Source{Data: disk, Extents: []shipping.Extent{{Length: benchBytes}}}
				sent, err = sender.Send(ctx, fmt.Sprint(name, i), src, shipping.Progress{})
				return err
			}))
		}
		noError(b, errors.Join(os.WriteFile(dir+"/copy", nil, 0o600), os.Truncate(dir+"/copy", benchBytes)))
		measure("restore", withDigest(b, dir+"/copy", true, func(disk hostio.Disk) error {
			r := shipping.Receiver{Store: store, DataKey: sent.DataKey}
			err := r.Receive(ctx, fmt.Sprint("backup", i), sent.Parts, disk, benchBytes, false)
			return errors.Join(err, disk.Sync())
		}))
		restic := func(script string) func() {
			cmd := exec.Command("sh", "-ec", "restic --no-cache "+script, volume, dir)
			cmd.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID=access", "AWS_SECRET_ACCESS_KEY=secret-key",
				"RESTIC_PASSWORD=bench", fmt.Sprint("RESTIC_REPOSITORY=s3:", s.remote.Endpoint, "/backups/restic", i))
			return func() { noError(b, cmd.Run()) }
		}
		restic("init")()
		measure("restic backup", restic(`backup "$0"`))
		measure("restic restore", restic(`restore latest --target "$1"; sync "$1/$0"`))
	}
	b.ReportMetric(seconds["plain"]/seconds["backup"], "x-unencrypted")
	b.ReportMetric(seconds["restic backup"]/seconds["backup"], "x-restic-backup")
	b.ReportMetric(seconds["restic restore"]/seconds["restore"], "x-restic-restore")
	b.ReportMetric(float64(heap>>20), "MiB-heap")
	speed.AtLeast(b, "encrypted throughput relative to unencrypted", seconds["plain"]/seconds["backup"], 0.9)
	for _, step := range []string{"backup", "restore"} {
		speed.AtLeast(b, step+" throughput relative to restic", seconds["restic "+step]/seconds[step], 1)
	}
	speed.AtMost(b, "MiB of heap", float64(heap>>20), 64)
	b.Log(seconds)
}

func withDigest(b *testing.B, path string, write bool, transfer func(hostio.Disk) error) func() {
	return func() {
		disk, err := oshost.New().OpenDisk(b.Context(), path, write)
		noError(b, err)
		noError(b, transfer(disk))
		_, err = shipping.Digest(b.Context(), disk)
		noError(b, errors.Join(err, disk.Close()))
	}
}
