package drbd_test

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// TestSizeReal compares the computed sizes with the metadata that drbdmeta creates on files.
func TestSizeReal(t *testing.T) {
	realTools(t)
	needTool(t, "drbdmeta")
	dir := t.TempDir()
	for i, gross := range []int64{68, 72, 76, 100, 1024, 4100, 65532, 65536, 131072, 262144, 1 << 20, 1<<20 + 4,
		5<<20 + 12, 1 << 24} {
		for _, m := range []drbd.MetaLayout{{Peers: 1}, {Peers: 2}, {}, {Peers: 31}, {
			Peers:           3,
			ALStripes:       4,
			ALStripeSizeKiB: 64,
		}} {
			path := filepath.Join(dir, strconv.Itoa(i))
			md, ok := createMetadata(t, path, gross, m)
			net, err := drbd.NetKiB(gross, m)
			if !ok {
				continue // drbdmeta is stricter than necessary on tiny devices.
			}
			if err != nil || md.NetKiB() != net {
				t.Errorf("%d KiB with %+v: drbdmeta leaves %d KiB, computed %d, %v", gross, m, md.NetKiB(), net, err)
			}
		}
	}
}

// createMetadata creates internal metadata on a file. It returns false if drbdmeta rejects the size.
func createMetadata(t *testing.T, path string, grossKiB int64, m drbd.MetaLayout) (drbdlayer.Metadata, bool) {
	t.Helper()
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, grossKiB<<10); err != nil {
		t.Fatal(err)
	}
	argv := []string{"drbdmeta", "--force", realMinor, "v09", path, "internal", "create-md"}
	if m.ALStripes != 0 {
		argv = append(argv, "--al-stripes", strconv.Itoa(m.ALStripes), "--al-stripe-size-kB",
			strconv.Itoa(m.ALStripeSizeKiB))
	}
	peers := m.Peers
	if peers == 0 {
		peers = drbd.DefaultPeers
	}
	if _, stderr, code := runTool(t, append(argv, strconv.Itoa(peers))...); code != 0 {
		if grossKiB > 1024 {
			t.Fatalf("create-md on %d KiB exited with %d: %s", grossKiB, code, stderr)
		}
		return drbdlayer.Metadata{}, false
	}
	return dumpMetadata(t, path), true
}

func dumpMetadata(t *testing.T, path string) drbdlayer.Metadata {
	t.Helper()
	out, stderr, code := runTool(t, "drbdmeta", "--force", realMinor, "v09", path, "internal", "dump-md")
	md, err := drbdlayer.ParseDumpMD(out, stderr, code)
	if err != nil {
		t.Fatal(err)
	}
	return md
}
