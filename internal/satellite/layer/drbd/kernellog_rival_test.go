package drbd

import (
	"testing"
	"time"
)

func TestFindRival(t *testing.T) {
	const (
		suspension = "[  100.000000] drbd vol: susp-io( no -> fencing )\n"
		present    = "[  100.100000] drbd vol: Preparing cluster-wide state change 11: 1->all empty\n" +
			"[  100.200000] drbd vol: State change 11: primary_nodes=3, weak_nodes=FFFFFFFFFFFFFFFB\n" +
			"[  100.300000] drbd vol: Committing cluster-wide state change 11 (8ms)\n"
		gone = "[  104.400000] drbd vol: Preparing remote state change 12: 2->all empty\n" +
			"[  104.500000] drbd vol n1: Committing remote state change 12 (primary_nodes=2)\n"
		aborted = "[  105.000000] drbd vol: Preparing cluster-wide state change 13: 1->2\n" +
			"[  105.100000] drbd vol: State change 13: primary_nodes=2, weak_nodes=0\n" +
			"[  105.200000] drbd vol: Aborting cluster-wide state change 13 (4ms) rv = -10\n"
		resize = "[  106.000000] drbd vol n1: Preparing remote state change 14 (local_max_size = 4096 KiB)\n" +
			"[  106.100000] drbd vol n1: Committing remote state change 14 (primary_nodes=2)\n"
		otherResource = "[  107.000000] drbd vol2: Preparing remote state change 15: 2->all empty\n" +
			"[  107.100000] drbd vol2 n1: Committing remote state change 15 (primary_nodes=0)\n"
		otherReason = "[  100.400000] drbd vol: susp-io( fencing -> user,fencing )\n"
		end         = "[  108.000000] drbd vol: susp-io( fencing -> no )\n"
	)
	stays, hasLeft := Rival{NodeIDs: 1}, Rival{NodeIDs: 1, IsGone: true, GoneAfter: 4500 * time.Millisecond}
	for name, c := range map[string]struct {
		log  string
		want Rival
	}{
		"the start is overwritten":     {gone, Rival{}},
		"no agreement yet":             {suspension, Rival{}},
		"never seen":                   {suspension + gone, Rival{IsGone: true, GoneAfter: hasLeft.GoneAfter}},
		"still connected":              {suspension + present, stays},
		"gone later":                   {suspension + present + gone, hasLeft},
		"back again":                   {suspension + gone + present, stays},
		"aborted change":               {suspension + present + aborted, stays},
		"resize":                       {suspension + present + resize, stays},
		"other resource":               {suspension + present + otherResource, stays},
		"another reason to suspend":    {suspension + present + otherReason + gone, hasLeft},
		"result of a past suspension":  {suspension + gone + end + suspension, Rival{}},
		"change before the suspension": {gone + suspension, Rival{}},
	} {
		if got := findRival(c.log, "vol", 1); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
