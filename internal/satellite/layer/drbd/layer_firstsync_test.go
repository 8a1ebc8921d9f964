package drbd

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestReadFirstSyncs(t *testing.T) {
	const (
		prefix   = "[  171.616300] drbd vol/0 drbd1000 n3: "
		attach   = "[  136.170390] drbd vol/0 drbd1000: attached to current UUID: 0000000000000004\n"
		provides = prefix + "Resync source provides bitmap (node_id=0)\n"
		none     = "0000000000000000"
		adopted  = "E0BAD73A16B40C1C"
		unused   = "AD1D313D53802DAC"
		source   = "81E149A691A26F3A"
	)
	handshake := func(current, bitmap, history, flags string) string {
		self := strings.Join([]string{current, bitmap, history, none}, ":")
		return prefix + "self " + self + " bits:2555 flags:" + flags + "\n" +
			prefix + "peer 81E149A691A26F3B:" + adopted + ":" + none + ":" + none + " bits:2 flags:20\n"
	}
	first, again := handshake("0000000000000004", unused, none, "24"), handshake(adopted, unused, none, "2124")
	late, day0 := handshake(source, unused, none, "24"), handshake(adopted, none, none, "24")
	for name, c := range map[string]struct {
		earlier firstSync
		log     string
		want    firstSync
	}{
		"continued":         {log: attach + first + again, want: firstSyncRunning},
		"late source":       {log: attach + first + late + again, want: firstSyncExposed},
		"log has moved on":  {earlier: firstSyncExposed, want: firstSyncExposed},
		"shortened":         {log: attach + again + provides + late, want: firstSyncShortened},
		"attached since":    {earlier: firstSyncShortened, log: again + provides + attach},
		"later resync":      {earlier: firstSyncExposed, log: handshake(adopted, unused, source, "24") + provides},
		"day-0 sync":        {log: day0 + provides},
		"day-0 late source": {log: day0 + provides + handshake(source, adopted, none, "24")},
		"day-0 sync again":  {log: handshake(adopted, adopted, none, "24") + provides},
		"first disk":        {log: handshake(adopted, unused, none, "120") + provides},
	} {
		id := diskID{"vol", 0}
		if got := readFirstSyncs(c.log, map[diskID]firstSync{id: c.earlier})[id]; got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestExposedSyncIsDetachedOnlyWithoutASource(t *testing.T) {
	for _, c := range []struct {
		disk, connection string
		wantsDetach      bool
	}{
		{drbd.DiskInconsistent, drbd.StandAlone, true},
		{drbd.DiskInconsistent, drbd.Connected, false},
		{drbd.DiskUpToDate, drbd.StandAlone, false},
	} {
		state := State{Devices: map[int]Device{0: {Disk: c.disk}}, Connections: map[int]Link{
			2: {Connection: c.connection, Volumes: map[int]PeerDevice{0: {Disk: drbd.DiskUpToDate}}}}}
		p := planner{o: &ObservedState{State: &state, ExposedFirstSyncs: []int{0}},
			w: &DesiredState{Resource: Resource{Volumes: []Volume{{Minor: 1000}}}}}
		if err := p.detachExposedSyncs(); err != nil || (len(p.out.Steps) == 1) != c.wantsDetach {
			t.Errorf("%+v: %+v, %v", c, p.out, err)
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
		p.restartFirstSync(Volume{}, m)
		var got []string
		for _, s := range p.out.Steps {
			got = append(got, s.Cmd.Argv[len(s.Cmd.Argv)-1])
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyAnInterruptedFullFirstSyncLosesItsUUID(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Metadata)
		steps  int
	}{
		"full sync":    {func(*Metadata) {}, 1},
		"not begun":    {func(m *Metadata) { m.Current = drbd.JustCreated }, 0},
		"day-0 sync":   {func(m *Metadata) { m.Bitmap[2] = m.Current }, 0},
		"later resync": {func(m *Metadata) { m.History = []drbd.UUID{0xCC00} }, 0},
		"good disk":    {func(m *Metadata) { m.Inconsistent = false }, 0},
	} {
		m := Metadata{Inconsistent: true, Current: 0xAA00, Slots: []int{1, 2}, Bitmap: map[int]drbd.UUID{2: 0xBB00}}
		c.change(&m)
		p := planner{o: &ObservedState{}, w: &DesiredState{}}
		if p.restartFirstSync(Volume{}, m); len(p.out.Steps) != c.steps {
			t.Errorf("%s: got %+v", name, p.out.Steps)
		}
	}
}
