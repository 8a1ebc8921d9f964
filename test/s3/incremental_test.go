package s3

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// bytesRead returns the kernel's count of the bytes that were read from the disk below a directory.
func bytesRead(t *testing.T, dir string) int64 {
	t.Helper()
	disk := filepath.Base(runCommand(t, "findmnt", "--noheadings", "--output", "SOURCE", dir))
	stat, err := os.ReadFile("/sys/block/" + disk + "/stat")
	noError(t, err)
	sectors, err := strconv.ParseInt(strings.Fields(string(stat))[2], 10, 64)
	noError(t, err)
	return sectors * 512
}

// TestRealIncrementalReads changes 1 % of a volume, and counts what the pool's disk reads, including readahead.
func TestRealIncrementalReads(t *testing.T) {
	const size, changed = 100 << 20, 1 << 20
	h := newHost(t)
	h.addRemote(startServer(t), v1.S3Remote{Bucket: "backups"})
	device, content := h.createVolume("data", size>>20), randomImage(size)
	writeDevice(t, device, content)
	last := h.backUp("data")
	r := rand.New(rand.NewPCG(1, 2))
	for _, length := range []int{changed, 256 << 10, 64 << 10, 4 << 10} {
		f, err := os.OpenFile(device, os.O_WRONLY, 0)
		noError(t, err)
		for _, i := range r.Perm(size / length)[:changed/length] {
			block := content[i*length:][:length]
			for j := range block {
				block[j]++
			}
			_, err = f.WriteAt(block, int64(i*length))
			noError(t, err)
		}
		noError(t, f.Sync())
		noError(t, f.Close())
		before := bytesRead(t, h.pool)
		last = h.backUp("data")
		percent := float64(bytesRead(t, h.pool)-before) * 100 / size
		t.Logf("after writes of %d KiB, the backup read %.2f %% of the volume", length>>10, percent)
		if percent == 0 || percent > 3 {
			t.Error("want more than nothing, and at most 3 %")
		}
	}
	h.request("POST", "/v1/remotes/offsite/backups/restore",
		v1.BackupRestore{LastBackup: last.ID, TargetRscName: "copy", NodeName: "n1"}, nil)
	if got, err := os.ReadFile(h.awaitDevice("copy")); err != nil || !bytes.HasPrefix(got, content) {
		t.Errorf("the restored data differs from the original: %v", err)
	}
}
