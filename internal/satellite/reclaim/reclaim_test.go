package reclaim_test

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/reclaim"
)

// trashWith returns a volume group with a thick pool that holds the disks, and a thin pool that cannot be extended.
func trashWith(thinPercent int64, disks ...link.TrashDisk) reclaim.Trash {
	thick := provider.Pool{Name: "thick", Kind: v1.ProviderKindLvm, Backing: "vg"}
	t := reclaim.Trash{Provider: &lvm.Provider{},
		Pools: []provider.Pool{thick, {Name: "thin", Kind: v1.ProviderKindLvmThin, Backing: "vg/thin"}},
		Observed: provider.Observation{Pools: map[string]provider.PoolState{
			"thick": {Space: provider.Space{TotalKiB: 1000}},
			"thin": {Space: provider.Space{TotalKiB: 100, FreeKiB: 100 - thinPercent,
				DataPercent: float64(thinPercent)}},
		}}}
	for _, d := range disks {
		t.Disks = append(t.Disks, reclaim.Disk{TrashDisk: d, Pool: thick, Found: make([]provider.ObservedDevice, 1)})
	}
	return t
}

func TestOrder(t *testing.T) {
	trash := trashWith(0,
		link.TrashDisk{Entry: "last", UsedKiB: 10, Rank: link.TrashLastCopy},
		link.TrashDisk{Entry: "empty"},
		link.TrashDisk{Entry: "spare", UsedKiB: 10},
		link.TrashDisk{Entry: "own", UsedKiB: 10, Group: "shop", Rank: link.TrashLastCopy},
		link.TrashDisk{Entry: "expired", UsedKiB: 10, Purge: true})
	for missing, want := range map[int64]string{0: "expired", 11: "expired own", 30: "expired own spare",
		40: "expired own spare last", 41: ""} {
		var got []string
		for _, d := range trash.For(provider.ShortageError{Pool: "thick", MissingKiB: missing}, "shop") {
			got = append(got, d.Entry)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%d KiB purge %v, want %q", missing, got, want)
		}
	}
}

func TestThickTrashYieldsToAnExtension(t *testing.T) {
	for percent, want := range map[int64]int{79: 0, 80: 1} {
		if got := trashWith(percent, link.TrashDisk{UsedKiB: 10}).Due(""); len(got) != want {
			t.Errorf("at %d%%, %d disks are purged, want %d", percent, len(got), want)
		}
	}
}

func TestPollOutrunsAFastWriter(t *testing.T) {
	for _, tc := range []struct {
		kind             v1.ProviderKind
		freeMiB, liveMiB int64
		want             time.Duration
	}{
		{v1.ProviderKindFileThin, 800, 900, 100 * time.Millisecond},
		{v1.ProviderKindFileThin, 800, 700, time.Second},
		{v1.ProviderKindLvmThin, 800, 900, time.Second},
		{v1.ProviderKindFileThin, 1 << 20, 2 << 20, time.Minute},
	} {
		trash := trashWith(0, link.TrashDisk{UsedKiB: 10})
		trash.Pools[1].Kind = tc.kind
		trash.Disks[0].Pool = trash.Pools[1]
		trash.Observed.Pools["thin"] = provider.PoolState{Space: provider.Space{FreeKiB: tc.freeMiB << 10}}
		trash.Observed.Devices = map[string]map[string]provider.ObservedDevice{
			"thin": {"live": {UUID: "live", Path: "/dev/live", SizeKiB: tc.liveMiB << 10}}}
		if got := trash.PollInterval(time.Minute); got != tc.want {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}
