package drbd_test

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestGISample(t *testing.T) {
	text := string(readRecorded(t, "gi.txt"))
	gi, err := drbdlayer.ParseGI(text)
	if err != nil {
		t.Fatal(err)
	}
	want := drbd.GI{
		Current: 0xF71749D873628583,
		History: []drbd.UUID{0x00154981B2E0DD96},
		Flags: drbd.Flags{
			Consistent:     true,
			UpToDate:       true,
			Primary:        true,
			CrashedPrimary: true,
			Connected:      true,
			PeerDeviceSeen: true,
		},
	}
	if diff := cmp.Diff(want, gi); diff != "" {
		t.Error(diff)
	}
	dump, _, _ := strings.Cut(text, "       +--<")
	md, err := drbdlayer.ParseDumpMD(dump, "", 0)
	if err != nil {
		t.Fatal(err)
	}
	idsOK := md.NodeID == 1 && md.MaxPeers == 7
	flagsOK := md.Unclean && !md.NeedsMove
	sizesOK := md.NetKiB() == 262052 && md.DataSectors == 524104
	uuidsOK := md.DeviceUUID == 0x62F7E5910853C288 && md.Current == 0xF71749D873628583 &&
		md.Bitmap[31] == 0x4EBEF1B1BE827A9A
	if slices.Contains([]bool{idsOK, flagsOK, sizesOK, uuidsOK}, false) {
		t.Errorf("unexpected metadata %+v", md)
	}
	if diff := cmp.Diff([]int{0, 2}, md.Slots); diff != "" {
		t.Error(diff)
	}
}

func TestParseDumpMDRejectsInvalidOutput(t *testing.T) {
	for name, c := range map[string]struct {
		out, stderr string
		code        int
	}{
		"empty":     {},
		"busy":      {stderr: "open(/dev/x) failed: Device or resource busy", code: 20},
		"truncated": {out: "version \"v09\";\nmax-peers 7;\n"},
		"format":    {out: "version \"v08\";\n"},
		"digits":    {out: "version \"v09\";\nmax-peers 7;\nnode-id 1;\ndevice-uuid 0x1;\ncurrent-uuid 0xZZ;\n"},
	} {
		if md, err := drbdlayer.ParseDumpMD(c.out, c.stderr, c.code); err == nil {
			t.Errorf("%s: got %+v, want an error", name, md)
		}
	}
	if md, err := drbdlayer.ParseDumpMD("", "No valid meta data found\n", 1); err != nil || md.Found {
		t.Errorf("no metadata: %+v, %v", md, err)
	}
}

// TestStartReal uses drbdmeta to write the initial generation identifiers for each initial sync mode, and
// checks how they compare. The winner is the source of the initial sync.
func TestStartReal(t *testing.T) {
	realTools(t)
	needTool(t, "drbdmeta")
	const day0, random = drbd.UUID(0xABCDEF0123456780), drbd.UUID(0x1122334455667788)
	create := func(start drbd.Start, id int) drbdlayer.Metadata {
		path := filepath.Join(t.TempDir(), "disk")
		createMetadata(t, path, 8192, drbd.MetaLayout{})
		for _, gi := range drbd.StartGIs(start, id, []int{5, 7}, day0, random) {
			argv := []string{"drbdmeta", "--force", "--node-id", strconv.Itoa(gi.NodeID), realMinor, "v09", path,
				"internal", "set-gi", gi.Arg}
			if _, stderr, code := runTool(t, argv...); code != 0 {
				t.Fatalf("%q exited with %d: %s", argv, code, stderr)
			}
		}
		return dumpMetadata(t, path)
	}
	winner, skip, full := create(drbd.StartWinner, 3), create(drbd.StartSkip, 5), create(drbd.StartFull, 7)
	if winner.Current != random || skip.Current != day0 || !full.IsFresh() {
		t.Fatalf("unexpected current UUIDs %s, %s, %s", winner.Current, skip.Current, full.Current)
	}
	for _, id := range []int{5, 7} {
		if winner.Bitmap[id] != day0 {
			t.Errorf("the winner's bitmap UUID for node ID %d is %s, want day0", id, winner.Bitmap[id])
		}
	}
	if got := full.Bitmap[5]; got == 0 || got == day0 || got == random {
		t.Errorf("the bitmap UUID of an empty replica is %s, want one that no source knows", got)
	}
	// A replica that the winner did not know gets a full sync and is not treated as unrelated data.
	late := create(drbd.StartSkip, 9)
	if got := drbd.Compare(winner.ForPeer("w", 9), late.ForPeer("l", 3)); got.Ahead != "w" || !got.FullResync {
		t.Errorf("winner and unknown replica: %+v", got)
	}
	if got := drbd.Compare(winner.ForPeer("w", 5), skip.ForPeer("s", 3)); got.Ahead != "w" || got.FullResync {
		t.Errorf("winner and skip: %+v", got)
	}
	if got := drbd.Compare(winner.ForPeer("w", 7), full.ForPeer("f", 3)); got.Ahead != "w" || !got.FullResync {
		t.Errorf("winner and full: %+v", got)
	}
}
