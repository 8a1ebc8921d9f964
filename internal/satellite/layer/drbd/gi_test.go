package drbd_test

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestGISample(t *testing.T) {
	text := string(sample(t, "gi.txt"))
	gi, err := drbdlayer.ParseGI(text)
	if err != nil {
		t.Fatal(err)
	}
	want := drbd.GI{Current: 0xF71749D873628583, History: []drbd.UUID{0x00154981B2E0DD96},
		Flags: drbd.Flags{Consistent: true, UpToDate: true, Primary: true, CrashedPrimary: true, Connected: true, PeerDeviceSeen: true}}
	if diff := cmp.Diff(want, gi); diff != "" {
		t.Error(diff)
	}
	dump, _, _ := strings.Cut(text, "       +--<")
	md, err := drbdlayer.ParseDumpMD(dump, "", 0)
	if err != nil {
		t.Fatal(err)
	}
	if md.NodeID != 1 || md.MaxPeers != 7 || !md.Unclean || md.NeedsMove || md.NetKiB() != 262052 || md.DataSectors != 524104 ||
		md.DeviceUUID != 0x62F7E5910853C288 || md.Current != 0xF71749D873628583 || md.Bitmap[31] != 0x4EBEF1B1BE827A9A {
		t.Errorf("metadata %+v", md)
	}
	if diff := cmp.Diff([]int{0, 2}, md.Slots); diff != "" {
		t.Error(diff)
	}
}

func TestDumpMDRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		out, said string
		code      int
	}{
		"empty":  {},
		"busy":   {said: "open(/dev/x) failed: Device or resource busy", code: 20},
		"cut":    {out: "version \"v09\";\nmax-peers 7;\n"},
		"format": {out: "version \"v08\";\n"},
		"digits": {out: "version \"v09\";\nmax-peers 7;\nnode-id 1;\ndevice-uuid 0x1;\ncurrent-uuid 0xZZ;\n"},
	} {
		if md, err := drbdlayer.ParseDumpMD(c.out, c.said, c.code); err == nil {
			t.Errorf("%s: read %+v", name, md)
		}
	}
	if md, err := drbdlayer.ParseDumpMD("", "No valid meta data found\n", 1); err != nil || md.Found {
		t.Errorf("no metadata: %+v, %v", md, err)
	}
}

// TestStartReal writes the identifiers of a winner and of others with drbdmeta,
// and looks at how they relate.
func TestStartReal(t *testing.T) {
	realTools(t)
	needTool(t, "drbdmeta")
	const day0, random = drbd.UUID(0xABCDEF0123456780), drbd.UUID(0x1122334455667788)
	make1 := func(start drbd.Start, id int) drbdlayer.Metadata {
		path := filepath.Join(t.TempDir(), "disk")
		makeMetadata(t, path, 8192, drbd.MetaLayout{})
		for _, gi := range drbd.StartGIs(start, id, []int{5, 7}, day0, random) {
			argv := []string{"drbdmeta", "--force", "--node-id", strconv.Itoa(gi.NodeID), realMinor, "v09", path, "internal", "set-gi", gi.Arg}
			if _, said, code := tool(t, argv...); code != 0 {
				t.Fatalf("%q exits with %d: %s", argv, code, said)
			}
		}
		return dumpMetadata(t, path)
	}
	winner, skip, full := make1(drbd.StartWinner, 3), make1(drbd.StartSkip, 5), make1(drbd.StartFull, 7)
	if winner.Current != random || skip.Current != day0 || !full.IsFresh() {
		t.Fatalf("current identifiers %s, %s, %s", winner.Current, skip.Current, full.Current)
	}
	for _, id := range []int{5, 7} {
		if winner.Bitmap[id] != day0 {
			t.Errorf("the winner's bitmap for node id %d is based on %s", id, winner.Bitmap[id])
		}
	}
	// A replica that the winner did not know gets everything, and is no stranger.
	late := make1(drbd.StartSkip, 9)
	if got := drbd.Compare(winner.ForPeer("w", 9), late.ForPeer("l", 3)); got.Ahead != "w" || !got.Full {
		t.Errorf("winner and one that it did not know: %+v", got)
	}
	if got := drbd.Compare(winner.ForPeer("w", 5), skip.ForPeer("s", 3)); got.Ahead != "w" || got.Full {
		t.Errorf("winner and skip: %+v", got)
	}
	if got := drbd.Compare(winner.ForPeer("w", 7), full.ForPeer("f", 3)); got.Ahead != "w" || !got.Full {
		t.Errorf("winner and full: %+v", got)
	}
}
