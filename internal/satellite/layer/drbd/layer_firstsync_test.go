package drbd

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestShortenedFirstSyncs(t *testing.T) {
	const (
		attach   = "[  136.170390] drbd vol/0 drbd1000: attached to current UUID: 0000000000000004\n"
		peer     = "[  171.616300] drbd vol/0 drbd1000 n3: "
		uuids    = peer + "self E0BAD73A16B40C1C:AD1D313D53802DAC:"
		newDisk  = uuids + "0000000000000000:0000000000000000 bits:2555 flags:2124\n"
		provides = peer + "Resync source provides bitmap (node_id=0)\n"
	)
	for name, c := range map[string]struct {
		log  string
		want bool
	}{
		"shortened":        {attach + newDisk + provides, true},
		"continued":        {attach + newDisk, false},
		"attached since":   {newDisk + provides + attach, false},
		"later resync":     {uuids + "81E149A691A26F3A:0000000000000000 bits:2 flags:24\n" + provides, false},
		"day-0 sync":       {strings.Replace(newDisk, "AD1D313D53802DAC", "0000000000000000", 1) + provides, false},
		"day-0 sync again": {strings.Replace(newDisk, "AD1D313D53802DAC", "E0BAD73A16B40C1C", 1) + provides, false},
		"first disk":       {uuids + "0000000000000000:0000000000000000 bits:0 flags:120\n" + provides, false},
	} {
		if got := shortenedFirstSyncs(c.log)[diskID{"vol", 0}]; got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestShortenedSyncIsRepeatedUnlessItIsTheLastCopy(t *testing.T) {
	for peerDisk, wantsDetach := range map[string]bool{drbd.DiskUpToDate: true, drbd.DiskOutdated: false} {
		state := State{Devices: map[int]Device{0: {Disk: drbd.DiskUpToDate}}, Connections: map[int]Link{
			2: {Connection: drbd.Connected, Volumes: map[int]PeerDevice{0: {Disk: peerDisk}}}}}
		p := planner{o: &ObservedState{State: &state, ShortenedFirstSyncs: []int{0}},
			w: &DesiredState{Resource: Resource{Volumes: []Volume{{Minor: 1000}}}}}
		err := p.detachShortenedSyncs()
		if err != nil || (len(p.out.Steps) == 1) != wantsDetach || (len(p.out.Unapplied) == 0) != wantsDetach {
			t.Errorf("beside a peer that is %s: %+v, %v", peerDisk, p.out, err)
		}
	}
}

func TestUnfinishedShortenedSyncLosesItsOldUUID(t *testing.T) {
	for want, m := range map[string]Metadata{
		"invalidate 0000000000000004": {},
		"invalidate":                  {History: []drbd.UUID{0xBB00}},
	} {
		p := planner{o: &ObservedState{ShortenedFirstSyncs: []int{0}}, w: &DesiredState{}}
		p.restartShortenedSync(Volume{}, m)
		var got []string
		for _, s := range p.out.Steps {
			got = append(got, s.Cmd.Argv[len(s.Cmd.Argv)-1])
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
