package lvm

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

func TestExtension(t *testing.T) {
	for _, c := range []struct {
		data, metadata float64
		freeMiB        int64
		want           string
	}{
		{79, 79, 9000, ""},
		{-1, -1, 9000, ""},
		{100, 100, 0, ""},
		{80, 10, 9000, "--size 1228800k"},
		{80, 10, 228, "--size 1126400k"},
		{90, 80, 9000, "--poolmetadatasize +65536k"},
		{10, 80, 20, "--poolmetadatasize +8192k"},
	} {
		s := provider.PoolState{ExtendableKiB: c.freeMiB << 10, Space: provider.Space{TotalKiB: 1000 << 10,
			DataPercent: c.data, MetaPercent: c.metadata, GranularityKiB: 4096}}
		if got := strings.Join(extension(s), " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
